// Tests which records a WAL writes to which segment, what it reports about that, and how it fails and closes.
// wal.test.ts tests what is durable when.

import { describe, expect, test, vi } from "vitest";
import { type AsyncFile, Histogram, type Panic } from "#base";
import { Entry, EntryType, HardState } from "#proto";
import { recordingLogger, turns } from "#testing";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { trace, trackOpenFiles } from "../testkit.js";
import { WalSnapshot } from "./record.js";
import { DIRECTORY, entry, METADATA, SEGMENT_0, state } from "./testkit.js";
import { Wal } from "./wal.js";
import type { WalOptions } from "./wal-start.js";
import { walkWal } from "./walk.js";

const SMALL = { segmentBytes: 4096 };
/** The name of the second segment after one entry. */
const SEGMENT_1 = `${DIRECTORY}/0000000000000001-0000000000000002.wal`;

async function newWal(options: WalOptions = {}, disk = new FaultyDisk()) {
  const { logger, lines } = recordingLogger();
  const all = { ...SMALL, logger, clock: { now: () => 0 }, ...options };
  return { disk, lines, wal: await Wal.create(disk, DIRECTORY, METADATA, all) };
}

/** Fills the first segment with entry 1, and waits for the switch to the second. */
async function withTwoSegments(options?: WalOptions, disk?: FaultyDisk) {
  const created = await newWal(options, disk);
  await created.wal.save(state(1, 0), [entry(1, 1, 5000)]);
  await turns(1);
  return created;
}

/** Describes each segment by its entries (e), states (s) and snapshots (n). */
async function layout(disk: FaultyDisk): Promise<string[]> {
  const segments = new Map<string, string>();
  await walkWal(disk, DIRECTORY, ({ file, type }) => {
    segments.set(file, (segments.get(file) ?? "") + ["", "", "e", "s", "", "n"][type]);
  });
  return [...segments.values()];
}

/** Passes each file that the disk opens to `change` first. */
function diskWithFiles(change: (file: AsyncFile) => void): FaultyDisk {
  const disk = new FaultyDisk();
  const open = disk.open.bind(disk);
  disk.open = async (path, mode) => {
    const file = await open(path, mode);
    change(file);
    return file;
  };
  return disk;
}

describe("records", () => {
  const save = (wal: Wal, index: number, size = 20) => wal.save(state(1, 0), [entry(index, 1, size)]);
  const empty = (from: number, count: number) =>
    Array.from({ length: count }, (_, i) => entry(from + i, 1, 0));

  test.each<[string, (wal: Wal) => Promise<void>[], string[]]>([
    [
      "a state follows the entries, even if none was given",
      (wal) => [wal.save(undefined, [entry(2)])],
      ["neses"],
    ],
    ["an unchanged state is not written again", (wal) => [wal.save(state(1, 0), [])], ["nes"]],
    [
      "each save that is longer than a segment ends its own",
      (wal) => [save(wal, 2, 5000), save(wal, 3, 5000)],
      ["neses", "ses", "s"],
    ],
    ["a save that does not fit goes to the next segment", (wal) => [save(wal, 2, 800)], ["nes", "ses"]],
    [
      "saves that wait together are split where the segment ends",
      (wal) => [save(wal, 2), save(wal, 3, 300), save(wal, 4, 300)],
      ["neseses", "ses"],
    ],
    [
      "empty entries need space too",
      (wal) => [wal.save(undefined, empty(2, 30))],
      ["nes", `s${"e".repeat(30)}s`],
    ],
    [
      "a snapshot gets space for a large membership",
      (wal) => [save(wal, 2, 300), wal.saveSnapshot(new WalSnapshot(1, 1))],
      ["neses", "sn"],
    ],
  ])("with 900 bytes left in the segment, %s", async (_, saves, expected) => {
    const { disk, wal } = await newWal();
    await save(wal, 1, 3050);
    await Promise.all(saves(wal));
    await wal.close();
    expect(await layout(disk)).toEqual(expected);
  });

  test.each([new HardState(1, 0n, 0), new HardState(0, 1n, 0), new HardState(0, 0n, 1)])(
    "a state with any field set is written (%#)",
    async (one) => {
      const { disk, wal } = await newWal();
      await wal.save(one, []);
      await wal.close();
      expect(await layout(disk)).toEqual(["ns"]);
    },
  );

  test("a snapshot begins a write of its own, which later saves may share", async () => {
    const { disk, wal } = await newWal();
    const writes = trace(disk, "write");
    await Promise.all([save(wal, 1), save(wal, 2), wal.saveSnapshot(new WalSnapshot(1, 1)), save(wal, 3)]);
    expect([writes.length, await layout(disk)]).toEqual([3, ["nesesnes"]]);
  });

  test("a snapshot within the log does not move its end", async () => {
    const { wal } = await newWal();
    await wal.save(state(1, 2), [entry(1), entry(2)]);
    await wal.saveSnapshot(new WalSnapshot(1, 1));
    await expect(wal.save(undefined, [entry(3)])).resolves.toBeUndefined();
    await expect(wal.save(undefined, [entry(5)])).rejects.toMatchObject({
      cause: { fields: { index: 5, lastIndex: 3 } },
    });
  });

  test("a write of more than 20 MiB has an fdatasync after that many", async () => {
    const calls: unknown[] = [];
    const disk = diskWithFiles((file) => {
      if (file.path !== SEGMENT_0) return;
      file.write = async (at) => void calls.push(at);
      file.datasync = async () => void calls.push("datasync");
    });
    const { wal } = await newWal({}, disk);
    await wal.save(undefined, [new Entry(1, 1, EntryType.Normal, new Uint8Array(20 << 20))]);
    expect(calls.slice(0, 4)).toEqual([80, "datasync", 80 + (20 << 20), "datasync"]);
  });
});

