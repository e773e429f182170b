import { expect, test, vi } from "vitest";
import { SILENT } from "#base";
import type { Environment } from "#config";
import { type MemberId, NO_MEMBER } from "#proto";
import { ManualClock } from "#testing";
import { LeaderChanges } from "./leader-changes.js";
import { ReplicaStatistics } from "./statistics.js";

function follow(isLearner = false) {
  const lines: string[] = [];
  const clock = new ManualClock();
  const node = { isCutOff: false, leader: NO_MEMBER, term: 0 };
  const logger = { ...SILENT, info: (text: string) => void lines.push(text) };
  const config = { electionTimeoutMs: 1000 } as Environment["config"];
  const statistics = new ReplicaStatistics(clock);
  const changes = new LeaderChanges(node, { localId: 0xa1n, statistics }, { clock, config, logger });
  const note = (leader: MemberId, term: number): boolean => {
    Object.assign(node, { leader, term });
    return changes.note(isLearner);
  };
  return { changes, clock, lines, node, note, statistics };
}

test("an election looks like a transfer for half a timeout after the leader was lost", () => {
  const { changes, clock, note, statistics } = follow();
  note(0xb2n, 2);
  note(NO_MEMBER, 3);
  expect(changes.looksLikeTransfer).toBe(true);
  clock.advance(500);
  expect(changes.looksLikeTransfer).toBe(false);
  note(0xa1n, 3);
  expect([statistics.leaderChanges, statistics.delays.during(1)]).toEqual([2, "no leader 500ms"]);
});

test("an election does not look like a transfer on a partitioned member, or once it has taken a second term", () => {
  const { changes, node, note } = follow();
  note(0xb2n, 2);
  note(NO_MEMBER, 3);
  node.isCutOff = true;
  expect(changes.looksLikeTransfer).toBe(false);
  node.isCutOff = false;
  note(NO_MEMBER, 4);
  expect(changes.looksLikeTransfer).toBe(false);
});

test("a leader that directly follows another adds no time without a leader", () => {
  const { clock, note, statistics } = follow();
  const noteDelay = vi.spyOn(statistics.delays, "note");
  note(0xb2n, 2);
  clock.advance(500);
  note(0xa1n, 3);
  expect(noteDelay).not.toHaveBeenCalled();
});

test.each([
  { who: "a standby whose link has failed", isLearner: true, term: 2, counted: 0 },
  { who: "a standby that has missed an election", isLearner: true, term: 3, counted: 1 },
  { who: "a voter whose link has failed", isLearner: false, term: 2, counted: 1 },
])("$who finds its leader again, and counts $counted changes", ({ isLearner, term, counted }) => {
  const { note, statistics } = follow(isLearner);
  note(0xb2n, 2);
  const before = statistics.leaderChanges;
  note(NO_MEMBER, 2);
  // The calls that have waited for a leader go on in every case.
  expect(note(0xb2n, term)).toBe(true);
  expect(statistics.leaderChanges - before).toBe(counted);
});

test("every leader change is logged", () => {
  const { lines, note } = follow();
  const isNew = [
    note(NO_MEMBER, 1),
    note(0xb2n, 2),
    note(0xb2n, 2),
    note(0xa1n, 3),
    note(NO_MEMBER, 3),
    note(0xa1n, 4),
  ];
  expect(isNew).toEqual([false, true, false, true, false, true]);
  expect(lines).toEqual([
    "raft.node: a1 elected leader b2 at term 2",
    "raft.node: a1 changed leader from b2 to a1 at term 3",
    "raft.node: a1 lost leader a1 at term 3",
    "raft.node: a1 elected leader a1 at term 4",
  ]);
});

test("an election looks like a transfer even before the loss of the leader is noted", () => {
  const { changes, node, note } = follow();
  note(0xb2n, 2);
  Object.assign(node, { leader: NO_MEMBER, term: 3 });
  expect(changes.looksLikeTransfer).toBe(true);
});
