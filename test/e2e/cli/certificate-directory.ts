// A temporary certificate directory for each test, and helpers that run `etcdctl certificates` in it.

import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect } from "vitest";
import { certificatesIn } from "#embed";
import { runOurs } from "./in-process.js";

let directory: string;

/** Call this once at the top of a test file. */
export function useCertificateDirectory(): void {
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "etcdctl-certificates-"));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));
}

export const path = (file: string): string => join(directory, file);
export const text = (file: string): string => readFileSync(path(file), "latin1");
export const write = (file: string, content: string | Buffer): void =>
  writeFileSync(path(file), content, "latin1");
export const certificate = (name: string): X509Certificate => new X509Certificate(text(`${name}.pem`));

export const daysLeft = (name: string): number =>
  Math.round((Date.parse(certificate(name).validTo) - Date.now()) / 86_400_000);

/** The contents of all files, by name. */
export function contents(): Record<string, string> {
  return Object.fromEntries(readdirSync(directory).map((file) => [file, text(file)]));
}

export function call(...args: string[]): ReturnType<typeof runOurs> {
  return runOurs({ args: ["certificates", ...args, "--dir", directory] });
}

/** Runs a command that must succeed without warnings, and returns its output. */
export async function succeed(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await call(...args);
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  return stdout;
}

/** Runs a command that must succeed, and returns its warnings. */
export async function warnings(...args: string[]): Promise<string> {
  const { code, stderr } = await call(...args);
  expect(code, stderr).toBe(0);
  return stderr;
}

/** Runs a command that must fail without changing any file, and returns its error message. */
export async function fail(...args: string[]): Promise<string> {
  const before = contents();
  const { code, stdout, stderr } = await call(...args);
  expect({ hasFailed: code !== 0, stdout }).toEqual({ hasFailed: true, stdout: "" });
  expect(contents()).toEqual(before);
  return stderr;
}

/** Whether a CA in the trust file has signed the certificate. */
export function isTrusted(name: string, trustFile = "ca.pem"): boolean {
  return certificatesIn(text(trustFile)).some((one) => certificate(name).verify(one.publicKey));
}

/** Turns the directory into one of the earlier releases, which had no peer CA. */
export function removePeerFiles(): void {
  for (const file of readdirSync(directory)) if (file.includes(".peer.")) rmSync(path(file));
}

/** @param command the arguments, separated by spaces */
export function openssl(command: string): string {
  return execFileSync("openssl", command.split(" "), { cwd: directory, encoding: "utf8", stdio: "pipe" });
}
