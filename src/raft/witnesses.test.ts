// Tests how long the reads of a follower among five voters take, and which responses it must not count.

import { expect, test } from "vitest";
import { SeededRandom, utf8, utf8Text } from "#base";
import {
  ConfChangeSingle,
  ConfChangeType,
  ConfChangeV2,
  ConfState,
  HardState,
  isWitnessMessage,
  MessageType,
  RaftMessage,
  Snapshot,
} from "#proto";
import { MemoryLogStorage, RawNode } from "./index.js";

const VOTERS = [1n, 2n, 3n, 4n, 5n];
const LEARNER = 6n;
const TICK_MS = 100;
const LOST = Number.POSITIVE_INFINITY;

/** Member 1 leads and member 2 reads. A round trip takes 10 ms, unless `delayMs` says otherwise. */
class Cluster {
  delayMs = (_m: RaftMessage): number => 5;
  readonly sent: RaftMessage[] = [];
  private now = 0;
  private readonly arrivals = new Map<number, RaftMessage[]>();
  private readonly confirmed = new Set<string>();
  private readonly members: { storage: MemoryLogStorage; node: RawNode }[];

  /** @param disabled the members that run without `readWitnesses` */
  constructor(disabled: readonly bigint[] = []) {
    this.members = [...VOTERS, LEARNER].map((id) => {
      const storage = new MemoryLogStorage();
      storage.applySnapshot(new Snapshot(1, 1, new ConfState(VOTERS, [LEARNER])));
      storage.setHardState(new HardState(1, 0n, 1));
      const shortcuts = { followerConfirmsReads: true, readWitnesses: !disabled.includes(id) };
      return {
        storage,
        node: new RawNode({ id, storage, random: new SeededRandom(Number(id)), ...shortcuts }),
      };
    });
    this.node(1n).campaign();
    while (this.now < 120) this.advance();
  }

  node(id: bigint): RawNode {
    return this.members[Number(id) - 1].node;
  }

  /** Returns how long a read takes, or LOST if that is over 400 ms. */
  read(): number {
    const began = this.now;
    this.node(2n).readIndex(utf8(`${began}`));
    this.work();
    while (!this.confirmed.has(`${began}`)) {
      if (this.now - began > 400) return LOST;
      this.advance();
    }
    return this.now - began;
  }

  /** Reads one after the other, and returns the longest time. */
  slowestIn(ms: number): number {
    let slowest = 0;
    for (const end = this.now + ms; this.now < end;) slowest = Math.max(slowest, this.read());
    return slowest;
  }

  private advance(): void {
    if (++this.now % TICK_MS === 0) for (const { node } of this.members) node.tick();
    for (const m of this.arrivals.get(this.now) ?? []) this.node(m.to).step(m);
    this.work();
  }

  private work(): void {
    for (const { node, storage } of this.members)
      while (node.hasReady()) {
        const ready = node.ready();
        storage.append(ready.entries);
        for (const m of [...ready.messages, ...ready.messagesAfterPersist]) {
          const at = this.now + this.delayMs(m);
          this.arrivals.set(at, [...(this.arrivals.get(at) ?? []), m]);
          this.sent.push(m);
        }
        for (const { context } of ready.readStates) this.confirmed.add(utf8Text(context));
        node.advance();
      }
  }
}

const among = (m: RaftMessage, ...ids: bigint[]) => ids.includes(m.from) && ids.includes(m.to);

test("a read takes one round trip, and after the first one four messages", () => {
  const cluster = new Cluster();
  expect(cluster.slowestIn(30)).toBe(10);
  cluster.sent.length = 0;
  expect([cluster.read(), cluster.sent.length]).toEqual([10, 4]);
  expect(cluster.slowestIn(3000)).toBe(10);
});

test("a follower without `readWitnesses` asks no witness, and its reads take two round trips", () => {
  const cluster = new Cluster([2n]);
  expect(cluster.slowestIn(1000)).toBe(20);
  expect(cluster.sent.filter(isWitnessMessage)).toEqual([]);
});

test("members without `readWitnesses` still respond to a follower that has it, as leader and as witnesses", () => {
  expect(new Cluster([1n, 3n, 4n, 5n]).slowestIn(1000)).toBe(10);
});

