// Tests where temporary files go, and that their directory is removed.

import { existsSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import * as storage from "#storage";
import { testDirectory, turns } from "#testing";
import { freeDiskBytes, Scratch, temporaryDirectory } from "./scratch.js";

const TMPFS_MAGIC = 0x01021994;

test("the directory exists from its first use until it is closed", () => {
  const parent = testDirectory();
  const scratch = new Scratch(parent);
  scratch.close();
  expect(readdirSync(parent)).toEqual([]);
  const paths = [scratch.path(), scratch.path()];
  for (const path of paths) writeFileSync(path, "", { flag: "wx" });
  expect(readdirSync(parent).map((name) => join(parent, name))).toEqual([dirname(paths[1])]);
  scratch.close();
  expect(readdirSync(parent)).toEqual([]);
});

test("it is no error if another program has removed the directory", () => {
  const scratch = new Scratch(testDirectory());
  rmSync(dirname(scratch.path()), { recursive: true });
  expect(scratch.close).not.toThrow();
});

test("exits and signals are watched only while the directory exists", async () => {
  // All users of `allOrNothing` share one listener for each signal, so a count of listeners shows no leak.
  const guard = vi.spyOn(storage, "allOrNothing");
  onTestFinished(() => guard.mockRestore());
  const scratch = new Scratch(testDirectory());
  onTestFinished(scratch.close);
  const directory = dirname(scratch.path());
  await turns();
  expect(process.listeners("exit")).toContain(scratch.close);
  expect(process.listenerCount("SIGHUP")).toBeGreaterThan(0);
  expect(guard.mock.calls.map(([paths]) => paths)).toEqual([[directory]]);
  expect(guard).not.toHaveResolved();
  scratch.close();
  await turns();
  expect(process.listeners("exit")).not.toContain(scratch.close);
  expect(guard).toHaveResolved();
});

test("a missing directory has less free space than any other", () => {
  const directory = testDirectory();
  expect(freeDiskBytes(directory)).toBeGreaterThanOrEqual(0);
  expect(freeDiskBytes(join(directory, "missing"))).toBe(-1);
});

test.runIf(existsSync("/dev/shm") && statfsSync("/dev/shm").type === TMPFS_MAGIC)(
  "a file system in memory has no free disk space",
  () => {
    expect(freeDiskBytes("/dev/shm")).toBeLessThanOrEqual(0);
  },
);

test("$TMPDIR is always used, but another default gives way to /var/tmp if that has more space", () => {
  const missing = join(testDirectory(), "missing");
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("TMPDIR", missing);
  expect(temporaryDirectory()).toBe(missing);
  // Node's default is $TMP if $TMPDIR is empty.
  vi.stubEnv("TMPDIR", "");
  vi.stubEnv("TMP", missing);
  expect(temporaryDirectory()).toBe(freeDiskBytes("/var/tmp") < 0 ? missing : "/var/tmp");
});
