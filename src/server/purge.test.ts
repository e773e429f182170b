// Tests how many old WAL segments and snapshot files a server keeps.

import { expect, test, vi } from "vitest";
import type { Clock } from "#base";
import { NODE_CLOCK } from "#base";
import { ConfState, MessageType, RaftMessage, Snapshot } from "#proto";
import { MemoryDisk } from "#storage";
import { until } from "#testing";
import { Life } from "./testkit.js";

/** A clock on which no timer takes longer than this: old files are looked for every 30 s. */
const TIMER_MS_MAX = 100;
const HURRIED: Clock = {
  now: () => NODE_CLOCK.now(),
  wallTime: () => NODE_CLOCK.wallTime(),
  setTimer: (ms, callback) => NODE_CLOCK.setTimer(Math.min(ms, TIMER_MS_MAX), callback),
  clearTimer: (timer) => NODE_CLOCK.clearTimer(timer),
  setNext: (callback) => NODE_CLOCK.setNext(callback),
};

async function filesAfterWrites(limits: {
  maxWals: number;
  maxSnapshots: number;
}): Promise<() => Promise<number[]>> {
  const disk = new MemoryDisk();
  const config = { ...limits, snapshotCount: 10, snapshotCatchupEntries: 1 };
  const life = await Life.begin(disk, { config, clock: HURRIED, segmentBytes: 1024 });
  for (let i = 0; i < 200; i++) expect(await life.put(`k${i}`)).toBeUndefined();
  const count = async (folder: string, end: string): Promise<number> =>
    (await disk.list(folder)).filter((name) => name.endsWith(end)).length;
  return async () => [await count("/d/member/wal", ".wal"), await count("/d/member/snap", ".snap")];
}

test("--max-wals and --max-snapshots limit the files, and 0 keeps them all", async () => {
  const counted = await filesAfterWrites({ maxWals: 3, maxSnapshots: 2 });
  let files: number[] = [];
  await until(() => {
    void counted().then((now) => {
      files = now;
    });
    return files.join() === "3,2";
  }, "three segments and two snapshots are left");
  const [segments, snapshots] = await (await filesAfterWrites({ maxWals: 0, maxSnapshots: 0 }))();
  expect(segments).toBeGreaterThan(10);
  expect(snapshots).toBeGreaterThan(10);
});

test("a snapshot that raft rejected is removed, and one beyond the applied index is kept for installation", async () => {
  const disk = new MemoryDisk();
  const { server } = await Life.begin(disk, { config: { maxSnapshots: 1 }, clock: HURRIED });
  for (const index of [1, 1000, 1001]) {
    const message = new RaftMessage(MessageType.Snap);
    message.snapshot = new Snapshot(index, 1, new ConfState([1n]));
    const view = await server.booted.origin.backend.openView();
    await server.replica.receiveSnapshot(message, (await view.exportSnapshot()).chunks);
    await view.close();
  }
  const snapshots = async (): Promise<string[]> =>
    (await disk.list("/d/member/snap")).filter((name) => name.endsWith(".snap.db"));
  await expect.poll(snapshots).not.toContain("0000000000000001.snap.db");
  const looks = vi.spyOn(server.booted.origin.snapshotter, "removeOrphanDatabases");
  await until(() => looks.mock.calls.length === 2, "two further looks for old files");
  expect(await snapshots()).toEqual(["00000000000003e8.snap.db", "00000000000003e9.snap.db"]);
  await server.stop();
});
