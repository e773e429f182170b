// Tests how entries are applied to a temporary database, and how its keys and changes are read back.

import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { EMPTY_BYTES, utf8, utf8Text } from "#base";
import { Entry, EntryType, encodeCaller, Operation } from "#proto";
import { HAS_PROC, openDescriptors, testDirectory } from "#testing";
import { RelevantKeys } from "./relevant-keys.js";
import { Replayer } from "./replayer.js";
import { KEYS } from "./testing/locations.js";
import { addition, election, entryOf, newBackend } from "./testing/segments.js";

const put = (key: string, bytes = 0, lease = 0n): Entry =>
  entryOf(Operation.Put, { key: utf8(key), value: new Uint8Array(bytes), lease });

async function replayerAfter(...entries: Entry[]): Promise<Replayer> {
  const replayer = new Replayer(await newBackend());
  for (const entry of entries) replayer.apply(entry);
  return replayer;
}

function changesOf(replayer: Replayer, from: number, unwanted = ""): string[] {
  const changes = [...replayer.changesFrom(from, (key) => utf8Text(key) !== unwanted)];
  return changes.map(
    ({ revision, key, after }) => `${revision} ${after ? "put" : "delete"} ${utf8Text(key)}`,
  );
}

test("the origin of a revision has a user only if its entry names one", async () => {
  const replayer = await replayerAfter(put("a"));
  expect(replayer.origin).toEqual({ user: undefined, cause: "put" });
  replayer.apply(entryOf(Operation.DeleteRange, { key: utf8("a") }, 2, encodeCaller("alice", 1)));
  expect(replayer.origin).toEqual({ user: "alice", cause: "delete" });
});

test.each<[string, boolean, Entry]>([
  ["a put", true, put("a")],
  ["a deletion", true, entryOf(Operation.DeleteRange, { key: utf8("a") })],
  ["a transaction", true, entryOf(Operation.Txn, {})],
  ["the revocation of a lease", true, entryOf(Operation.LeaseRevoke, { ID: 1n })],
  ["the grant of a lease", false, entryOf(Operation.LeaseGrant, { ID: 1n })],
  ["an election", false, election()],
  ["a membership change that looks like a put", false, new Entry(1, 1, EntryType.ConfChange, put("a").data)],
])("whether %s may create a revision: %s", async (_, expected, entry) => {
  expect((await replayerAfter()).mayCreateRevision(entry)).toBe(expected);
});

test("a membership change is applied, and neither it nor an election repeats the write before it", async () => {
  const { state, revision } = await replayerAfter(put("a"), election(), addition());
  expect([state.members.member(7n)?.id, revision]).toEqual([7n, 2]);
});

test("a flush is needed after a compaction, and removes the compacted records", async () => {
  const replayer = await replayerAfter(put("a"), put("a"), put("a"));
  expect(replayer.needsFlush).toBe(false);
  replayer.apply(entryOf(Operation.Compaction, { revision: 4n }));
  expect(replayer.needsFlush).toBe(true);
  await replayer.flush();
  expect([replayer.needsFlush, changesOf(replayer, 1)]).toEqual([false, ["4 put a"]]);
});

test("a flush is needed once more than 4 MiB are pending", async () => {
  const replayer = await replayerAfter(put("a", 4_000_000));
  expect(replayer.needsFlush).toBe(false);
  replayer.apply(put("b", 200_000));
  expect(replayer.needsFlush).toBe(true);
});

test("the changes from a revision on are those of the wanted keys", async () => {
  const replayer = await replayerAfter(...[..."abcd"].map((key) => put(key)));
  replayer.apply(entryOf(Operation.DeleteRange, { key: utf8("b") }));
  expect(changesOf(replayer, 3, "c")).toEqual(["3 put b", "5 put d", "6 delete b"]);
});

test("the record without a key that --bump-revision appends is no change", async () => {
  const backend = await newBackend();
  const replayer = new Replayer(backend);
  backend.appendRevision(1000, 0, false, EMPTY_BYTES);
  expect(changesOf(replayer, 1, "none")).toEqual([]);
});

test("a transaction of more than a megabyte has each of its changes once", async () => {
  const success = [..."abcd"].map((key) => ({
    request: { case: "requestPut" as const, value: { key: utf8(key), value: new Uint8Array(400_000) } },
  }));
  const replayer = await replayerAfter(entryOf(Operation.Txn, { success }));
  expect(changesOf(replayer, 2)).toEqual(["2 put a", "2 put b", "2 put c", "2 put d"]);
});

test("a lease keeps its own TTL, whatever the minimum of the members is", async () => {
  const { state } = await replayerAfter(entryOf(Operation.LeaseGrant, { ID: 1n, TTL: 1n }));
  expect(state.leases.lookup(1n)?.ttl).toBe(1);
});

test("only the leases that keys refer to and that do not exist are granted again", async () => {
  const grants = [1n, 2n].map((ID) => entryOf(Operation.LeaseGrant, { ID, TTL: 600n }));
  const replayer = await replayerAfter(
    ...grants,
    put("a"),
    put("b", 0, 1n),
    put("c", 0, 2n),
    put("d", 0, 2n),
  );
  const { leases } = replayer.state;
  leases.revoke(2n);
  expect(replayer.grantMissingLeases(60)).toBe(1);
  expect(leases.list().map((id) => leases.lookup(id)?.ttl)).toEqual([600, 60]);
});

test.runIf(HAS_PROC)("a database is closed again if its state cannot be loaded", async () => {
  const directory = testDirectory();
  const relevant = new RelevantKeys(KEYS);
  vi.spyOn(relevant, "filter").mockImplementation(() => {
    throw new Error("unreadable");
  });
  await expect(Replayer.open(join(directory, "db"), relevant)).rejects.toThrow("unreadable");
  expect(openDescriptors(directory)).toEqual([]);
});