describe("fsyncs", () => {
  test("a new WAL is durable before it gets its name, and so is each later segment", async () => {
    const disk = new FaultyDisk();
    await disk.makeDirectory(DIRECTORY);
    const operations = trace(disk, "sync", "datasync", "rename", "syncdir");
    const [prepared, directory] = [`${DIRECTORY}/0.tmp`, `syncdir ${DIRECTORY}`];
    const steps = [`sync ${prepared}`, `datasync ${prepared}`, `rename ${prepared}`, directory];
    await withTwoSegments({}, disk);
    expect(operations.filter((one) => !one.endsWith(".wal"))).toEqual([
      ...steps,
      "syncdir /data/member",
      ...steps,
    ]);
  });

  test.each([false, true])(
    "unsafeNoFsync (%s) alone turns off fsyncs and direct writes",
    async (unsafeNoFsync) => {
      const disk = new FaultyDisk();
      const openDirect = vi.fn(async (path: string) =>
        Object.assign(await disk.open(path, "r+"), { isDirect: true }),
      );
      await disk.makeDirectory(DIRECTORY);
      const syncs = trace(disk, "sync", "datasync", "syncdir");
      const { wal, lines } = await withTwoSegments({ unsafeNoFsync }, Object.assign(disk, { openDirect }));
      await wal.close();
      expect(syncs.length === 0).toBe(unsafeNoFsync);
      expect(lines).toEqual([["info", "created a new WAL segment", { path: SEGMENT_1 }]]);
      await (await Wal.open(disk, DIRECTORY, undefined, { ...SMALL, unsafeNoFsync })).wal.close();
      const segments = openDirect.mock.calls.flat().filter((path) => path.endsWith(".wal"));
      expect(segments).toEqual(unsafeNoFsync ? [] : [SEGMENT_0, SEGMENT_1, SEGMENT_1]);
    },
  );

  test("one that takes more than a second is logged, and the write is also timed by itself", async () => {
    let [now, syncMs] = [5000, 750];
    const writeTimes = new Histogram([1]);
    const { disk, wal, lines } = await newWal({ clock: { now: () => now }, writeTimes });
    disk.plan = ({ kind }) => {
      now += kind === "write" ? 250 : syncMs++;
      return {};
    };
    for (const index of [1, 2]) await wal.save(undefined, [entry(index)]);
    expect(lines).toEqual([["warn", "slow fdatasync", { took: "1001ms", "expected-duration": "1000ms" }]]);
    expect(writeTimes.sum).toBe(0.5);
  });

  test("the lack of O_DIRECT is logged with its possible causes", async () => {
    const disk = new FaultyDisk();
    const { wal, lines } = await newWal(
      {},
      Object.assign(disk, { openDirect: (path: string) => disk.open(path, "r+") }),
    );
    await wal.save(undefined, [entry(1)]);
    const cause =
      "the file system lacks it or is not known to honor O_DSYNC, or Node does not page-align buffers";
    expect(lines).toEqual([
      [
        "info",
        "O_DIRECT is not available; the WAL is written through the page cache",
        { path: DIRECTORY, cause },
      ],
    ]);
  });
});

