// Tests, message by message, whom a follower asks to witness a read and who responds. witnesses.test.ts shows how
// long the reads of a whole cluster take as a result.

import { describe, expect, test } from "vitest";
import { ConfState, isWitnessMessage, MessageType, type RaftMessage } from "#proto";
import { follower, forwarded, newLeader, type PlayedNode, type Start } from "./testkit.js";

const { Heartbeat, ReadIndex, ReadIndexResp } = MessageType;
const FIVE = new ConfState([1n, 2n, 3n, 4n, 5n]);
/** How the leader names those voters: the incoming ones as varints, a zero, and no outgoing ones. */
const VOTERS_OF_LEADER = Uint8Array.of(1, 2, 3, 4, 5, 0);
const RACE = "2 3 4 5 ordinary";

/** Member 1, which follows member 2. */
class Reader {
  readonly member: PlayedNode;

  constructor(start: Start = {}) {
    this.member = follower({ confState: FIVE, readWitnesses: true, ...start });
  }

  /** Begins a read, and returns who is asked for it. */
  read(context: string): string {
    return this.askedBy(() => this.member.read(context));
  }

  /** Lets ticks pass under a live leader, and returns who is asked meanwhile. */
  wait(ticks: number): string {
    return this.askedBy(() => {
      for (let i = 0; i < ticks; i++) {
        this.member.tick();
        this.member.receive(2n, Heartbeat);
      }
    });
  }

  /** These members respond as witnesses. Returns what follows from that. */
  confirm(context: string, ...ids: bigint[]): string[] {
    const { entries } = forwarded(context);
    return ids.flatMap((id) => {
      const ofLeader = id === 2n ? { index: 7, context: VOTERS_OF_LEADER } : {};
      return this.member.receive(id, ReadIndexResp, { reject: true, entries, ...ofLeader });
    });
  }

  private askedBy(action: () => void): string {
    this.member.sent.length = 0;
    action();
    const requests = this.member.sent.filter(({ type }) => type === ReadIndex);
    return requests.map((m) => (isWitnessMessage(m) ? m.to : "ordinary")).join(" ");
  }
}

/** Returns a follower whose first race was won by the leader and member 4. */
function afterRace(): Reader {
  const reader = new Reader();
  reader.read("race");
  reader.confirm("race", 4n, 3n, 2n);
  return reader;
}

describe("a follower", () => {
  test("asks no witness among three voters, nor for a read that it relays", () => {
    expect(new Reader({ confState: new ConfState([1n, 2n, 3n]) }).read("a")).toBe("ordinary");
    expect(new Reader().member.receive(3n, ReadIndex, forwarded("a"))).toEqual([
      '3->2 ReadIndex entries=[0/0 "a"]',
    ]);
  });

  test("asks only the leader and the fastest witness, until the next race after five ticks", () => {
    const reader = afterRace();
    reader.wait(4);
    expect(reader.read("a")).toBe("2 4");
    reader.wait(1);
    expect(reader.read("b")).toBe(RACE);
  });

  test("confirms and counts each of several reads in flight", () => {
    const reader = afterRace();
    for (const context of "ab") reader.read(context);
    expect([..."ab"].flatMap((context) => reader.confirm(context, 2n, 4n))).toEqual([
      "read a at 7",
      "read b at 7",
    ]);
    expect(reader.member.node.shortcuts.reads).toBe(3);
  });

  test("sends ordinary requests once `pendingReadsMax` reads wait for witnesses", () => {
    const reader = new Reader({ pendingReadsMax: 1 });
    reader.read("a");
    reader.wait(5);
    expect(reader.read("b")).toBe("ordinary");
  });

  test("asks no witness after an ordinary response has won the race, even if an earlier read succeeds", () => {
    const reader = afterRace();
    reader.wait(4);
    reader.read("early");
    reader.wait(1);
    reader.read("a");
    const { entries } = forwarded("a");
    expect(reader.member.receive(2n, ReadIndexResp, { index: 7, entries })).toEqual(["read a at 7"]);
    reader.confirm("early", 2n, 4n);
    expect(reader.read("b")).toBe("ordinary");
  });

  test("gives up on a silent witness after two ticks, and leaves it out for 100 ticks", () => {
    const reader = afterRace();
    reader.read("a");
    reader.confirm("a", 2n);
    expect([reader.wait(1), reader.wait(1)]).toEqual(["", "ordinary"]);
    const [early, late] = [94, 6].map((ticks) => {
      reader.wait(ticks);
      return reader.read(`after ${ticks}`);
    });
    expect([early, late]).toEqual(["2 3 5 ordinary", RACE]);
  });

  test("waits an election timeout for the leader's response, and does not blame a witness for that", () => {
    const reader = afterRace();
    reader.read("a");
    expect([reader.wait(9), reader.wait(1), reader.read("b")]).toEqual(["", "ordinary", RACE]);
  });

  test("waits longer than two ticks for the witnesses of a race, and never repeats its ordinary request", () => {
    const reader = new Reader();
    reader.read("a");
    reader.confirm("a", 2n);
    reader.wait(5);
    expect(reader.confirm("a", 3n)).toEqual(["read a at 7"]);
    reader.read("b");
    expect(reader.wait(10)).toBe("");
  });

  test("does not repeat a read after it has forgotten its leader", () => {
    const reader = afterRace();
    reader.read("a");
    reader.confirm("a", 2n);
    reader.member.node.forgetLeader();
    expect(reader.member.tick(2)).toEqual([]);
  });

  test("chooses no witness from a race that ends after it has forgotten its leader", () => {
    const reader = new Reader();
    reader.read("a");
    reader.confirm("a", 2n);
    reader.member.node.forgetLeader();
    reader.confirm("a", 3n);
    reader.wait(1);
    expect(reader.read("b")).toBe("ordinary");
  });
});

describe("a request for a witness", () => {
  const request = (logTerm: number): Partial<RaftMessage> => ({ ...forwarded("a"), reject: true, logTerm });

  test.each([
    ["of the member's term gets a response", 3n, 2, ['1->3 ReadIndexResp term=2 reject entries=[0/0 "a"]']],
    ["of an earlier term gets none", 3n, 1, []],
    ["of a later term gets none", 3n, 3, []],
    ["from the member itself gets none", 1n, 2, []],
  ])("%s", (_, from, logTerm, responses) => {
    expect(follower({ terms: [2] }).receive(from, ReadIndex, request(logTerm))).toEqual(responses);
  });

  test("gets no response from a leader that has not committed in its term", () => {
    expect(newLeader().receive(2n, ReadIndex, request(1))).toEqual([]);
  });
});
