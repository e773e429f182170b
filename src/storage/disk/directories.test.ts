// Tests which directories are fsynced to make a path durable.

import { expect, test } from "vitest";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { trace } from "../testkit.js";
import { makeDurableDirectory, parentOf, syncAncestors, syncName } from "./directories.js";

test("the parent of a bare name is the working directory, and the root is its own parent", () => {
  expect(["a", "a/b", "/a/b", "/a", "/"].map(parentOf)).toEqual([".", "a", "/a", "/", "/"]);
});

test("the parent of each new directory is fsynced, from the top down, and an existing path costs no write", async () => {
  const disk = new FaultyDisk();
  await disk.makeDirectory("/a");
  const operations = trace(disk, "mkdir", "syncdir");
  for (let round = 0; round < 2; round++) await makeDurableDirectory(disk, "/a/b/c");
  expect(operations).toEqual(["mkdir /a/b/c", "syncdir /a", "syncdir /a/b"]);
});

test.each([
  ["/a/b/c", ["/a/b", "/a", "/"]],
  ["a/b", ["a", "."]],
])("all ancestors of %s are fsynced", async (path, ancestors) => {
  const disk = new FaultyDisk();
  await disk.makeDirectory(path);
  const operations = trace(disk, "syncdir");
  await syncAncestors(disk, path);
  expect(operations).toEqual(ancestors.map((ancestor) => `syncdir ${ancestor}`));
});

test("an fsync may fail in a directory of someone else, but not with an I/O error", async () => {
  const disk = new FaultyDisk();
  for (const code of ["EACCES", "EPERM", "EROFS", "EINVAL", "ENOTSUP"]) {
    disk.failAt(1, code);
    await syncName(disk, "/a");
  }
  disk.failAt(1, "EIO");
  await expect(syncName(disk, "/a")).rejects.toMatchObject({ code: "EIO" });
});
