// Tests the invariants of a member's state. No correct caller violates them, and one that does stops the member.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { ConfState, HardState, MessageType, RaftMessage, Snapshot } from "#proto";
import { resolveConfig } from "./config.js";
import { MemoryLogStorage } from "./memory-storage.js";
import { Raft } from "./raft.js";
import { broadcastHeartbeat, maybeCommit, maybeSendAppend } from "./replication.js";
import { entriesOf, panicOf } from "./testkit.js";

/** Starts a member with a snapshot at entry 3, and entries up to 5. */
function started(commit = 3, id = 1n): Raft {
  const storage = new MemoryLogStorage();
  storage.applySnapshot(new Snapshot(3, 1, new ConfState([1n, 2n])));
  storage.append(entriesOf(4, [1, 1]));
  storage.setHardState(new HardState(1, 0n, commit));
  return new Raft(resolveConfig({ id, storage, random: new SeededRandom(1) }));
}

function elected(raft = started()): Raft {
  raft.becomeCandidate();
  raft.becomeLeader();
  return raft;
}

test.each([2, 6])(
  "a member does not start with the commit index %i if its log has the entries 3 to 5",
  (commit) => {
    expect(panicOf(() => started(commit))).toEqual([
      "saved commit index out of range",
      { commit, first: 3, lastIndex: 5 },
    ]);
  },
);

test.each<[string, () => unknown, object]>([
  ["invalid transition [leader -> candidate]", () => elected().becomeCandidate(), {}],
  ["invalid transition [leader -> pre-candidate]", () => elected().becomePreCandidate(), {}],
  ["invalid transition [follower -> leader]", () => started().becomeLeader(), {}],
  ["a leader outside the configuration", () => elected(started(3, 9n)), { id: 9n }],
  [
    "election message without a term",
    () => started().send(new RaftMessage(MessageType.Vote, 2n)),
    { type: MessageType.Vote },
  ],
  [
    "message to oneself",
    () => elected().send(new RaftMessage(MessageType.App, 1n)),
    { type: MessageType.App },
  ],
  ["only the leader commits by counting replicas", () => maybeCommit(started()), {}],
  ["only the leader sends heartbeats", () => broadcastHeartbeat(started()), {}],
  ["only the leader sends appends", () => maybeSendAppend(started(), started().tracker.members[1], true), {}],
])("a member stops with '%s'", (message, violate, fields) => {
  expect(panicOf(violate)).toEqual([message, fields]);
});

test.each([
  ["an acknowledged entry", 4, 4],
  ["an entry beyond the end of its log", 0, 7],
])("a leader stops instead of sending a member %s", (_, match, next) => {
  const raft = elected();
  const member = Object.assign(raft.tracker.members[1], { match, next });
  expect(panicOf(() => maybeSendAppend(raft, member, true))).toEqual([
    "next index out of range",
    { progress: `probe match=${match} next=${next} inactive`, lastIndex: 5 },
  ]);
});

test("a new leader counts itself as active, with its whole log, and probes the others at its end", () => {
  expect(elected().tracker.describe().split("\n").slice(1)).toEqual([
    "1: replicate match=5 next=6",
    "2: probe match=0 next=6 inactive",
  ]);
});
