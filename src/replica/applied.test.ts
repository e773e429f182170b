import { expect, test } from "vitest";
import { hexOf, WireWriter } from "#base";
import { ConfChange, ConfChangeType, ConfState, Entry, EntryType, encodeConfChange } from "#proto";
import { completeConfState, readConfState, writeAppliedIndex, writeConfState } from "./applied.js";

class Records {
  private readonly values = new Map<string, Uint8Array>();
  get = (bucket: string, key: Uint8Array) => this.values.get(`${bucket}/${hexOf(key)}`);
  put = (bucket: string, key: Uint8Array, value: Uint8Array) =>
    void this.values.set(`${bucket}/${hexOf(key)}`, value);
}

/** What a start takes for the configuration, with a database that has applied three entries. */
function votersAfter(stored: bigint[] | undefined, snapshot: bigint[], entries: Entry[]): readonly bigint[] {
  const records = new Records();
  writeAppliedIndex(records, 3);
  if (stored !== undefined) writeConfState(records, new ConfState(stored));
  completeConfState(records, new ConfState(snapshot), entries);
  return readConfState(records).voters;
}

test("a database with no configuration, or with another cluster's, gets that of the Raft snapshot", () => {
  expect(votersAfter(undefined, [1n, 2n], [])).toEqual([1n, 2n]);
  expect(votersAfter([7n], [1n, 2n], [])).toEqual([1n, 2n]);
});

test("the entry that leaves a joint configuration is applied although it names no member", () => {
  const end = new Entry(2, 3, EntryType.ConfChangeV2);
  expect(votersAfter([1n, 2n, 3n], [1n, 2n], [end])).toEqual([1n, 2n, 3n]);
});

test("a database of etcd 3.4, which stores no configuration, gets the changes in the WAL up to its applied index", () => {
  const change = (index: number, type: ConfChangeType, nodeId: bigint): Entry => {
    const writer = new WireWriter(32);
    encodeConfChange(writer, new ConfChange(0n, type, nodeId));
    return new Entry(2, index, EntryType.ConfChange, writer.finish());
  };
  const { AddNode, RemoveNode } = ConfChangeType;
  expect(votersAfter(undefined, [], [change(1, AddNode, 1n), change(2, AddNode, 2n)])).toEqual([1n, 2n]);
  const later = [change(2, RemoveNode, 1n), change(3, AddNode, 3n), change(4, AddNode, 4n)];
  expect(votersAfter(undefined, [1n, 2n], later)).toEqual([2n, 3n]);
});
