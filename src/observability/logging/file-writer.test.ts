// Tests the writer of both kinds of log on the real disk, synchronously and on the thread pool.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { utf8 } from "#base";
import { runAsync, runSync } from "./file-steps.js";
import { FileWriter } from "./file-writer.js";

const ROTATION = { maxBytes: 3, maxAgeMs: 0, maxBackups: 0, isLocalTime: false, compresses: false };
const SHIPPER = 4004;
const isRoot = process.getuid?.() === 0;

let directory: string;
let path: string;
let warnings: string[];
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), "file-writer-"));
  path = join(directory, "a.log");
  warnings = [];
});
afterEach(() => {
  vi.restoreAllMocks();
  fs.rmSync(directory, { recursive: true });
});

const files = (): string[] =>
  fs
    .readdirSync(directory)
    .sort()
    .map((name) => join(directory, name));
const contents = (): string[] => files().map((file) => fs.readFileSync(file, "utf8"));

/** Makes both variants of a system call fail, until the result is called. */
function fail(name: "rename" | "open" | "fchmod" | "fchown", code: string): () => void {
  const error = Object.assign(new Error(code), { code });
  const spies = [
    vi.spyOn(fs, `${name}Sync`).mockImplementation(() => {
      throw error;
    }),
    vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => (args.at(-1) as (e: Error) => void)(error)),
  ];
  return () => {
    for (const spy of spies) spy.mockRestore();
  };
}

describe.each([
  ["the ordinary log", false, runSync],
  ["the audit log", true, runAsync],
])("%s", (_, isAudit, run) => {
  async function open(compresses = false) {
    const warn = (problem: string): void => void warnings.push(problem);
    const file = new FileWriter(path, { rotation: { ...ROTATION, compresses }, isAudit, warn });
    await run(file.open());
    const write = async (...lines: string[]): Promise<void> => {
      for (const line of lines) {
        await run(file.prepare(line.length));
        expect(await run(file.append(utf8(line)))).toEqual({ bytes: line.length });
      }
      await file.rotated?.tidying;
    };
    return { file, write, close: () => run(file.close()) };
  }

  test("gives new and compressed files the mode, owner and group of the old one", async () => {
    fs.writeFileSync(path, "");
    fs.chmodSync(path, 0o660);
    if (isRoot) fs.chownSync(path, SHIPPER, SHIPPER);
    const { mode, uid, gid } = fs.statSync(path);
    const { write, close } = await open(true);
    await write("a\n", "b\n", "c\n");
    await close();
    expect(files().map((file) => fs.statSync(file))).toMatchObject(Array(3).fill({ mode, uid, gid }));
    expect(warnings).toEqual([]);
  });

  test.runIf(isRoot)("warns if it cannot keep the group, and grants nothing to its own", async () => {
    fs.writeFileSync(path, "a\n", { mode: 0o640 });
    fs.chownSync(path, 0, SHIPPER);
    const { write, close } = await open();
    fail("fchown", "EPERM");
    await write("b\n");
    await close();
    expect(fs.statSync(path).mode & 0o777).toBe(0o600);
    expect(warnings).toEqual([expect.stringContaining(`the group ${SHIPPER} has no access`)]);
  });

  test.each(["rename", "open"] as const)("keeps appending while %s fails, and warns once", async (name) => {
    const { write, close } = await open();
    const recover = fail(name, "EBUSY");
    await write("a\n", "b\n", "c\n");
    recover();
    await write("d\n");
    await close();
    expect(contents()).toEqual(["a\nb\nc\n", "d\n"]);
    expect(warnings).toEqual([expect.stringContaining("keeps appending to it: EBUSY")]);
  });

  test.each([
    ["ESTALE", false],
    ["ENOENT", false],
    ["ENOTCONN", true],
  ])("replaces a file whose descriptor fails with %s (needs SIGHUP: %s)", async (code, needsSignal) => {
    fs.writeFileSync(path, "");
    fs.chmodSync(path, 0o640);
    const { file, write, close } = await open();
    fs.rmSync(path);
    const error = Object.assign(new Error(code), { code });
    const failOnce = (): void => {
      vi.spyOn(fs, "fstatSync").mockImplementationOnce(() => {
        throw error;
      });
      vi.spyOn(fs, "fstat").mockImplementationOnce((...args: unknown[]) =>
        (args.at(-1) as (e: Error) => void)(error),
      );
    };
    if (needsSignal) {
      failOnce();
      await expect(write("a\n")).rejects.toThrow(code);
      file.mustReopen = true;
    }
    failOnce();
    await write("b\n");
    await close();
    expect([contents(), fs.statSync(path).mode & 0o777]).toEqual([["b\n"], 0o640]);
    expect(warnings).toEqual(needsSignal ? [] : [expect.stringContaining("was deleted")]);
  });

  test("does not rotate a file that another tool has truncated", async () => {
    const { write, close } = await open();
    await write("a\n");
    fs.truncateSync(path);
    await write("b\n");
    await close();
    expect(contents()).toEqual(["b\n"]);
  });

  test("uses a file whose mode it cannot change, and warns if that exposes the audit log", async () => {
    fs.writeFileSync(path, "");
    fs.chmodSync(path, 0o664);
    fail("fchmod", "EPERM");
    const { write, close } = await open();
    await write("a\n");
    await close();
    expect(warnings).toEqual(isAudit ? [expect.stringContaining("other users have access")] : []);
  });
});

