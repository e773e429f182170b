// How the leader shares its log with the followers that forward proposals.

import { expect, test, vi } from "vitest";
import { type Bounds, defaultConfig, MEMORY_LIMIT_MIN, planMemory } from "#config";
import { Pacer } from "#fairness";
import { Entry, EntryType, type MemberId, MessageType, RaftMessage } from "#proto";
import { ManualClock, recordingLogger, roundsWhile, turns } from "#testing";
import { CONGESTION_POLL_MS, REQUEST_TIMEOUT_MS } from "./limits.js";
import { WriteGate } from "./write-gate.js";

function leader(bounds?: Bounds, floodLength = 100) {
  const clock = new ManualClock();
  const node = { isLeader: true, last: { term: 1, index: 0 } };
  const database = { isCongested: false };
  const log: RaftMessage[] = [];
  const deliver = (message: RaftMessage): void => {
    log.push(message);
    node.last.index += message.entries.length;
  };
  const { logger, lines } = recordingLogger();
  const gate = new WriteGate(node, database, (id) => id <= 3n, deliver, {
    bounds,
    clock,
    config: defaultConfig(),
    logger,
  });
  const forward = (from: MemberId, bytes: number, type: EntryType = EntryType.Normal): RaftMessage => {
    const message = new RaftMessage(MessageType.Prop);
    message.from = from;
    message.entries = [new Entry(0, 0, type, new Uint8Array(bytes))];
    gate.receive(message);
    return message;
  };
  const flood = Array.from({ length: floodLength }, () => forward(2n, 100_000));
  return { clock, node, database, log, gate, forward, flood, lines };
}

test("the flood of one follower waits in order, and other members pass it", async () => {
  const { clock, node, log, gate, forward, flood } = leader();
  expect(log.length).toBeLessThan(15);
  const passing = [forward(3n, 10), forward(2n, 10, EntryType.ConfChange)];
  expect(log.slice(-2)).toEqual(passing);
  while (gate.gate.inFlight > 0) {
    clock.advance(1);
    gate.onApplied(node.last.index);
    await turns();
  }
  expect(
    log.filter((message) => !passing.includes(message)).map((message) => flood.indexOf(message)),
  ).toEqual([...flood.keys()]);
});

test("a leader that steps down passes its backlog on to Raft, which forwards it", async () => {
  const { clock, node, log, gate } = leader();
  node.isLeader = false;
  while (gate.gate.inFlight > 0) {
    clock.advance(100);
    gate.tick(clock.now());
    await turns();
  }
  expect(log).toHaveLength(100);
});

test("under a memory limit, a stalled log holds no more than the plan allows", async () => {
  const memory = planMemory(MEMORY_LIMIT_MIN, 0);
  const { clock, gate, forward } = leader({ memory });
  for (let i = 0; i < 30; i++) {
    for (let j = 0; j < 4; j++) forward(2n, 1_000_000);
    clock.advance(100);
    gate.tick(clock.now());
    await turns();
  }
  expect(gate.gate.inFlight / memory.requestBytes).toBeCloseTo(1, 0);
  expect((gate.gate.backlog.length * 1_000_000) / memory.requestBytes).toBeCloseTo(4, 0);
});

test("proposals that have timed out at their follower are not appended", async () => {
  const { clock, log, gate } = leader();
  const appended = log.length;
  clock.advance(REQUEST_TIMEOUT_MS);
  gate.tick(clock.now());
  await turns();
  expect([log.length, gate.gate.backlog.length, gate.gate.inFlight]).toEqual([appended, 0, 0]);
});

test("while the database is behind, only light members get into the log", async () => {
  const { clock, node, database, log, gate, forward } = leader();
  const appended = log.length;
  database.isCongested = true;
  gate.onApplied(node.last.index);
  const light = forward(3n, 10);
  clock.advance(100);
  await turns();
  expect(log.slice(appended)).toEqual([light]);
  database.isCongested = false;
  clock.advance(CONGESTION_POLL_MS);
  await turns();
  expect(log.length).toBeGreaterThan(appended + 1);
});

const messageOf = (type: MessageType, from: MemberId, entries = [new Entry()]): RaftMessage =>
  Object.assign(new RaftMessage(type, 1n, from), { entries });

