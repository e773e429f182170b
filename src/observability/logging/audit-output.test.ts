import fs, {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { SILENT, utf8 } from "#base";
import { DataReserve } from "#storage";
import { ManualClock } from "#testing";
import { CHECK_MS, linkedStream, openAuditOutput } from "./audit-output.js";
import { parseRotation } from "./log-file.js";

let directory: string;
let path: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "audit-output-"));
  path = join(directory, "audit.log");
});
afterEach(() => rmSync(directory, { recursive: true }));

test("rotates into private files, without losing a line", async () => {
  const output = await openAuditOutput(path, SILENT, { rotation: { ...parseRotation("{}"), maxBytes: 3 } });
  for (const line of ["a\n", "b\n", "c\n"]) await output.write(utf8(line));
  await output.close();
  const files = readdirSync(directory)
    .sort()
    .map((name) => join(directory, name));
  expect(files.map((file) => readFileSync(file, "utf8"))).toEqual(["a\n", "b\n", "c\n"]);
  expect(files.map((file) => statSync(file).mode & 0o777)).toEqual([0o600, 0o600, 0o600]);
});

test("ends a torn line, makes the file private, and reopens it", async () => {
  writeFileSync(path, "torn", { mode: 0o644 });
  const output = await openAuditOutput(path, SILENT);
  await output.write(utf8("a\n"));
  expect(statSync(path).mode & 0o007).toBe(0);
  renameSync(path, `${path}.1`);
  output.reopen();
  await output.write(utf8("b\n"));
  await output.close();
  expect([readFileSync(`${path}.1`, "utf8"), readFileSync(path, "utf8")]).toEqual(["torn\na\n", "b\n"]);
});

test("an idle member replaces and reports a deleted file, but not one that logrotate has taken", async () => {
  const clock = new ManualClock();
  const warnings: string[] = [];
  const output = await openAuditOutput(path, { ...SILENT, warn: (text) => warnings.push(text) }, { clock });
  rmSync(path);
  output.reopen();
  await output.write(utf8("a\n"));
  expect([output.deletedAtMs, warnings]).toEqual([undefined, []]);
  rmSync(directory, { recursive: true });
  clock.advance(CHECK_MS);
  await output.close();
  expect([output.deletedAtMs, warnings]).toEqual([
    clock.wallTime(),
    [expect.stringContaining("was deleted")],
  ]);
  expect(readFileSync(path, "utf8")).toBe("");
});

test.runIf(process.platform === "linux").each([false, true])(
  "keeps reporting a deleted file until it can be replaced (after a SIGHUP: %s)",
  async (hasSignal) => {
    // Like a file that is mounted by itself, this path still leads to the file after its deletion.
    const onHost = join(directory, "host.log");
    const fd = fs.openSync(onHost, "w+", 0o600);
    onTestFinished(() => fs.closeSync(fd));
    symlinkSync(`/proc/self/fd/${fd}`, path);
    const clock = new ManualClock();
    const warnings: string[] = [];
    const output = await openAuditOutput(path, { ...SILENT, warn: (text) => warnings.push(text) }, { clock });
    rmSync(onHost);
    if (hasSignal) output.reopen();
    for (const line of ["a\n", "b\n", "c\n"]) {
      clock.advance(CHECK_MS);
      await output.write(utf8(line));
      expect(output.deletedAtMs).toBe(clock.wallTime());
      if (hasSignal) output.reopen();
    }
    expect(warnings.filter((text) => text.includes("mounted by itself"))).toHaveLength(1);
    rmSync(path);
    output.reopen();
    await output.write(utf8("d\n"));
    const replacedAtMs = clock.wallTime();
    clock.advance(CHECK_MS);
    await output.close();
    expect(output.deletedAtMs).toBe(replacedAtMs);
    expect([readFileSync(fd, "utf8"), readFileSync(path, "utf8")]).toEqual(["a\nb\nc\n", "d\n"]);
  },
);

test.each(["renamed", "replaced"])(
  "reopens a file that was %s without a SIGHUP, at the second check",
  async (how) => {
    const clock = new ManualClock();
    const warnings: string[] = [];
    const output = await openAuditOutput(path, { ...SILENT, warn: (text) => warnings.push(text) }, { clock });
    renameSync(path, `${path}.1`);
    if (how === "replaced") writeFileSync(path, "");
    for (const line of ["a\n", "b\n", "c\n", "d\n"]) {
      clock.advance(CHECK_MS);
      await output.write(utf8(line));
    }
    await output.close();
    expect([readFileSync(`${path}.1`, "utf8"), readFileSync(path, "utf8")]).toEqual(["a\n", "b\nc\nd\n"]);
    expect(warnings).toEqual([expect.stringContaining("without a SIGHUP")]);
  },
);

test("a dash names standard output", async () => {
  const write = vi.spyOn(fs, "writeSync").mockReturnValue(2);
  syncBuiltinESMExports();
  (await openAuditOutput("-", SILENT)).writeSync(utf8("a\n"));
  const descriptors = write.mock.calls.map(([fd]) => fd);
  write.mockRestore();
  syncBuiltinESMExports();
  expect(descriptors).toEqual([1]);
});

