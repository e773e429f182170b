// Tests that a member stops and starts whatever happens to a file that it saves for its next start.

import { expect, test } from "vitest";
import { DiskError, type DiskFile, utf8, utf8Text } from "#base";
import { recordingLogger } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { KeptFile } from "./kept-file.js";

function keptFile() {
  const disk = new FaultyDisk();
  const { logger, lines } = recordingLogger();
  return { disk, lines, kept: new KeptFile(disk, "/tokens", logger) };
}

const write = (file: DiskFile) => file.write(0, utf8("state"));
const read = async (file: DiskFile) => utf8Text(await file.read(0, 100));

test("what was saved is read once, and a missing file is not worth a warning", async () => {
  const { kept, lines } = keptFile();
  await kept.save("lost", write);
  expect([await kept.consume(read), await kept.consume(read), lines]).toEqual(["state", undefined, []]);
});

test("a file that cannot be written is removed, with a warning", async () => {
  const { disk, kept, lines } = keptFile();
  disk.plan = ({ kind }) => (kind === "write" ? { fail: "ENOSPC" } : {});
  await kept.save("the tokens are lost", write);
  expect(lines).toEqual([
    ["warn", "the tokens are lost", { error: new DiskError("ENOSPC", "write", "/tokens") }],
  ]);
  expect(await disk.list("/")).toEqual([]);
});

test("a file that cannot be read is removed, with a warning", async () => {
  const { disk, kept, lines } = keptFile();
  await kept.save("lost", write);
  disk.plan = ({ kind }) => (kind === "read" ? { fail: "EIO" } : {});
  expect([await kept.consume(read), await disk.list("/")]).toEqual([undefined, []]);
  expect(lines).toEqual([
    [
      "warn",
      "cannot read a file that was saved at the last shutdown; starting without it",
      { error: new DiskError("EIO", "read", "/tokens") },
    ],
  ]);
});

test("an error that does not come from the disk reaches the caller", async () => {
  const { kept } = keptFile();
  const fail = () => Promise.reject(new TypeError("a bug"));
  await expect(kept.save("lost", fail)).rejects.toThrow("a bug");
  await expect(kept.consume(fail)).rejects.toThrow("a bug");
});

test("the reader cannot change the file", async () => {
  const { kept, lines } = keptFile();
  await kept.save("lost", write);
  await kept.consume(write);
  expect(lines).toMatchObject([["warn", expect.any(String), { error: { code: "EBADF" } }]]);
});