test.each([
  ["a read request", messageOf(MessageType.ReadIndex, 2n), true],
  ["a proposal of a stranger", messageOf(MessageType.Prop, 9n), true],
  ["a proposal without entries", messageOf(MessageType.Prop, 2n, []), true],
  ["a proposal to a member that does not lead", messageOf(MessageType.Prop, 2n), false],
])("%s is delivered without entering the gate", (_, message, isLeader) => {
  const { node, log, gate } = leader(undefined, 0);
  node.isLeader = isLeader;
  gate.receive(message);
  expect([log, gate.gate.inFlight]).toEqual([[message], 0]);
});

test.each([
  [
    "a member's read request counts as a short call, and as a client that waits for the log",
    MessageType.ReadIndex,
    2n,
    1,
    1,
  ],
  ["a member's proposal counts only as a short call", MessageType.Prop, 2n, 1, 0],
  ["a member's acknowledgement is no call", MessageType.AppResp, 2n, 0, 0],
  ["a stranger's proposal does not count as a call", MessageType.Prop, 9n, 0, 0],
])("%s", (_, type, from, ...expected) => {
  const { clock, gate } = leader(undefined, 0);
  const spies = [
    vi.spyOn(Pacer.of(clock), "onShortCall"),
    vi.spyOn(gate.gate.lightClients, "noteDependentClient"),
  ];
  gate.receive(messageOf(type, from));
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual(expected);
  for (const spy of spies) spy.mockRestore();
});

test("a forwarded write is in flight until its entry is applied, and an idle database needs no timer", () => {
  const { clock, gate, forward } = leader(undefined, 0);
  forward(2n, 10);
  const isInFlight = [0, 1].map((appliedIndex) => {
    gate.onApplied(appliedIndex);
    return gate.gate.inFlight > 0;
  });
  expect([isInFlight, clock.pending]).toEqual([[true, false], 0]);
});

test("a write that enters the gate does not overtake one that was released before it", async () => {
  const { node, log, gate, forward } = leader(undefined, 0);
  const messages: RaftMessage[] = [];
  for (const _ of roundsWhile(() => gate.gate.backlog.length === 0)) messages.push(forward(2n, 50_000));
  gate.onApplied(node.last.index);
  messages.push(forward(2n, 10));
  await turns(1);
  expect(log.map((message) => messages.indexOf(message))).toEqual([...messages.keys()]);
});

test.each<[string, (member: ReturnType<typeof leader>) => void]>([
  ["stops", ({ gate }) => gate.stop()],
  [
    "no longer leads",
    ({ clock, gate, node }) => {
      node.isLeader = false;
      clock.advance(CONGESTION_POLL_MS);
      gate.tick(clock.now());
    },
  ],
])(
  "a congested leader has one timer, and once it %s, it drops its writes and does not renew its timer",
  (_, end) => {
    const member = leader(undefined, 0);
    const { clock, database, gate, forward } = member;
    forward(2n, 10);
    database.isCongested = true;
    for (let i = 0; i < 2; i++) gate.onApplied(0);
    expect(clock.pending).toBe(1);
    end(member);
    expect(gate.gate.inFlight).toBe(0);
    clock.advance(CONGESTION_POLL_MS);
    expect(clock.pending).toBe(0);
  },
);

test("a proposal that does not fit into the backlog is logged with its member, and one that times out is not", () => {
  const memory = { ...planMemory(MEMORY_LIMIT_MIN, 0), requestBytes: 100_000 };
  const [overloaded, late] = [leader({ memory }, 30), leader(undefined, 30)];
  late.clock.advance(REQUEST_TIMEOUT_MS);
  late.gate.tick(late.clock.now());
  expect([overloaded.lines[0], late.lines]).toMatchObject([
    [
      "warn",
      "rejected a request of a client that uses more than its share",
      { client: "member=2", resource: "log" },
    ],
    [],
  ]);
});

test("a proposal that has waited for less than its timeout is still appended", async () => {
  const { clock, node, log, gate } = leader(undefined, 30);
  const appended = log.length;
  clock.advance(REQUEST_TIMEOUT_MS - 1);
  gate.onApplied(node.last.index);
  await turns(1);
  expect(log.length).toBeGreaterThan(appended);
});
