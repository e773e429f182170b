// Tests incoming and outgoing database snapshots, including concurrent ones and those that fail.

import { beforeEach, describe, expect, test, vi } from "vitest";
import { SILENT, utf8 } from "#base";
import { ConfState, MessageType, RaftMessage, Snapshot, type SnapshotTransfer } from "#proto";
import { BboltBackend, MemoryDisk, Snapshotter, type StorageBackend } from "#storage";
import { ManualClock, recordingLogger, turns } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { installDatabaseSnapshot, SnapshotReceiver, sendDatabaseSnapshot } from "./database-snapshots.js";
import { ReplicaStatistics } from "./statistics.js";

/** Hands over two chunks and lets others run before each. */
async function* snapshot(byte: number, failure?: Error): AsyncGenerator<Uint8Array> {
  for (let i = 0; i < 2; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    yield new Uint8Array(1000).fill(byte);
  }
  if (failure !== undefined) throw failure;
}

/** Takes any bytes for a database. */
const ANY_FILE = { checkFile: () => Promise.resolve() };

describe("a receiver of snapshots", () => {
  let disk: MemoryDisk;
  let snapshotter: Snapshotter;
  let receiver: SnapshotReceiver;
  let statistics: ReplicaStatistics;

  beforeEach(async () => {
    disk = new MemoryDisk();
    await disk.makeDirectory("/snap");
    snapshotter = new Snapshotter(disk, "/snap");
    const clock = new ManualClock();
    statistics = new ReplicaStatistics(clock);
    const files = { disk, backend: ANY_FILE, snapshotter, statistics };
    receiver = new SnapshotReceiver(files, { clock, logger: SILENT });
  });

  async function content(index: number): Promise<Uint8Array> {
    const file = await disk.open(snapshotter.databasePath(index), "r");
    const bytes = await file.read(0, await file.size());
    await file.close();
    return bytes;
  }

  test("keeps two snapshots of one index apart", async () => {
    await Promise.all([receiver.save(7, snapshot(1)), receiver.save(7, snapshot(2))]);
    const bytes = await content(7);
    expect(bytes.length).toBe(2000);
    expect(new Set(bytes).size).toBe(1);
    expect(await disk.list("/snap")).toHaveLength(1);
  });

  test("settles only when every arriving snapshot is saved or removed", async () => {
    const saving = [
      receiver.save(7, snapshot(1)),
      receiver.save(8, snapshot(2, new Error("connection lost"))),
    ];
    await receiver.settle();
    expect(await disk.list("/snap")).toEqual(["0000000000000007.snap.db"]);
    expect((await Promise.allSettled(saving)).map(({ status }) => status)).toEqual(["fulfilled", "rejected"]);
  });

  test("removes an interrupted snapshot, and reports it", async () => {
    await receiver.save(7, snapshot(1));
    await expect(receiver.save(7, snapshot(2, new Error("connection lost")))).rejects.toThrow(
      "connection lost",
    );
    expect(await content(7)).toEqual(new Uint8Array(2000).fill(1));
    expect(await disk.list("/snap")).toHaveLength(1);
    expect([statistics.receivedSnapshotSave.count, statistics.receivedSnapshotFsync.count]).toEqual([1, 1]);
  });

  test("fails and leaves nothing behind when a disk write fails while it waits for the next chunk", async () => {
    const failing = new MemoryDisk();
    await failing.makeDirectory("/snap");
    const open = failing.open.bind(failing);
    failing.open = async (path, mode) => {
      const file = await open(path, mode);
      file.write = () => Promise.reject(new Error("no space left"));
      return file;
    };
    const clock = new ManualClock();
    const files = {
      disk: failing,
      backend: ANY_FILE,
      snapshotter: new Snapshotter(failing, "/snap"),
      statistics,
    };
    const other = new SnapshotReceiver(files, { clock, logger: SILENT });
    await expect(other.save(7, snapshot(1))).rejects.toThrow("no space left");
    expect(await failing.list("/snap")).toEqual([]);
  });

  test("hands its snapshot to the backend, and leaves no file behind", async () => {
    const sender = await BboltBackend.open({ disk, path: "/sender", inProcess: true });
    sender.put("members", Buffer.from("name"), Buffer.from("value"));
    const view = await sender.openView();
    await receiver.save(7, (await view.exportSnapshot()).chunks);
    await view.close();
    const backend = await BboltBackend.open({ disk, path: "/receiver", inProcess: true });
    await installDatabaseSnapshot(snapshotter, backend, 7);
    expect(Buffer.from(backend.get("members", Buffer.from("name")) ?? "").toString()).toBe("value");
    expect(await disk.list("/snap")).toEqual([]);
    await Promise.all([sender.close(), backend.close()]);
  });

  test("removes the leftovers of a crash at startup", async () => {
    const file = await disk.open(snapshotter.temporaryDatabasePath(7, 0), "w+");
    await file.close();
    await snapshotter.removeLeftovers();
    expect(await disk.list("/snap")).toEqual([]);
  });
});

