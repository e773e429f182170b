// Tests that the feature gates reach the Raft node, and how its log is loaded at a start.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import {
  ConfState,
  Entry,
  EntryType,
  HardState,
  isWitnessMessage,
  MessageType,
  RaftMessage,
  Snapshot,
} from "#proto";
import { MemoryLogStorage } from "#raft";
import { ManualClock } from "#testing";
import { createNode, loadLog, type Origin } from "./origin.js";
import { environmentOf } from "./testkit.js";

test.each([
  [{}, [1n, 3n, 4n, 5n]],
  [{ ReadWitnesses: true }, [1n, 3n, 4n, 5n]],
  [{ ReadWitnesses: false }, []],
])("the witnesses that a follower among five voters asks with the gates %o", (featureGates, expected) => {
  const storage = new MemoryLogStorage();
  storage.applySnapshot(new Snapshot(1, 1, new ConfState([1n, 2n, 3n, 4n, 5n])));
  storage.setHardState(new HardState(1, 0n, 1));
  const origin: Pick<Origin, "localId" | "peers"> = { localId: 2n, peers: [] };
  const node = createNode(origin as Origin, storage, 1, environmentOf(new ManualClock(), { featureGates }));
  node.step(Object.assign(new RaftMessage(MessageType.Heartbeat, 2n, 1n), { term: 1 }));
  node.readIndex(utf8("read"));
  const reads = node.ready().messages.filter(({ type }) => type === MessageType.ReadIndex);
  expect(reads.filter(isWitnessMessage).map(({ to }) => to)).toEqual(expected);
  expect(reads.filter((read) => !isWitnessMessage(read))).toMatchObject([{ to: 1n }]);
});

test.each([
  ["is at the snapshot", 2, 3, "saved"],
  ["is ahead of the snapshot", 3, 3, "current"],
  ["is ahead of the saved commit index", 4, 4, "current"],
])("Raft continues after the last applied entry if the database %s", (_, applied, commit, data) => {
  const voters = new ConfState([1n]);
  const entries = [3, 4, 5].map((index) => new Entry(1, index, EntryType.Normal, utf8("put")));
  const contents = { metadata: utf8(""), hardState: new HardState(2, 1n, 3), entries };
  const snapshot = new Snapshot(2, 1, voters, utf8("saved"));
  const storage = loadLog({ contents, snapshot }, applied, voters, { snapshotData: () => utf8("current") });
  expect(storage.initialState().hardState).toEqual(new HardState(2, 1n, commit));
  expect(storage.snapshot()).toEqual(new Snapshot(applied, 1, voters, utf8(data)));
  expect(storage.lastIndex()).toBe(5);
});

test("a leader steps down after one election timeout without a quorum, counted in heartbeat intervals", () => {
  const storage = new MemoryLogStorage();
  storage.setConfState(new ConfState([1n, 2n, 3n]));
  const origin: Pick<Origin, "localId" | "peers"> = { localId: 1n, peers: [] };
  const config = { preVote: false, heartbeatIntervalMs: 200, electionTimeoutMs: 1100 };
  const node = createNode(origin as Origin, storage, 0, environmentOf(new ManualClock(), config));
  node.campaign();
  for (const id of [2n, 3n])
    node.step(Object.assign(new RaftMessage(MessageType.VoteResp, 1n, id), { term: 1 }));
  let ticks = 0;
  for (; node.isLeader && ticks < 20; ticks++) node.tick();
  expect(ticks).toBe(5);
});

test("without a Raft snapshot, Raft also continues after the last applied entry", () => {
  const entries = [1, 2].map((index) => new Entry(1, index));
  const contents = { metadata: utf8(""), hardState: new HardState(1, 0n, 2), entries };
  const storage = loadLog({ contents, snapshot: undefined }, 1, new ConfState([1n]), {
    snapshotData: () => utf8(""),
  });
  expect(storage.snapshot()?.index).toBe(1);
});
