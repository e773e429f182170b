// Tests partial transfers and errors of a real file, and the check that it still has its name.

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type AsyncFile, type DiskFile, utf8, utf8Text } from "#base";
import { replaceBuiltin } from "../testkit.js";
import { checkInPlace } from "./in-place.js";
import { diskError, NodeFile } from "./node-file.js";

/** Limits how many bytes the system transfers in one call for the file. Other descriptors are not affected. */
function limitTransfers(bytesMax: number): void {
  const limited =
    (call: unknown) =>
    (...args: unknown[]): unknown => {
      // The arguments are the descriptor, the bytes, the offset and the length.
      if (args[0] === fd) args[3] = Math.min(args[3] as number, bytesMax);
      return (call as (...args: unknown[]) => unknown)(...args);
    };
  const { write, writeSync, readSync } = fs;
  replaceBuiltin("node:fs", {
    write: limited(write),
    writeSync: limited(writeSync),
    readSync: limited(readSync),
  });
}

let root: string;
let fd: number;
let file: NodeFile;

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "etcd-test-file-"));
  fd = fs.openSync(join(root, "db"), "w+");
  file = new NodeFile(join(root, "db"), fd);
});
afterEach(async () => {
  await file.close();
  fs.rmSync(root, { recursive: true });
});

test.each(["write", "writeSync"] as const)(
  "%s continues after a partial transfer, and so does a read",
  async (write) => {
    limitTransfers(2);
    await file[write](1, utf8("abcde"));
    const target = utf8("........");
    expect([file.readSync(2, target, 1, 3), utf8Text(target)]).toEqual([3, ".bcd...."]);
    expect([file.readSync(1, target, 0, 8), utf8Text(target)]).toEqual([5, "abcde..."]);
  },
);

test.each(["write", "writeSync"] as const)("%s reports a full disk if nothing is accepted", async (write) => {
  limitTransfers(0);
  await file[write](0, utf8(""));
  const writing = async () => file[write](0, utf8("a"));
  await expect(writing()).rejects.toMatchObject({ code: "ENOSPC", operation: "write", path: file.path });
});

test.each<[string, (file: DiskFile) => unknown]>([
  ["read", (bad) => bad.read(0, 1)],
  ["read", (bad) => bad.readSync(0, new Uint8Array(1), 0, 1)],
  ["write", (bad) => bad.write(0, utf8("a"))],
  ["write", (bad) => bad.writeSync(0, utf8("a"))],
  ["datasync", (bad) => bad.datasync()],
  ["datasync", (bad) => bad.datasyncSync()],
  ["sync", (bad) => bad.sync()],
  ["truncate", (bad) => bad.truncate(0)],
  ["stat", (bad) => bad.size()],
  ["close", (bad) => bad.close()],
])("a failed %s names the operation and the file (%#)", async (operation, call) => {
  // No process has that many descriptors.
  const calling = async () => call(new NodeFile("/db", 2 ** 31 - 1));
  await expect(calling()).rejects.toMatchObject({ name: "DiskError", code: "EBADF", operation, path: "/db" });
});

test("a file is in place until another program moves or replaces it", async () => {
  const check = () => checkInPlace(() => file);
  await check();
  fs.renameSync(file.path, join(root, "moved"));
  await expect(check()).rejects.toThrow(`${file.path} was deleted, moved or replaced`);
  fs.writeFileSync(file.path, "");
  await expect(check()).rejects.toThrow("replaced");
  // It is no failure if the owner has let go of the file during the check.
  const inUse: AsyncFile[] = [file];
  await checkInPlace(() => inUse.pop());
});

test("a file that cannot be examined is not taken for a deleted one", async () => {
  await expect(new NodeFile(root, 2 ** 31 - 1).isInPlace()).rejects.toMatchObject({
    message: `stat ${root}: EBADF`,
  });
});

test("nothing is checked while the owner has no file, or one that cannot tell", async () => {
  for (const inUse of [undefined, { path: "/db" } as AsyncFile])
    await expect(checkInPlace(() => inUse)).resolves.toBeUndefined();
});

test("an error without a code counts as an I/O error", () => {
  expect(diskError(new Error("unknown"), "read", "/db").code).toBe("EIO");
});
