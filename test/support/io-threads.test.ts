// The switch IO_THREADS: if it failed silently, the runs of CI with I/O threads would test nothing new.

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { etcdCommand } from "./etcd-process.js";
import { ioThreadsSwitch, runsOwnLauncher, withIoThreadsGate } from "./io-threads.js";
import { newMember } from "./member.js";

function switchThreads(value: string): void {
  vi.stubEnv("IO_THREADS", value);
  onTestFinished(() => void vi.unstubAllEnvs());
}

describe.each([
  ["on", true],
  ["off", false],
])("IO_THREADS=%s", (value, hasThreads) => {
  test.each([
    ["flag", ["--feature-gates=LeaseCheckpoint=true"], {}],
    ["variable", [], { ETCD_FEATURE_GATES: "LeaseCheckpoint=true" }],
  ])("decides about the threads, and keeps the gates of the test's %s", async (_, flags, env) => {
    switchThreads(value);
    await using member = await newMember({ env }, flags).start();
    expect(member.log.includes("starting I/O threads")).toBe(hasThreads);
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
    expect(metrics).toMatch(/^etcd_server_feature_enabled\{name="LeaseCheckpoint",.*\} 1$/m);
  });

  test("fails the start of a member that does otherwise", async () => {
    switchThreads(value);
    const contrary = `exec "$@" --feature-gates=IOThreads=${!hasThreads}`;
    await using member = newMember({ command: ["sh", "-c", contrary, "sh", ...etcdCommand("process")] });
    await expect(member.start()).rejects.toThrow(`despite IO_THREADS=${value}`);
  });
});

test("the Go etcd and other releases get no gate", () => {
  expect(runsOwnLauncher(etcdCommand("reference"))).toBe(false);
  expect(runsOwnLauncher([process.execPath, "/releases/0.11.0/bin/etcd"])).toBe(false);
});

test.each([
  ["a proxy", ["grpc-proxy", "start"]],
  ["a member with a YAML file", ["--config-file", "etcd.yml"]],
  ["a test that sets the gate itself", ["--feature-gates", "IOThreads=false"]],
])("%s is left alone", (_, args) => {
  expect(withIoThreadsGate({ args, env: {} }, true)).toBeUndefined();
});

test("a misspelled value is an error", () => {
  expect(() => ioThreadsSwitch("true")).toThrow("IO_THREADS");
});
