// Tests what a follower forwards to its leader, and how it responds to appends and snapshots.

import { describe, expect, test } from "vitest";
import { utf8 } from "#base";
import { ConfState, Entry, EntryType, entrySize, MessageType, type RaftMessage, Snapshot } from "#proto";
import { AHEAD, entriesOf, follower, forwarded, messageOf, PlayedNode, panicOf } from "./testkit.js";

const { App, Heartbeat, Prop, ReadIndex, Snap, TransferLeader } = MessageType;

describe("forwarding", () => {
  test("only the follower's own requests carry its term", () => {
    const member = follower({ followerConfirmsReads: true });
    expect([
      member.propose("own"),
      member.read("own"),
      member.receive(3n, Prop, forwarded("relayed")),
      member.receive(3n, ReadIndex, { ...forwarded("relayed"), index: 7, logTerm: 1 }),
      member.receive(1n, TransferLeader, { term: 0 }),
    ]).toEqual([
      ['1->2 Prop term=1 entries=[0/0 "own"]'],
      ['1->2 ReadIndex log=1/0 entries=[0/0 "own"]'],
      ['3->2 Prop entries=[0/0 "relayed"]'],
      ['3->2 ReadIndex entries=[0/0 "relayed"]'],
      ["1->2 TransferLeader term=1"],
    ]);
  });

  test("a read request that comes back to the follower is relayed without a term", () => {
    expect(follower().receive(1n, ReadIndex, forwarded("a"))).toEqual(['1->2 ReadIndex entries=[0/0 "a"]']);
  });

  test("a proposal that was meant for the leader of a term is not relayed", () => {
    expect(follower().receive(3n, Prop, { ...forwarded("x"), term: 1 })).toEqual([]);
  });

  test("a request for a leadership transfer is dropped while there is no leader", () => {
    expect(new PlayedNode().receive(3n, TransferLeader)).toEqual([]);
  });

  test("proposals fill each message up to `messageBytesMax`, and a larger one travels alone", () => {
    const member = follower({ messageBytesMax: 2 * entrySize(new Entry(0, 0, EntryType.Normal, utf8("a"))) });
    member.sent.length = 0;
    member.propose("large".repeat(10), "a", "b", "c");
    expect(member.sent.map(({ entries }) => entries.length)).toEqual([1, 2, 1]);
  });
});

describe("an append", () => {
  test.each<[string, Partial<RaftMessage>, number]>([
    ["follows", { index: 2, logTerm: 2 }, 2],
    ["contains", { index: 1, logTerm: 1, entries: entriesOf(2, [3]) }, 3],
  ])("that %s another entry than the last committed one stops the member", (_, fields, leaderTerm) => {
    const member = follower({ terms: [1, 1], commit: 2 });
    expect(panicOf(() => member.receive(3n, App, { term: 3, ...fields }))).toEqual([
      expect.stringContaining("the leader has another log entry at 2 than the committed one"),
      { index: 2, term: 1, "leader-term": leaderTerm },
    ]);
  });

  test("of compacted entries is acknowledged up to the commit index", () => {
    const member = follower({ terms: [1, 1, 1], commit: 3 });
    member.storage.compact(3);
    const response = member.receive(2n, App, { index: 1, logTerm: 1, entries: entriesOf(2, [1]) });
    expect(response).toEqual(["1->2 AppResp term=1 index=3"]);
  });
});

test("a heartbeat that commits entries which the member has lost stops it", () => {
  expect(panicOf(() => follower({ terms: [1] }).receive(2n, Heartbeat, { commit: 3 }))).toEqual([
    expect.stringContaining("has acknowledged the log up to entry 3, but its log ends at 1"),
    { acknowledged: 3, lastIndex: 1 },
  ]);
});

describe("a snapshot", () => {
  const snapshotAt = (index: number, term: number, voters = [1n, 2n]): Partial<RaftMessage> => ({
    term: 2,
    snapshot: new Snapshot(index, term, new ConfState(voters)),
  });

  test.each([
    ["that is older than the commit index", snapshotAt(1, 1), 2],
    ["that ends at the commit index", snapshotAt(2, 2), 2],
    ["whose last entry is in the log", snapshotAt(3, 1), 3],
    ["whose configuration lacks the member", snapshotAt(9, 2, [2n, 3n]), 2],
  ])("%s leaves the log alone, and only what is committed is acknowledged", (_, fields, index) => {
    const member = follower({ terms: [1, 1, 1, 1], commit: 2 });
    member.storage.compact(2);
    expect(member.receive(2n, Snap, fields)).toEqual([`1->2 AppResp term=2 index=${index}`]);
    expect(member.node.last).toEqual({ index: 4, term: 1 });
  });

  test("leaves the progress of the others at a probe, with no entry known to match", () => {
    const member = follower();
    member.receive(2n, Snap, snapshotAt(9, 2));
    expect(member.progressOf(2n)).toBe("probe match=0 next=9");
  });

  test("stands for the log while it is installed, also after an older one has finished", () => {
    const { node } = follower(AHEAD);
    const [older] = [5, 9].map((index) => {
      node.step(messageOf(2n, Snap, snapshotAt(index, 2)));
      return node.ready().messages.at(-1)!;
    });
    node.stepOwn(older.responses.at(-1)!);
    expect(node.last).toEqual({ index: 9, term: 2 });
    expect(node.describe()).toContain("log=10..9 committed=9 applied=5 snapshot=9");
  });
});
