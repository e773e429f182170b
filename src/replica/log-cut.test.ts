import { describe, expect, test } from "vitest";
import { EMPTY_BYTES, SILENT } from "#base";
import { planMemory } from "#config";
import { ConfState, Entry, EntryType } from "#proto";
import { type MemberStatus, MemoryLogStorage, ProgressState } from "#raft";
import { ManualClock, until } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { DiskBacklog } from "./disk-backlog.js";
import { DATABASE_STALL_MS, PURGE_INTERVAL_MS } from "./limits.js";
import { cutIndex, LogSnapshots, neededBehind } from "./log-snapshots.js";
import { SpilledLog } from "./spilled-log.js";

const CATCHUP_ENTRIES = 10;
const MIB = 1024 * 1024;
const SPILL_FROM_BYTES = 1024 * MIB;

function storageOf(entries: number): MemoryLogStorage {
  const storage = new MemoryLogStorage();
  storage.append(
    Array.from({ length: entries }, (_, i) => new Entry(1, i + 1, EntryType.Normal, new Uint8Array(10))),
  );
  return storage;
}

function member(id: number, state: ProgressState, match: number, next: number): MemberStatus {
  return { id: BigInt(id), state, match, received: 0, next } as MemberStatus;
}

describe("log truncation after a snapshot", () => {
  const cut = (needed: number) => cutIndex(storageOf(100), 100, CATCHUP_ENTRIES, needed);

  test("keeps the last entries for members that lag a little", () => {
    expect(cut(Number.POSITIVE_INFINITY)).toBe(90);
    expect(cut(95)).toBe(90);
  });

  test("keeps all entries after the snapshot that a member is receiving", () => {
    expect(cut(40)).toBe(40);
    expect(cut(0)).toBe(0);
  });
});

describe("what connected members need", () => {
  const members = [
    member(1, ProgressState.Replicate, 100, 101),
    member(2, ProgressState.Replicate, 70, 95),
    member(3, ProgressState.Snapshot, 0, 51),
    member(4, ProgressState.Probe, 0, 21),
  ];
  const needed = (...connected: number[]) =>
    neededBehind({ id: 1n, members }, (id) => connected.includes(Number(id)));

  test("is the log after the slowest of them", () => {
    expect(needed()).toBe(Number.POSITIVE_INFINITY);
    expect(needed(2)).toBe(70);
    expect(needed(2, 3)).toBe(50);
    expect(needed(2, 3, 4)).toBe(20);
  });
});

describe("a member that does not respond while it installs a snapshot", () => {
  /** A leader with 100 entries, of which the member has 50, after a log snapshot. */
  async function afterCut(databaseBytes: number, freeBytes = Number.POSITIVE_INFINITY, memory?: object) {
    const disk = new FaultyDisk();
    disk.space = freeBytes;
    const clock = new ManualClock();
    const spilled = new SpilledLog(storageOf(100), disk, "/entries", SILENT);
    const members = [member(2, ProgressState.Snapshot, 0, 51)];
    const nothing = async () => {};
    let isCut = false;
    const origin = {
      disk,
      backend: { sizeInUse: () => databaseBytes },
      snapshotter: { directory: "/", save: nothing, removeOrphanDatabases: nothing },
      wal: { saveSnapshot: nothing, releaseTo: () => (isCut = true) },
      statistics: { snapSave: { observe: () => {} } },
    };
    const log = {
      committer: { appliedIndex: 100, commit: nothing },
      confState: new ConfState(),
      node: { status: () => ({ id: 1n, members }) },
      links: { reaches: () => false },
      whenDurable: () => undefined,
    };
    const environment = {
      clock,
      logger: SILENT,
      bounds: { memory },
      config: { snapshotCount: 10, snapshotCatchupEntries: CATCHUP_ENTRIES },
    };
    const state = { snapshotData: () => EMPTY_BYTES };
    const snapshots = new LogSnapshots(origin as never, state, spilled, log as never, environment as never);
    snapshots.start();
    snapshots.onApplied([]);
    await until(() => isCut);
    return { clock, disk, members, spilled };
  }

  test("has the entries after a large snapshot kept for it until it has caught up", async () => {
    const { clock, disk, members, spilled } = await afterCut(SPILL_FROM_BYTES);
    clock.advance(PURGE_INTERVAL_MS);
    expect([spilled.firstIndex(), spilled.memory.firstIndex()]).toEqual([51, 91]);
    members[0] = member(2, ProgressState.Replicate, 95, 101);
    await expect
      .poll(() => {
        clock.advance(PURGE_INTERVAL_MS);
        return disk.stat("/entries");
      })
      .toBeUndefined();
    expect(spilled.firstIndex()).toBe(91);
  });

  test("has them kept for a smaller database under a memory limit", async () => {
    const memory = planMemory(256 * MIB, MIB);
    expect((await afterCut(80 * MIB, undefined, memory)).spilled.firstIndex()).toBe(51);
    expect((await afterCut(79 * MIB, undefined, memory)).spilled.firstIndex()).not.toBe(51);
  });

  test("gets another snapshot if the database is small or the disk is nearly full", async () => {
    expect((await afterCut(SPILL_FROM_BYTES - 1)).spilled.firstIndex()).toBe(91);
    expect((await afterCut(SPILL_FROM_BYTES, 1000)).spilled.firstIndex()).toBe(91);
  });
});

test("entries that change nothing count as backlog once the snapshot before them has stalled", () => {
  const clock = new ManualClock();
  const log = { committer: { appliedIndex: 100 }, whenDurable: () => new Promise(() => {}) };
  const environment = { clock, config: { snapshotCount: 10 } };
  const state = { snapshotData: () => EMPTY_BYTES };
  const snapshots = new LogSnapshots({} as never, state, {} as never, log as never, environment as never);
  const idle = { bytes: 0, pendingMs: 0, keepsUp: true };
  const backlog = new DiskBacklog(idle, idle, {} as never, 2 * MIB, SILENT, () => snapshots.heldBytes);
  snapshots.onApplied([]);
  snapshots.onApplied([new Entry(1, ++log.committer.appliedIndex, EntryType.Normal, new Uint8Array(MIB))]);
  expect(backlog.bytes).toBe(0);
  clock.advance(DATABASE_STALL_MS);
  expect(backlog.stopsLeader).toBe(true);
});