test("does not compress a rotated file that still receives lines", async () => {
  const rotation = { ...ROTATION, compresses: true };
  const file = new FileWriter(path, { rotation, isAudit: false, warn: () => {} });
  runSync(file.open());
  const { openSync } = fs;
  vi.spyOn(fs, "openSync").mockImplementation((name, flags) => {
    if ((Number(flags) & fs.constants.O_CREAT) !== 0) throw new Error("no inodes are left");
    return openSync(name, flags);
  });
  for (const line of ["a\n", "b\n"]) {
    runSync(file.prepare(line.length));
    runSync(file.append(utf8(line)));
  }
  vi.restoreAllMocks();
  await file.rotated?.tidying;
  runSync(file.append(utf8("c\n")));
  runSync(file.close());
  expect(contents()).toEqual(["a\nb\nc\n"]);
});

test("the file is closed during its rename, and an exit at that moment loses no line", () => {
  const [opens, closes] = [vi.spyOn(fs, "openSync"), vi.spyOn(fs, "closeSync")];
  const file = new FileWriter(path, { rotation: ROTATION, isAudit: true, warn: () => {} });
  const { renameSync } = fs;
  let openFiles: number | undefined;
  vi.spyOn(fs, "renameSync").mockImplementation((from, to) => {
    openFiles = opens.mock.calls.length - closes.mock.calls.length;
    renameSync(from, to);
    runSync(file.append(utf8("b\n")));
  });
  for (const steps of [file.open(), file.append(utf8("a\n")), file.prepare(2), file.close()])
    runSync<unknown>(steps);
  expect([openFiles, contents()]).toEqual([0, ["a\nb\n", ""]]);
});

test("follows a pipe that its reader creates again, and puts no file in its place", async () => {
  const file = new FileWriter(path, { rotation: undefined, isAudit: true, warn: () => {} });
  execFileSync("mkfifo", [path]);
  const first = await fs.promises.open(path, "r+");
  runSync(file.open());
  await first.close();
  fs.rmSync(path);
  for (let check = 0; check < 2; check++) runSync(file.checkPath());
  execFileSync("mkfifo", [path]);
  const second = await fs.promises.open(path, "r+");
  for (let check = 0; check < 2; check++) runSync(file.checkPath());
  expect(runSync(file.append(utf8("a\n")))).toEqual({ bytes: 2 });
  runSync(file.close());
  await second.close();
});

test("waits for the reader of a full pipe, and loses nothing", async () => {
  execFileSync("mkfifo", [path]);
  const reader = await fs.promises.open(path, "r+");
  const file = new FileWriter(path, { rotation: ROTATION, isAudit: true, warn: () => {} });
  runSync(file.open());
  const lines = utf8("a\n".repeat(100_000));
  const written = runAsync(file.append(lines));
  for (let bytes = 0; bytes < lines.length;) bytes += (await reader.read()).bytesRead;
  expect(await written).toEqual({ bytes: lines.length });
  runSync(file.close());
  await reader.close();
});