describe("the log and the metrics of a receiver", () => {
  async function begin() {
    const disk = new FaultyDisk();
    await disk.makeDirectory("/snap");
    const clock = new ManualClock();
    const { logger, lines } = recordingLogger();
    const statistics = new ReplicaStatistics(clock);
    const files = { disk, backend: ANY_FILE, snapshotter: new Snapshotter(disk, "/snap"), statistics };
    return { clock, disk, lines, statistics, receiver: new SnapshotReceiver(files, { clock, logger }) };
  }

  test("show the size of a saved snapshot, and how many seconds it took", async () => {
    const { clock, lines, receiver, statistics } = await begin();
    const saving = receiver.save(7, snapshot(1));
    clock.advance(250);
    await saving;
    expect(lines).toEqual([
      ["info", "saved database snapshot to disk", { "snapshot-index": 7, bytes: 2000 }],
    ]);
    expect(statistics.receivedSnapshotSave.sum).toBe(0.25);
  });

  test("name an unfinished file that cannot be removed, while the caller gets the first error", async () => {
    const { disk, lines, receiver } = await begin();
    disk.remove = () => Promise.reject(new Error("read-only"));
    await expect(receiver.save(7, snapshot(1, new Error("connection lost")))).rejects.toThrow(
      "connection lost",
    );
    const fields = { path: "/snap/db.tmp.0000000000000007.0", error: "Error: read-only" };
    expect(lines).toEqual([["warn", "failed to remove an unfinished database snapshot", fields]]);
  });
});

describe("a sender of a snapshot", () => {
  const confState = new ConfState([1n, 2n]);

  /** Member 1, which has applied entry 9 of term 3, sends a snapshot to member 2. */
  async function send(openView: () => Promise<unknown>, corruptMember?: bigint) {
    const clock = new ManualClock();
    const { logger, lines } = recordingLogger();
    const transfers: SnapshotTransfer[] = [];
    const sender = {
      origin: { localId: 1n, backend: { openView } as StorageBackend },
      committer: { appliedIndex: 9, appliedTerm: 3 },
      confState,
      links: { sendSnapshot: (transfer: SnapshotTransfer) => void transfers.push(transfer) },
      onSnapshotSent: vi.fn(),
    };
    const state = { snapshotData: () => utf8("data"), isCorrupt: (id: bigint) => id === corruptMember };
    sendDatabaseSnapshot(new RaftMessage(MessageType.Snap, 2n), sender, state, { clock, logger });
    await turns(1);
    return { clock, lines, transfers, reports: sender.onSnapshotSent.mock.calls };
  }

  test("sends a view of its applied state, even to a member that is corrupt", async () => {
    const view = { exportSnapshot: async () => "the database", close: vi.fn() };
    const [transfer] = (await send(async () => view, 2n)).transfers;
    expect(transfer.message.snapshot).toEqual(new Snapshot(9, 3, confState, utf8("data")));
    expect(await transfer.open()).toBe("the database");
    await transfer.close();
    expect(view.close).toHaveBeenCalledOnce();
  });

  test("reports a failed transfer if it cannot open a view", async () => {
    const error = new Error("EIO");
    const { lines, reports } = await send(() => Promise.reject(error));
    expect([lines, reports]).toEqual([
      [["warn", "failed to prepare a database snapshot", { to: 2n, error }]],
      [[2n, false]],
    ]);
  });

  test("sends nothing if it is corrupt itself, and lets Raft retry only after a second", async () => {
    const { clock, lines, reports, transfers } = await send(async () => ({}), 1n);
    const remedy =
      "compare the hashes, and move leadership to a member with the right data; if that is this one, disarm the alarm";
    expect(lines).toEqual([
      [
        "warn",
        "not sending a database snapshot, because the CORRUPT alarm names this member",
        { to: 2n, remedy },
      ],
    ]);
    clock.advance(999);
    expect(reports).toEqual([]);
    clock.advance(1);
    expect([transfers, reports]).toEqual([[], [[2n, false]]]);
  });
});
