// Tests that a member saves its key index when it stops, and that the next start uses it only if it matches
// the database.

import { beforeEach, expect, test, vi } from "vitest";
import { utf8 } from "#base";
import { planMemory } from "#config";
import { MessageType, messageBytes, Operation, RaftMessage, rpcpb, Snapshot } from "#proto";
import { readConfState } from "#replica";
import { BboltBackend, readText } from "#storage";
import { until } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { KEYS_WARNING_RATIO } from "./memory-warnings.js";
import { anotherLife, Life } from "./testkit.js";

vi.mock("./limits.js", async (original) => ({
  ...(await original<typeof import("./limits.js")>()),
  KEPT_INDEX_KEYS_MIN: 1,
}));

const FILE = "/d/member/keys.index";
/** Called by a start that reads all revisions. */
const walk = vi.spyOn(BboltBackend.prototype, "walkRevisions");

let disk: FaultyDisk;

/** Long enough for 250 of them to need most of the memory that an index begins with. */
const keyOf = (i: number): string => `k${i}`.padEnd(56, ".");

beforeEach(async () => {
  disk = new FaultyDisk();
  const life = await Life.begin(disk);
  for (let i = 0; i < 300; i++) await life.put(keyOf(i % 250));
  const body = messageBytes(rpcpb.CompactionRequestSchema, { revision: 200n });
  await life.propose(Operation.Compaction, body);
  await life.server.stop();
  walk.mockClear();
});

async function expectWhole(life: Life): Promise<void> {
  for (let i = 0; i < 250; i++) expect(life.has(keyOf(i)), `key ${i}`).toBe(true);
  expect(life.server.state.store.currentRevision).toBe(301);
  await life.put("later");
  expect(life.has("later")).toBe(true);
  expect(life.fatal).toEqual([]);
  await life.server.stop();
}

test("a start loads the saved index and removes the file", async () => {
  const life = await Life.begin(disk);
  expect(walk).not.toHaveBeenCalled();
  expect(await disk.stat(FILE)).toBeUndefined();
  await expectWhole(life);
  const again = await Life.begin(disk);
  expect(again.has("later")).toBe(true);
  await again.server.stop();
});

test("an index that is corrupt, truncated or from another database is rebuilt", async () => {
  const kept = disk.clone();
  const changed = await BboltBackend.open({ disk, path: "/d/member/snap/db", inProcess: true });
  changed.put("meta", new Uint8Array([1]), new Uint8Array([1]));
  await changed.commit();
  await changed.close();
  await expectWhole(await Life.begin(disk));
  expect(walk).toHaveBeenCalledTimes(1);

  const size = (await kept.stat(FILE))!.size;
  for (const position of [3, 20, 530, 540, 545, 600, size - 1]) {
    const damaged = kept.clone();
    damaged.corrupt(FILE, position, 4);
    await expectWhole(await Life.begin(damaged));
  }
  expect(walk).toHaveBeenCalledTimes(8);

  const file = await kept.open(FILE, "r+");
  await file.truncate(size - 100);
  await file.close();
  await expectWhole(await Life.begin(kept));
  expect(walk).toHaveBeenCalledTimes(9);
});

test.each(["open", "read"])("an index that the disk fails to %s is rebuilt", async (call) => {
  disk.plan = ({ kind, path }) => (kind === call && path === FILE ? { fail: "EIO" } : {});
  await expectWhole(await Life.begin(disk));
  expect(walk).toHaveBeenCalledTimes(1);
});

test("after a requested defragmentation, neither the database nor a cache holds a deleted key", async () => {
  const heads = "/d/member/keys.heads";
  const holds = async (path: string): Promise<boolean> =>
    (await readText(disk, path))?.includes("GONE") === true;
  let life = await Life.begin(disk);
  for (let i = 0; i < 20; i++) {
    const key = utf8(i % 2 === 0 ? `a/${i}/GONE` : `b/${i}`);
    const value = new Uint8Array(i % 2 === 0 ? 20_000 : 60_000);
    await life.propose(Operation.Put, Operation.Put.encode({ key, value }));
  }
  await life.server.stop();
  expect(await holds(FILE)).toBe(true);
  life = await Life.begin(disk, { leafCacheBytes: 500_000 });
  await until(() => holds(heads));
  const range = { key: utf8("a/"), rangeEnd: utf8("a0") };
  await life.propose(Operation.DeleteRange, messageBytes(rpcpb.DeleteRangeRequestSchema, range));
  await life.put(keyOf(0));
  const revision = life.server.state.store.currentRevision;
  await life.propose(
    Operation.Compaction,
    messageBytes(rpcpb.CompactionRequestSchema, { revision: BigInt(revision) }),
  );
  await until(() => life.server.state.store.finishedCompactRevision === revision);
  await life.server.tasks.defragment.run();
  expect(await holds(heads)).toBe(false);
  await until(async () => (await disk.stat(heads)) !== undefined);
  await life.server.stop();
  for (const path of ["/d/member/snap/db", heads, FILE]) expect(await holds(path), path).toBe(false);
});

