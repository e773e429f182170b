// Tests a member that serves requests while it installs another member's database snapshot.

import { expect, test } from "vitest";
import { errorText, utf8, WireWriter } from "#base";
import {
  decodeRangeRequest,
  MessageType,
  messageBytes,
  Operation,
  RaftMessage,
  rpcpb,
  Snapshot,
} from "#proto";
import { readConfState } from "#replica";
import { BboltBackend, MemoryDisk } from "#storage";
import { until } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { anotherLife, Life } from "./testkit.js";

/** What a read of the member's own state gives. */
function read({ server }: Life): string {
  const out = new WireWriter(64);
  const request = messageBytes(rpcpb.RangeRequestSchema, { key: utf8("k") });
  try {
    return server.state.store.range(decodeRangeRequest(request), out)?.message ?? `${out.length > 0}`;
  } catch (error) {
    return errorText(error);
  }
}

test("a read during a snapshot installation sees the old state or the new one", async () => {
  const disk = new MemoryDisk();
  const first = await Life.begin(disk);
  await first.put("k");
  await first.server.stop();
  const disks = [disk, disk.clone()];

  const ahead = await Life.begin(disks[0]);
  for (let i = 0; i < 20; i++) await ahead.put("k");
  const { store } = ahead.server.state;
  const compaction = { revision: BigInt(store.currentRevision) };
  await ahead.propose(Operation.Compaction, messageBytes(rpcpb.CompactionRequestSchema, compaction));
  await until(() => store.finishedCompactRevision === store.currentRevision, "the end of the compaction");
  const { appliedIndex, term } = ahead.server.replica;
  const view = await ahead.server.booted.origin.backend.openView();
  const snapshot = await view.exportSnapshot();

  const behind = await Life.begin(disks[1]);
  const { snapshotter } = behind.server.booted.origin;
  const file = await disks[1].open(snapshotter.databasePath(appliedIndex), "w+");
  let at = 0;
  for await (const chunk of snapshot.chunks) {
    await file.write(at, chunk);
    at += chunk.length;
  }
  await file.close();
  await view.close();

  const found = new Set<string>();
  for (const operation of ["rename", "list", "remove"] as const) {
    const original = disks[1][operation].bind(disks[1]) as (...args: string[]) => Promise<never>;
    disks[1][operation] = (...args: string[]) => {
      found.add(read(behind));
      return original(...args);
    };
  }
  await behind.server.replica.installer.installSnapshot(new Snapshot(appliedIndex, term));
  expect([...found]).toEqual(["true"]);
  expect(behind.server.state.store.currentRevision).toBe(store.currentRevision);
  await Promise.all([ahead.server.stop(), behind.server.stop()]);
});

test("an arriving snapshot leaves nothing behind after a stop, so another start can use the directory", async () => {
  const disk = new MemoryDisk();
  const life = await Life.begin(disk);
  let disconnect = (): void => {};
  const connection = new Promise<void>((_, reject) => {
    disconnect = () => reject(new Error("the connection has ended"));
  });
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(1000);
    await connection;
  }
  const message = new RaftMessage(MessageType.Snap);
  message.snapshot = new Snapshot(7, 1);
  const receiving = life.server.replica.receiveSnapshot(message, chunks());
  const outcome = expect(receiving).rejects.toThrow("has ended");
  await until(async () => (await disk.list("/d/member/snap")).length === 2, "the first chunk");
  const left = life.server.stop().then(() => disk.list("/d/member/snap"));
  await anotherLife();
  disconnect();
  expect(await left).toEqual(["db"]);
  await outcome;
});

/** A member, and the snapshot of 40 large values that a leader sends it. */
async function behindLargeSnapshot(): Promise<{
  disk: FaultyDisk;
  life: Life;
  install: () => Promise<void>;
}> {
  const disk = new FaultyDisk();
  const first = await Life.begin(disk);
  await first.put("k");
  await first.server.stop();
  const ahead = disk.clone();
  const source = await Life.begin(ahead);
  for (let i = 0; i < 40; i++) {
    const put = { key: utf8(`ahead${i}`), value: new Uint8Array(20_000) };
    await source.propose(Operation.Put, messageBytes(rpcpb.PutRequestSchema, put));
  }
  const { replica } = source.server;
  const message = new RaftMessage(MessageType.Snap, replica.localId, 2n);
  message.term = replica.term + 9;
  await source.server.stop();
  const backend = await BboltBackend.open({ disk: ahead, path: "/d/member/snap/db", inProcess: true });
  message.snapshot = new Snapshot(replica.appliedIndex, replica.term, readConfState(backend), utf8("{}"));
  const { chunks } = await (await backend.openView()).exportSnapshot();
  const life = await Life.begin(disk, { leafCacheBytes: 100_000 });
  const install = async (): Promise<void> => {
    await life.server.replica.receiveSnapshot(message, chunks);
    await until(() => life.server.replica.appliedIndex === replica.appliedIndex, "the installation");
    for (let i = 0; i < 40; i++) expect(life.has(`ahead${i}`), `key ${i}`).toBe(true);
    expect(life.fatal).toEqual([]);
  };
  return { disk, life, install };
}

test("the member does not read the values of a large snapshot on its own thread, which would block requests", async () => {
  const { life, install } = await behindLargeSnapshot();
  const { state } = life.server;
  const prepare = state.prepareRestore.bind(state);
  const lengths: number[] = [];
  state.prepareRestore = (log) =>
    prepare({
      ...log,
      walk: (visit) =>
        log.walk((main, sub, tombstone, bytes, start, end, length) => {
          lengths.push(end - start);
          visit(main, sub, tombstone, bytes, start, end, length);
        }),
    });
  await install();
  expect(lengths.length).toBe(41);
  expect(Math.max(...lengths)).toBeLessThan(100);
  await life.server.stop();
});

test("a large snapshot is installed even if the file without its values cannot be written", async () => {
  const { disk, life, install } = await behindLargeSnapshot();
  let refused = 0;
  disk.plan = ({ kind, path }) => {
    if (kind !== "write" || !path.endsWith("keys.heads.new")) return {};
    refused++;
    return { fail: "ENOSPC" };
  };
  await install();
  expect(refused).toBeGreaterThan(0);
  await life.server.stop();
});
