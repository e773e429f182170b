// Tests which records of a full backup are kept for the replay of an entry.

import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { EMPTY_BYTES, utf8, utf8Text } from "#base";
import { decodeKeyValue, Entry, EntryType, mvccpb, Operation } from "#proto";
import { RelevantKeys } from "./relevant-keys.js";
import { election, entryOf, newBackend } from "./testing/segments.js";

const [a, b, c] = [..."abc"].map((key) => utf8(key));
const READ = { key: utf8("r"), rangeEnd: EMPTY_BYTES };

function recordOf(key: string, lease = 0n): Uint8Array {
  return toBinary(mvccpb.KeyValueSchema, create(mvccpb.KeyValueSchema, { key: utf8(key), lease }));
}

const deletion = (key: Uint8Array) => ({ request: { case: "requestDeleteRange" as const, value: { key } } });

// biome-ignore format: a table, one case a line
test.each<[string, Entry, string]>([
  ["a plain put", entryOf(Operation.Put, { key: a }), ""],
  ["a put that keeps the value", entryOf(Operation.Put, { key: a, ignoreValue: true }), "a"],
  ["a put that keeps the lease", entryOf(Operation.Put, { key: a, ignoreLease: true }), "a"],
  ["a put with a lease", entryOf(Operation.Put, { key: a, lease: 1n }), "l"],
  ["the revocation of a lease", entryOf(Operation.LeaseRevoke, { ID: 2n }), "m"],
  ["the grant of a lease", entryOf(Operation.LeaseGrant, { ID: 2n, TTL: 9n }), ""],
  ["the deletion of a range", entryOf(Operation.DeleteRange, { key: a, rangeEnd: c }), "ab"],
  ["a transaction", entryOf(Operation.Txn, { compare: [{ key: a }], success: [deletion(b)], failure: [deletion(c)] }), "abc"],
  ["a nested transaction", entryOf(Operation.Txn, { success: [{ request: { case: "requestTxn", value: { failure: [deletion(c)] } } }] }), "c"],
  ["a transaction that only reads", entryOf(Operation.Txn, { success: [{ request: { case: "requestRange", value: { key: a } } }] }), ""],
  ["a read", entryOf(Operation.Range, { key: a }), ""],
  ["an election", election(), ""],
  ["a membership change that looks like a deletion", new Entry(1, 1, EntryType.ConfChange, entryOf(Operation.DeleteRange, { key: a }).data), ""],
])("beside the key that is read, %s needs only the keys that decide its outcome", (_, entry, expected) => {
  const relevant = new RelevantKeys(READ);
  relevant.addEntry(entry);
  const leases: Record<string, bigint> = { l: 1n, m: 2n };
  const kept = [..."abclmr"].filter((key) => relevant.keeps(recordOf(key, leases[key])));
  expect(kept.join("")).toBe(`${expected}r`);
});

test("once a key has had a relevant lease, its later records are kept too", () => {
  const relevant = new RelevantKeys(READ);
  relevant.addEntry(entryOf(Operation.LeaseRevoke, { ID: 1n }));
  expect([0n, 1n, 0n].map((lease) => relevant.keeps(recordOf("a", lease)))).toEqual([false, true, true]);
});

test("a filtered backend stores only the new records of relevant keys", async () => {
  const backend = new RelevantKeys(READ).filter(await newBackend());
  for (const [i, key] of [..."arb"].entries()) backend.appendRevision(2 + i, 0, false, recordOf(key));
  const stored: string[] = [];
  backend.scanRevisions(0, 0, (main, _sub, _isDelete, value) => {
    stored.push(`${main} ${utf8Text(decodeKeyValue(value).key)}`);
    return true;
  });
  expect(stored).toEqual(["3 r"]);
});
