// A client gets the result of its own request, whatever the member ids and clocks are.

import { describe, expect, test } from "vitest";
import { EMPTY_BYTES, type Random, SeededRandom, utf8 } from "#base";
import {
  ConfChange,
  ConfChangeType,
  ConfState,
  type MemberId,
  Operation,
  ParsedRequest,
  parseRequest,
  wrapRequest,
} from "#proto";
import { MemoryLogStorage, RawNode } from "#raft";
import { ManualClock } from "#testing";
import { Proposals } from "./proposals.js";
import { RequestIds } from "./request-ids.js";
import { ReplicaStatistics } from "./statistics.js";
import { environmentOf } from "./testkit.js";
import { OutcomeCallbacks, type Waiter } from "./waiters.js";

const RANGE = 2 ** 48;
const OWN = 0x8e9e05c52164694dn;
const BODY = utf8("the same request");

/** One run of a member. All runs start at the same time of day. */
class Run {
  readonly node: RawNode;
  readonly proposals: Proposals;

  constructor(id: MemberId, random: Random, wallTimeMs = 0, others: readonly MemberId[] = []) {
    const clock = Object.assign(new ManualClock(), { wallTime: () => wallTimeMs });
    const storage = new MemoryLogStorage();
    storage.setConfState(new ConfState([id, ...others]));
    this.node = new RawNode({ id, storage, random: new SeededRandom(1) });
    this.proposals = new Proposals(
      this.node,
      new ReplicaStatistics(clock),
      environmentOf(clock, {}, { random }),
    );
  }

  propose(): Waiter {
    const ignore = (): void => {};
    const waiter = new OutcomeCallbacks(ignore, ignore);
    expect(this.proposals.propose(Operation.Put, BODY, waiter, EMPTY_BYTES, false)).toBeUndefined();
    return waiter;
  }

  removeWaiter(data: Uint8Array): Waiter | undefined {
    return this.proposals.removeWaiter(parsed(data));
  }
}

function parsed(data: Uint8Array): ParsedRequest {
  const request = new ParsedRequest();
  parseRequest(data, request);
  return request;
}

describe("a waiting request", () => {
  test.each([14n, 16n, 31n, 32n, 63n])(
    "does not match an entry with its id from a member whose id differs only in bit %i",
    (bit) => {
      const [own, other] = [OWN, OWN ^ (1n << bit)].map((id) => new Run(id, new SeededRandom(7)));
      const [ours, theirs] = [own.propose(), other.propose()];
      const { prefix, counter } = parsed(ours.data);
      expect(parsed(theirs.data)).toMatchObject({ prefix, counter });
      expect(own.removeWaiter(theirs.data)).toBeUndefined();
      expect(own.removeWaiter(ours.data)).toBe(ours);
    },
  );

  test("does not match an entry with its id from a Go member", () => {
    const own = new Run(OWN, new SeededRandom(7));
    const { prefix, counter } = parsed(own.propose().data);
    const theirs = wrapRequest(prefix, counter, EMPTY_BYTES, Operation.Put.field, BODY, 0, BODY.length);
    expect(own.removeWaiter(theirs)).toBeUndefined();
  });

  test("does not match an entry of an earlier run after the clock was set back", () => {
    for (let seed = 0; seed < 100; seed += 2) {
      const [before, after] = [seed, seed + 1].map((one) => new Run(OWN, new SeededRandom(one)));
      after.propose();
      expect(after.removeWaiter(before.propose().data)).toBeUndefined();
    }
  });

  test("matches its entry when the counter wraps", () => {
    const own = new Run(OWN, new SeededRandom(7), RANGE / 256 - 1);
    const waiters = Array.from({ length: 257 }, () => own.propose());
    expect(waiters.slice(-3).map(({ data }) => parsed(data).counter)).toEqual([RANGE - 1, 0, 1]);
    for (const waiter of waiters) expect(own.removeWaiter(waiter.data)).toBe(waiter);
  });
});

describe("a member that compares only request ids", () => {
  const { prefix } = new Run(OWN, new SeededRandom(7)).proposals.ids;
  /** etcd uses the low 16 bits of its member id. Our earlier releases used 14 of them, and set bit 14. */
  const OTHERS = [prefix, (prefix + 1) ^ 0xc000].map((low) => (0xabcn << 32n) | BigInt(low));

  test("never sees its prefix in our entries", () => {
    const own = new Run(OWN, new SeededRandom(7), 0, OTHERS);
    expect(parsed(own.propose().data).prefix).toBe(prefix + 2);
  });

  test("does not see it after it has joined, and what we proposed before still gets its result", () => {
    const own = new Run(OWN, new SeededRandom(7));
    const early = own.propose();
    own.node.applyConfChange(new ConfChange(1n, ConfChangeType.AddNode, OTHERS[0]));
    own.proposals.removeConfChangeWaiter(1n);
    expect(parsed(own.propose().data).prefix).toBe(prefix + 1);
    expect(own.removeWaiter(early.data)).toBe(early);
  });
});

test("ids of leases and membership changes are positive, and differ between runs with the same clock", () => {
  const counters = new Set<bigint>();
  for (let seed = 0; seed < 100; seed++) {
    const ids = new RequestIds(OWN, new SeededRandom(seed), 1_700_000_000_000);
    for (let i = 0; i < 10; i++) {
      const sequence = ids.nextSequence();
      const id = ids.standaloneId(sequence);
      expect([id >> 62n, ids.sequenceOfStandalone(id)]).toEqual([1n, sequence]);
      counters.add(BigInt.asUintN(48, id));
    }
  }
  expect(counters.size).toBe(1000);
});

test("the counter of an id wraps to 0 after 48 bits", () => {
  const ids = new RequestIds(OWN, new SeededRandom(1), 0);
  expect([RANGE - 1, RANGE, RANGE + 1].map((sequence) => ids.counterOf(sequence))).toEqual([RANGE - 1, 0, 1]);
});
