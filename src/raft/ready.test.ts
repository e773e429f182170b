// Tests when a node has a Ready, what the calls of its driver return, and which calls it rejects.

import { describe, expect, test } from "vitest";
import { utf8 } from "#base";
import { ConfState, MessageType, Snapshot } from "#proto";
import { Ready, Role, StepResult } from "./index.js";
import { entriesOf, follower, messageOf, PlayedNode, panicOf, settledLeader } from "./testkit.js";

const { App, AppResp, Heartbeat, Hup, Snap, Vote } = MessageType;

describe("a change without any message is enough for a Ready:", () => {
  test("a forgotten leader", () => {
    const { node } = follower();
    node.forgetLeader();
    expect([node.hasReady(), node.ready().describe()]).toEqual([true, "state: follower leader=-"]);
  });

  test("a higher term", () => {
    const { node } = new PlayedNode();
    node.step(messageOf(2n, AppResp, { term: 2 }));
    expect([node.hasReady(), node.ready().describe()]).toEqual([true, "hard: term=2 vote=- commit=0\nsync"]);
  });

  test("a lost election", () => {
    const member = new PlayedNode({ confState: new ConfState([1n, 2n]) });
    member.campaign();
    const { node } = member;
    node.step(messageOf(2n, MessageType.VoteResp, { term: 1, reject: true }));
    expect([node.hasReady(), node.ready().softState?.role]).toEqual([true, Role.Follower]);
  });

  test("a commit index whose entries cannot be applied yet", () => {
    const { node } = follower({ terms: [1], earlyCommit: true });
    node.setApplyingPaused(true);
    node.step(messageOf(2n, Heartbeat, { term: 1, index: 1 }));
    expect([node.hasReady(), node.ready().describe()]).toEqual([true, "hard: term=1 vote=- commit=1"]);
  });
});

test("a vote in the current term is saved with an fsync before it is sent", () => {
  const { node } = new PlayedNode({ terms: [1] });
  node.step(messageOf(2n, Vote, { term: 1, index: 1, logTerm: 1 }));
  expect(node.ready().describe()).toBe("hard: term=1 vote=2 commit=0\nthen send: 1->2 VoteResp term=1\nsync");
});

test("an empty Ready needs no fsync", () => {
  expect([new Ready().mustSync, new Ready().describe()]).toEqual([false, "nothing"]);
});

test("an empty batch of proposals causes no work, on a leader and on a follower", () => {
  for (const { node } of [settledLeader(), follower()])
    expect([node.propose([]), node.hasReady()]).toEqual([StepResult.Ok, false]);
});

test("`ready` and `advance` must alternate", () => {
  const { node } = new PlayedNode();
  const early = panicOf(() => node.advance());
  node.ready();
  expect([early, panicOf(() => node.ready())]).toEqual([
    ["advance without a Ready, or with asynchronous storage", {}],
    ["ready before the previous one was advanced", {}],
  ]);
});

test("`advance` marks no entry as durable if the term has changed since its Ready", () => {
  const { node, storage } = follower();
  node.step(messageOf(2n, App, { term: 1, entries: entriesOf(1, [1]) }));
  storage.append(node.ready().entries);
  node.step(messageOf(3n, Heartbeat, { term: 2 }));
  node.advance();
  expect(node.durableIndex).toBe(0);
});

test("a local message from the network and a response from a stranger are rejected", () => {
  const { node } = settledLeader({ asyncStorageWrites: true });
  expect([messageOf(2n, Hup), messageOf(9n, AppResp, { term: 5 })].map((m) => node.step(m))).toEqual([
    StepResult.LocalMessage,
    StepResult.PeerNotFound,
  ]);
});

describe("with asynchronous storage writes", () => {
  test("a committed entry is applied only once it is durable", () => {
    const member = Object.assign(follower({ asyncStorageWrites: true }), { isHung: true });
    member.receive(2n, App, { entries: entriesOf(1, [1]), commit: 1 });
    expect([member.node.durableIndex, member.node.status().applied]).toEqual([0, 0]);
    member.isHung = false;
    member.work();
    expect([member.node.durableIndex, member.node.status().applied]).toEqual([1, 1]);
  });

  test("`step` accepts the node's responses to itself, but no copy of them and no response to another member", () => {
    const { node } = follower({ asyncStorageWrites: true });
    node.step(messageOf(2n, App, { term: 1, entries: entriesOf(1, [1]) }));
    const [toLeader, own] = node.ready().messages[0].responses;
    expect([toLeader, messageOf(own.from, own.type, own), own].map((m) => node.step(m))).toEqual([
      StepResult.Malformed,
      StepResult.LocalMessage,
      StepResult.Ok,
    ]);
  });

  test("the log ends with a snapshot that is being installed", () => {
    const member = Object.assign(follower({ asyncStorageWrites: true }), { isHung: true });
    member.receive(2n, Snap, { snapshot: new Snapshot(5, 1, new ConfState([1n, 2n])) });
    expect(member.node.last).toEqual({ index: 5, term: 1 });
    expect(member.node.committed).toEqual({ index: 5, term: 1 });
  });
});

test("`committedEntries` returns only committed entries that are still in the log", () => {
  const member = settledLeader();
  member.propose("a", "b");
  member.receive(2n, AppResp, { index: 3 });
  member.node.propose([utf8("uncommitted")]);
  member.storage.compact(1);
  const indexes = (lo: number, hi: number, bytesMax = 1000): number[] =>
    member.node.committedEntries(lo, hi, bytesMax).map(({ index }) => index);
  expect([indexes(2, 9), indexes(2, 3), indexes(2, 9, 0), indexes(1, 9)]).toEqual([[2, 3], [2], [2], []]);
});
