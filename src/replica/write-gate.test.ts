// How the leader shares its log with the followers that forward proposals.

import { expect, test } from "vitest";
import { SILENT } from "#base";
import { type Bounds, defaultConfig, MEMORY_LIMIT_MIN, planMemory } from "#config";
import { Entry, EntryType, type MemberId, MessageType, RaftMessage } from "#proto";
import { ManualClock, turns } from "#testing";
import { CONGESTION_POLL_MS, REQUEST_TIMEOUT_MS } from "./limits.js";
import { WriteGate } from "./write-gate.js";

function leader(bounds?: Bounds) {
  const clock = new ManualClock();
  const node = { isLeader: true, last: { term: 1, index: 0 } };
  const database = { isCongested: false };
  const log: RaftMessage[] = [];
  const deliver = (message: RaftMessage): void => {
    log.push(message);
    node.last.index += message.entries.length;
  };
  const gate = new WriteGate(node, database, (id) => id <= 3n, deliver, {
    bounds,
    clock,
    config: defaultConfig(),
    logger: SILENT,
  });
  const forward = (from: MemberId, bytes: number, type: EntryType = EntryType.Normal): RaftMessage => {
    const message = new RaftMessage(MessageType.Prop);
    message.from = from;
    message.entries = [new Entry(0, 0, type, new Uint8Array(bytes))];
    gate.receive(message);
    return message;
  };
  const flood = Array.from({ length: 100 }, () => forward(2n, 100_000));
  return { clock, node, database, log, gate, forward, flood };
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