describe("segments", () => {
  test("the next one is preallocated once a quarter of the current one is used", async () => {
    const { disk, wal } = await newWal();
    const isPreparedAfter = async (index: number, size: number): Promise<boolean> => {
      await wal.save(undefined, [entry(index, 1, size)]);
      await turns(1);
      return (await disk.list(DIRECTORY)).includes("0.tmp");
    };
    expect([await isPreparedAfter(1, 850), await isPreparedAfter(2, 100)]).toEqual([false, true]);
  });

  test("the one before the released index is kept, and a purge logs each file", async () => {
    const { wal, lines } = await withTwoSegments();
    wal.releaseTo(2);
    expect(await wal.purge(1)).toEqual([]);
    wal.releaseTo(3);
    await wal.purge(1);
    expect(lines.at(-1)).toEqual(["info", "purged", { path: SEGMENT_0 }]);
  });

  test("a last one that was truncated to its records gets its space back when the WAL is opened", async () => {
    const { disk, wal } = await newWal();
    await wal.close();
    await (await disk.open(SEGMENT_0, "r+")).truncate(80);
    await Wal.open(disk, DIRECTORY, undefined, SMALL);
    expect((await disk.stat(SEGMENT_0))?.size).toBe(4096);
  });
});

describe("the check that the segments are in place", () => {
  test("fails for a removed one, unless that was released", async () => {
    const { disk, wal } = await withTwoSegments();
    await wal.checkInPlace();
    await disk.remove(SEGMENT_0);
    await expect(wal.checkInPlace()).rejects.toMatchObject({ message: `stat ${SEGMENT_0}: ENOENT` });
    const checking = wal.checkInPlace();
    wal.releaseTo(3);
    await expect(checking).resolves.toBeUndefined();
  });

  test("fails for a replaced last one, but not while the next one has its temporary name", async () => {
    const { disk, wal } = await newWal(
      {},
      diskWithFiles((file) => Object.assign(file, { isInPlace: async () => false })),
    );
    await expect(wal.checkInPlace()).rejects.toThrow(`${SEGMENT_0} was deleted, moved or replaced`);
    disk.plan = ({ kind, path }) => (kind === "datasync" && path.endsWith(".tmp") ? { delay: () => {} } : {});
    await wal.save(undefined, [entry(1, 1, 5000)]);
    await turns(1);
    await expect(wal.checkInPlace()).resolves.toBeUndefined();
  });
});

describe("a failure", () => {
  const CHECK_DISK =
    "check the system log for disk errors before starting again; no acknowledged write is lost unless the disk has lost fsynced data";

  test.each([
    ["ENOSPC", "free space on this disk and start the member again; no acknowledged write is lost"],
    ["EIO", CHECK_DISK],
  ])("with %s rejects the waiting saves too, and names the place and the remedy", async (fail, remedy) => {
    const { disk, wal } = await newWal();
    disk.failAt(1, fail);
    const saves = [1, 2].map((index) =>
      wal.save(undefined, [entry(index)]).catch((error: Panic) => error.fields),
    );
    expect(await Promise.all(saves)).toEqual(Array(2).fill({ path: SEGMENT_0, offset: 80, remedy }));
  });

  test("keeps the last commit index from being written when the WAL is closed", async () => {
    const { disk, wal } = await newWal();
    await wal.save(state(1, 0), [entry(1)]);
    await wal.save(state(1, 1), []);
    await expect(wal.save(undefined, [entry(3)])).rejects.toThrow("a gap in the log");
    await wal.close();
    expect(await layout(disk)).toEqual(["nes"]);
  });

  test("of the last write is reported by the close, which still closes the file", async () => {
    const disk = new FaultyDisk();
    const openFiles = trackOpenFiles(disk);
    const { wal } = await newWal({}, disk);
    await wal.save(state(1, 0), [entry(1)]);
    await wal.save(state(1, 1), []);
    disk.failAt(1, "EIO");
    await expect(wal.close()).rejects.toThrow(`wal: write failed: write ${SEGMENT_0}: EIO`);
    expect(openFiles()).toEqual([]);
  });
});

test("closing has no write if nothing is left, and a closed WAL does not touch the disk", async () => {
  const disk = new FaultyDisk();
  const { wal } = await newWal({}, disk);
  disk.space = 0;
  await wal.save(undefined, [entry(1, 1, 2000)]);
  await turns(1);
  const { operations } = disk;
  await wal.close();
  await wal.close();
  wal.retrySpace(false);
  await wal.purge(0);
  await expect(wal.probe()).rejects.toMatchObject({
    message: "the log is closed",
    fields: { directory: DIRECTORY },
  });
  expect(disk.operations).toBe(operations);
});
