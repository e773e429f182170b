// Tests the limits of what a message from the network may contain. untrusted.test.ts sends random messages.

import { expect, test } from "vitest";
import { EMPTY_BYTES } from "#base";
import { ConfState, Entry, EntryType, MessageType, RaftMessage, Snapshot } from "#proto";
import { APPEND_THREAD } from "./messages.js";
import { isWellFormed } from "./well-formed.js";

const HIGHEST = 2 ** 52;

/** Returns a message that member 2 sends in term 5. */
function message(type: MessageType, fields: Partial<RaftMessage>): RaftMessage {
  return Object.assign(new RaftMessage(type), { from: 2n, term: 5 }, fields);
}

function append(index: number, logTerm: number, terms: number[]): RaftMessage {
  const entries = terms.map((term, i) => new Entry(term, index + 1 + i, EntryType.Normal, EMPTY_BYTES));
  return message(MessageType.App, { index, logTerm, entries });
}

function snapshot(index: number, term: number): RaftMessage {
  return message(MessageType.Snap, { snapshot: new Snapshot(index, term, new ConfState([1n, 2n])) });
}

test.each<[string, number, number, (value: number) => RaftMessage]>([
  ["a message's term", HIGHEST, HIGHEST + 1, (term) => message(MessageType.Heartbeat, { term })],
  ["a message's term", 1, 0, (term) => message(MessageType.Heartbeat, { term })],
  ["the last entry's index", HIGHEST, HIGHEST + 1, (index) => append(index - 2, 5, [5, 5])],
  ["the first term in a log", 1, 0, (term) => append(0, 0, [term])],
  ["an entry's term after a log that ends in term 3", 3, 2, (term) => append(7, 3, [term])],
  ["an entry's term after an entry of term 4", 4, 3, (term) => append(7, 3, [4, term])],
  ["an entry's term from the leader of term 5", 5, 6, (term) => append(7, 3, [term])],
  ["a snapshot's index", HIGHEST, HIGHEST + 1, (index) => snapshot(index, 5)],
  ["a snapshot's term", 1, 0, (term) => snapshot(7, term)],
  ["a snapshot's term from the leader of term 5", 5, 6, (term) => snapshot(7, term)],
])("%s may be %d, but not %d", (_, accepted, rejected, messageWith) => {
  expect([accepted, rejected].map((value) => isWellFormed(messageWith(value), 1n))).toEqual([true, false]);
});

const snapshotOf = (confState: ConfState): RaftMessage =>
  message(MessageType.Snap, { snapshot: new Snapshot(7, 5, confState) });

test.each<[string, RaftMessage]>([
  ["a message without a sender", message(MessageType.Heartbeat, { from: 0n })],
  ["a message from a storage thread", message(MessageType.Heartbeat, { from: APPEND_THREAD })],
  ["a heartbeat from the member itself", message(MessageType.Heartbeat, { from: 1n })],
  ["a read response without the read's context", message(MessageType.ReadIndexResp, {})],
  ["an append whose entries do not follow its index", Object.assign(append(7, 3, [3]), { index: 6 })],
  ["a snapshot message without a snapshot", message(MessageType.Snap, {})],
  ["a snapshot without voters", snapshotOf(new ConfState([], [1n]))],
  ["a snapshot with an invalid configuration", snapshotOf(new ConfState([1n], [1n]))],
])("%s is malformed", (_, malformed) => {
  expect(isWellFormed(malformed, 1n)).toBe(false);
});