test("leaves the last tenth of a shared file system to the member's data", async () => {
  const space = { blocks: 1000, bavail: 101, bsize: 1 };
  const output = await openAuditOutput(path, SILENT, {
    reserve: new DataReserve(path, { dataDirectories: [directory], remedy: "", spaceOf: async () => space }),
  });
  expect(String((await output.write(utf8("a\n"))).error)).toContain("same file system as the member's data");
  space.bavail++;
  expect(await output.write(utf8("b\n"))).toEqual({ bytes: 2 });
  await output.close();
  expect(readFileSync(path, "utf8")).toBe("b\n");
});

test("measures the file system of the file itself, and that of the data once the file is renamed", async () => {
  const measured: string[] = [];
  const spaceOf = async (where: string) => {
    statSync(where);
    measured.push(where);
    return { blocks: 1000, bavail: 1000, bsize: 1 };
  };
  const file = join(directory, "logs/audit.log");
  const output = await openAuditOutput(file, SILENT, {
    reserve: new DataReserve(file, { dataDirectories: [directory], remedy: "", spaceOf }),
  });
  await output.write(utf8("a\n"));
  renameSync(join(directory, "logs"), join(directory, "old"));
  await output.write(utf8("b\n"));
  await output.close();
  expect(measured).toEqual([file, directory]);
  expect(readFileSync(join(directory, "old/audit.log"), "utf8")).toBe("a\nb\n");
});

test("keeps writing to the open file while its path cannot be examined", async () => {
  const logs = join(directory, "logs");
  const file = join(logs, "audit.log");
  const spaceOf = async (where: string) => {
    // The directory is renamed between the check of the file's device and the measurement.
    if (where === file) renameSync(logs, join(directory, "old"));
    statSync(where);
    return { blocks: 1000, bavail: 1000, bsize: 1 };
  };
  const output = await openAuditOutput(file, SILENT, {
    reserve: new DataReserve(file, { dataDirectories: [directory], remedy: "", spaceOf }),
  });
  expect(await output.write(utf8("a\n"))).toEqual({ bytes: 2 });
  // Unlike a directory without permissions, this fails for root too.
  writeFileSync(logs, "");
  expect(await output.write(utf8("b\n"))).toEqual({ bytes: 2 });
  await output.close();
  expect(readFileSync(join(directory, "old/audit.log"), "utf8")).toBe("a\nb\n");
});

/** Linux has a file system of its own at /dev/shm. */
function otherVolume(): string {
  const volume = mkdtempSync("/dev/shm/audit-output-");
  onTestFinished(() => rmSync(volume, { recursive: true }));
  return volume;
}
const hasOtherVolume = existsSync("/dev/shm") && statSync("/dev/shm").dev !== statSync(tmpdir()).dev;

/** The file system of the data is full, and the other one is empty. */
function fullReserve(): DataReserve {
  const spaceOf = async (where: string) => {
    const isFull = statSync(where).dev === statSync(directory).dev;
    return { blocks: 1000, bavail: isFull ? 0 : 1000, bsize: 1 };
  };
  return new DataReserve(path, { dataDirectories: [directory], remedy: "", spaceOf });
}

test.runIf(hasOtherVolume)("the reserve applies once rotation moves the log beside the data", async () => {
  symlinkSync(join(otherVolume(), "audit.log"), path);
  const rotation = { ...parseRotation("{}"), maxBytes: 3 };
  const output = await openAuditOutput(path, SILENT, { rotation, reserve: fullReserve() });
  expect(await output.write(utf8("a\n"))).toEqual({ bytes: 2 });
  expect(String((await output.write(utf8("b\n"))).error)).toContain("same file system");
  await output.close();
});

test.runIf(hasOtherVolume)("the reserve applies to the open file, wherever its path leads", async () => {
  const output = await openAuditOutput(path, SILENT, { reserve: fullReserve() });
  const elsewhere = join(otherVolume(), "audit.log");
  writeFileSync(elsewhere, "");
  renameSync(path, `${path}.1`);
  symlinkSync(elsewhere, path);
  expect(String((await output.write(utf8("a\n"))).error)).toContain("same file system");
  output.reopen();
  expect(await output.write(utf8("a\n"))).toEqual({ bytes: 2 });
  await output.close();
});

test.runIf(existsSync("/dev/full"))("reports a full disk", async () => {
  const output = await openAuditOutput("/dev/full", SILENT);
  expect(await output.write(utf8("a\n"))).toMatchObject({ bytes: 0, error: { code: "ENOSPC" } });
  await output.close();
});

test.runIf(process.platform === "linux")("a symlink to a standard stream counts as that stream", async () => {
  const [toStream, toFile] = [join(directory, "stream"), join(directory, "file")];
  symlinkSync("/dev/stderr", toStream);
  symlinkSync(path, toFile);
  expect(await linkedStream(toFile)).toBeUndefined();
  writeFileSync(path, "");
  const found = await Promise.all([toStream, "/dev/stdout", toFile, path].map(linkedStream));
  expect(found).toEqual([2, expect.any(Number), undefined, undefined]);
});
