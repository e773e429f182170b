// `etcdctl auth enable --root-password-file`, which the Helm chart runs after every install and upgrade.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { newMember } from "../../support/index.js";
import { type Outcome, runOurs } from "./in-process.js";

interface Member {
  etcdctl(command: string): Promise<Outcome>;
  /** Runs the command with a file of this content. */
  enable(content: string | Uint8Array): Promise<Outcome>;
}

async function startMember(): Promise<Member> {
  const directory = mkdtempSync(join(tmpdir(), "etcd-test-root-password-"));
  const etcd = await newMember("embedded", ["--bcrypt-cost=4"], join(directory, "data")).start();
  const client = etcd.endpoint;
  onTestFinished(async () => {
    await etcd.stop();
    rmSync(directory, { recursive: true });
  });
  const etcdctl = (command: string): Promise<Outcome> =>
    runOurs({
      args: [`--endpoints=${client}`, "--dial-timeout=1m", "--command-timeout=1m", ...command.split(" ")],
    });
  const enable = (content: string | Uint8Array): Promise<Outcome> => {
    writeFileSync(join(directory, "password"), content);
    return etcdctl(`auth enable --root-password-file=${join(directory, "password")}`);
  };
  return { etcdctl, enable };
}

const ENABLED = { code: 0, stdout: "Authentication Enabled\n", stderr: "" };

test("it enables authentication, can be run again, and never replaces a password that is in force", async () => {
  const { etcdctl, enable } = await startMember();
  for (const content of ["", " \n", "two\nlines", Uint8Array.of(0xff)])
    expect((await enable(content)).stderr).toMatch(/must contain one line|cannot read --root-password-file/);
  expect((await etcdctl("auth enable --root-password-file=")).stderr).toContain("cannot read");
  expect((await etcdctl("user list")).stdout).toBe("");

  expect(await enable("\ufeffsesame\r\n")).toMatchObject(ENABLED);
  expect(await enable("sesame")).toMatchObject(ENABLED);
  expect(await enable("other")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("another password"),
  });
  expect((await etcdctl("put k v")).stderr).toContain("user name is empty");
  expect((await etcdctl("put k v --user=root:sesame")).code).toBe(0);
});

test("it works if the user and the role root exist, even without a password", async () => {
  const { etcdctl, enable } = await startMember();
  for (const command of [
    "user add root --no-password",
    "role add root",
    "role add app",
    "user grant-role root app",
  ])
    expect((await etcdctl(command)).code).toBe(0);
  expect(await enable("sesame")).toMatchObject(ENABLED);
  expect((await etcdctl("put k v --user=root:earlier")).stderr).toContain("authentication failed");
  expect((await etcdctl("user get root --user=root:sesame")).stdout).toContain("Roles: app root");
  expect((await etcdctl("put k v --user=root:sesame")).code).toBe(0);
});