test.each<[string, (m: RaftMessage) => boolean, number, number]>([
  ["the witness dies", (m) => m.to === 3n || m.from === 3n, LOST, 10],
  ["the link to the witness breaks", (m) => among(m, 2n, 3n), LOST, 10],
  ["the link to the witness slows", (m) => among(m, 2n, 3n), 30, 10],
  ["all links between followers slow", (m) => among(m, 2n, 3n, 4n, 5n), 30, 20],
  ["the followers cannot be witnesses", (m) => isWitnessMessage(m) && m.to > 2n, LOST, 20],
])("within a second after %s, reads are as fast as they can be", (_title, isHit, delayMs, expectedMs) => {
  const cluster = new Cluster();
  cluster.slowestIn(30);
  cluster.delayMs = (m) => (isHit(m) ? delayMs : 5);
  const slowest = cluster.slowestIn(700);
  expect(slowest).toBeGreaterThan(20);
  expect(slowest).toBeLessThanOrEqual(2 * TICK_MS + 20);
  expect(cluster.slowestIn(3000)).toBe(expectedMs);
  cluster.delayMs = () => 5;
  cluster.slowestIn(700);
  expect(cluster.slowestIn(3000)).toBe(10);
});

test("a witness whose link loses messages is not chosen again for a while", () => {
  const cluster = new Cluster();
  let count = 0;
  const lossyMs = () => (++count % 10 === 0 ? 250 : 5);
  cluster.delayMs = (m) => (among(m, 2n, 3n) ? lossyMs() : among(m, 2n, 4n, 5n) ? 6 : 5);
  expect(cluster.slowestIn(700)).toBeGreaterThan(TICK_MS);
  expect(cluster.slowestIn(8000)).toBe(12);
  cluster.delayMs = (m) => (among(m, 2n, 4n, 5n) ? 6 : 5);
  cluster.slowestIn(3000);
  expect(cluster.slowestIn(1000)).toBe(10);
});

test("if the links to all witnesses lose messages, reads become ordinary", () => {
  const cluster = new Cluster();
  let count = 0;
  cluster.delayMs = (m) => (among(m, 2n, 3n, 4n, 5n) && ++count % 11 === 0 ? 250 : 5);
  cluster.slowestIn(3000);
  expect(cluster.slowestIn(6000)).toBe(20);
});

test("beside a leader that does not know witnesses, no read is slower than an ordinary one", () => {
  const cluster = new Cluster();
  cluster.delayMs = (m) => (isWitnessMessage(m) && m.to === 1n ? LOST : 5);
  expect(cluster.slowestIn(3000)).toBe(20);
});

/** Only member 3 can complete a quorum, and only as a witness. */
function partitioned(): Cluster {
  const cluster = new Cluster();
  cluster.delayMs = (m) => (among(m, 1n, 2n, LEARNER) || among(m, 2n, 3n) ? 5 : LOST);
  return cluster;
}

const laterTerm = () => Object.assign(new RaftMessage(MessageType.Heartbeat, 3n, 4n), { term: 9 });
const addition = new ConfChangeV2(0, [new ConfChangeSingle(ConfChangeType.AddNode, LEARNER)]);

test.each<[string, (cluster: Cluster) => unknown, number]>([
  ["a witness in the same term confirms a read", () => {}, 10],
  ["one in a later term does not", (cluster) => cluster.node(3n).step(laterTerm()), LOST],
  ["nor does one that abstains", (cluster) => cluster.node(3n).abstain(), LOST],
  [
    "nor does a quorum of voters that the leader has changed",
    (cluster) => cluster.node(1n).applyConfChange(addition),
    LOST,
  ],
])("%s", (_title, change, expectedMs) => {
  const cluster = partitioned();
  change(cluster);
  expect(cluster.read()).toBe(expectedMs);
});

test.each([
  ["from a learner", { from: LEARNER }],
  ["to an earlier read", undefined],
])("a response %s does not count", (_title, fields) => {
  const cluster = partitioned();
  expect(cluster.read()).toBe(10);
  const { delayMs } = cluster;
  const { entries } = cluster.sent.find(isWitnessMessage)!;
  cluster.delayMs = (m) => delayMs(m.from === 3n ? Object.assign(m, fields ?? { entries }) : m);
  expect(cluster.read()).toBe(LOST);
});
