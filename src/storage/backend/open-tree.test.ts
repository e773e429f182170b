// Tests how the open database file tracks its views, and when it is locked and closed.

import { expect, test } from "vitest";
import { DiskError, type DiskLock } from "#base";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { Changes } from "../bbolt/changes.js";
import { writerOf } from "../bbolt/database.js";
import { store, watchOperations } from "../bbolt/testkit.js";
import { MemoryDisk, NodeDisk } from "../disk/index.js";
import { trackOpenFiles } from "../testkit.js";
import { OpenTree } from "./open-tree.js";

const path = "/db";

test("the oldest and the newest view are known, and a view that is closed twice counts once", async () => {
  const tree = await OpenTree.open({ disk: new MemoryDisk(), path });
  const writer = await writerOf(tree.file);
  const views = [];
  for (let i = 0; i < 3; i++) {
    views.push(tree.openView());
    tree.advance(await writer.commit(new Changes(), tree.openViews));
  }
  expect([tree.viewCount, tree.openViews]).toEqual([3, { oldestView: 2, newestView: 4 }]);
  await views[0].close();
  await views[0].close();
  expect([tree.viewCount, tree.openViews]).toEqual([2, { oldestView: 3, newestView: 4 }]);
  for (const view of views) await view.close();
  expect(tree.openViews).toEqual({});
});

test("the file stays open until the last view is closed, and is closed only once", async () => {
  const disk = new MemoryDisk();
  const files = trackOpenFiles(disk);
  const tree = await OpenTree.open({ disk, path });
  const view = tree.openView();
  await tree.close();
  expect(files()).toHaveLength(1);
  await view.close();
  expect(files()).toHaveLength(0);
  await expect(tree.close()).rejects.toThrow("a file is closed once");
});

test("with unsafeNoFsync, the buckets are created without an fsync", async () => {
  const disk = new FaultyDisk();
  const syncs = watchOperations(disk, /datasync/);
  await OpenTree.open({ disk, path, unsafeNoFsync: true });
  expect(syncs).toEqual([]);
});

test("a corrupt file on a disk without locks is reported as such", async () => {
  const disk = await store(new MemoryDisk(), path, new Uint8Array(100));
  await expect(OpenTree.open({ disk, path })).rejects.toThrow("no valid meta page");
});

/** A real disk in name only, whose files are in memory. */
function lockingDisk(memory: MemoryDisk, lockDatabase: () => Promise<DiskLock | undefined>): NodeDisk {
  const methods = ["open", "stat", "rename", "syncDirectory"] as const;
  const bound = Object.fromEntries(methods.map((name) => [name, memory[name].bind(memory)]));
  return Object.assign(new NodeDisk(), bound, { lockDatabase });
}

test("a new database replaces the empty file that was locked, and is then locked itself", async () => {
  const memory = await store(new MemoryDisk(), path, new Uint8Array(0));
  const events: string[] = [];
  const disk = lockingDisk(memory, async () => {
    events.push(`lock ${(await memory.stat(path))?.size} bytes`);
    return { release: async () => void events.push("release") };
  });
  await OpenTree.open({ disk, path });
  expect(events).toEqual(["lock 0 bytes", "release", "lock 12288 bytes"]);
});

test("a file that another process has locked is busy", async () => {
  const disk = lockingDisk(new MemoryDisk(), async () => undefined);
  await expect(OpenTree.open({ disk, path })).rejects.toThrow(new DiskError("EBUSY", "lock", path));
});