test("on a full disk no index is saved, and the stop is not delayed", async () => {
  const life = await Life.begin(disk);
  disk.plan = ({ kind, path }) => (kind === "write" && path === FILE ? { fail: "ENOSPC" } : {});
  await life.server.stop();
  expect(await disk.stat(FILE)).toBeUndefined();
});

test("no index is saved with writes that the database had no space for, since the next start applies them again", async () => {
  const life = await Life.begin(disk);
  disk.plan = ({ kind, path }) =>
    kind === "write" && path === "/d/member/snap/db" ? { fail: "ENOSPC" } : {};
  await life.put("later");
  await life.server.stop();
  disk.plan = () => ({});
  const again = await Life.begin(disk);
  expect(again.server.state.store.currentRevision).toBe(302);
  expect(again.has("later")).toBe(true);
  expect(again.fatal).toEqual([]);
  await again.server.stop();
});

/** Deletes all but the first `count` keys, and compacts. */
async function keepKeys(life: Life, count: number): Promise<void> {
  for (let i = count; i < 250; i++)
    await life.propose(Operation.DeleteRange, Operation.DeleteRange.encode({ key: utf8(keyOf(i)) }));
  const revision = life.server.state.store.currentRevision;
  await life.propose(
    Operation.Compaction,
    messageBytes(rpcpb.CompactionRequestSchema, { revision: BigInt(revision) }),
  );
  await life.put("later");
  await until(() => life.server.state.store.finishedCompactRevision === revision);
}

test("an index that holds memory for many deleted keys is rebuilt", async () => {
  const life = await Life.begin(disk);
  await keepKeys(life, 5);
  expect(life.server.state.store.isIndexSparse).toBe(true);
  await life.server.stop();
  expect(await disk.stat(FILE)).toBeUndefined();
});

test.each([
  ["returns the freed memory that counts towards a memory limit", 200, planMemory(2 ** 28, 2 ** 20), false],
  ["loads an index whose freed memory does not count yet", 249, planMemory(2 ** 28, 2 ** 20), true],
  ["without a memory limit loads an index with that much freed memory", 200, undefined, true],
])("a restart %s", async (_title, count, memory, isLoaded) => {
  const life = await Life.begin(disk, memory && { memory });
  await keepKeys(life, count);
  expect(life.server.state.store.isIndexSparse).toBe(false);
  await life.server.stop();
  expect((await disk.stat(FILE)) !== undefined).toBe(isLoaded);
});

test("a restart returns even a little freed memory while the keys are reported", async () => {
  const life = await Life.begin(disk, { memory: planMemory(2 ** 28, 2 ** 20) });
  await keepKeys(life, 249);
  life.server.memory.keysRatio = KEYS_WARNING_RATIO;
  await life.server.stop();
  expect(await disk.stat(FILE)).toBeUndefined();
});

test("a stop waits for a database snapshot that is being installed, and saves the snapshot's index", async () => {
  const ahead = disk.clone();
  const source = await Life.begin(ahead);
  for (let i = 0; i < 20; i++) await source.put(`ahead${i}`);
  const { replica } = source.server;
  const message = new RaftMessage(MessageType.Snap);
  message.from = 2n;
  message.to = replica.localId;
  message.term = replica.term + 9;
  await source.server.stop();
  const backend = await BboltBackend.open({ disk: ahead, path: "/d/member/snap/db", inProcess: true });
  message.snapshot = new Snapshot(replica.appliedIndex, replica.term, readConfState(backend), utf8("{}"));
  const view = await backend.openView();

  const life = await Life.begin(disk);
  const { chunks } = await view.exportSnapshot();
  // The snapshot is in place then, and older ones are looked for.
  const held: (() => void)[] = [];
  disk.plan = ({ kind }) => (kind === "list" ? { delay: (complete) => held.push(complete) } : {});
  await life.server.replica.receiveSnapshot(message, chunks);
  await until(() => held.length > 0);
  disk.plan = () => ({});
  const order: string[] = [];
  const stopping = life.server.stop().then(() => order.push("stopped"));
  await anotherLife();
  order.push("installed");
  for (const complete of held) complete();
  await stopping;
  expect(order).toEqual(["installed", "stopped"]);
  const again = await Life.begin(disk);
  for (let i = 0; i < 20; i++) expect(again.has(`ahead${i}`), `key ${i}`).toBe(true);
  expect(life.fatal).toEqual([]);
  await again.server.stop();
});
