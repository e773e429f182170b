// Tests leader placement on model clusters, whose disks are functions that are sampled as the leader would.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { Placement, PRIORITY_WINDOW_SAMPLES, SLOW_WINDOW_SAMPLES } from "./placement.js";

/** Whether a disk finishes its writes in this tick. */
type Disk = (tick: number) => boolean;
const healthy: Disk = () => true;
const hung: Disk = () => false;
const stalling =
  (phase: number): Disk =>
  (tick) =>
    (tick + phase) % 5 === 0;

/** The first disk is the leader's. One entry is appended in each tick. */
function firstMove(disks: Disk[], priorities = [0, 0, 0], isBacklogFull = false) {
  const placement = new Placement(priorities[0]);
  const durable = disks.map(() => 0);
  for (let tick = 1; tick <= 1000; tick++) {
    for (const [i, disk] of disks.entries()) if (disk(tick)) durable[i] = tick;
    const commitIndex = durable.toSorted((a, b) => b - a)[disks.length >> 1];
    const followers = durable.map((match, i) => ({ id: BigInt(i + 1), match, priority: priorities[i] ?? 0 }));
    const sample = { lastIndex: tick, commitIndex, durableIndex: durable[0], isBacklogFull };
    const move = placement.observe({
      ...sample,
      nowMs: 100 * tick,
      isDiskStalled: isBacklogFull,
      followers: followers.slice(1),
      quorum: (disks.length >> 1) + 1,
    });
    if (move !== undefined && move.delay === undefined)
      return { to: move.candidates[0], reason: move.reason, tick };
  }
  return undefined;
}

test("a healthy leader stays, also beside a hung follower", () => {
  expect(firstMove([healthy, healthy, healthy])).toBeUndefined();
  expect(firstMove([healthy, hung, healthy])).toBeUndefined();
});

test.each([
  ["hangs", hung],
  ["stalls again and again", stalling(0)],
])("a leader whose disk %s hands over after one window", (_, disk) => {
  expect(firstMove([disk, healthy, healthy])).toEqual({
    to: 2n,
    reason: "slow disk",
    tick: SLOW_WINDOW_SAMPLES + 1,
  });
});

test("a leader whose WAL is healthy, but whose database has filled the backlog, hands over", () => {
  expect(firstMove([healthy, stalling(0), healthy], [0, 0, 0], true)).toMatchObject({ to: 3n });
});

test("a leader with a full backlog stays if too few disks work to elect a successor", () => {
  expect(firstMove([hung, hung, healthy], [0, 0, 0], true)).toBeUndefined();
  expect(firstMove([hung, hung, hung, healthy, healthy], [0, 0, 0], true)).toBeUndefined();
  expect(firstMove([hung, hung, healthy, healthy, healthy], [0, 0, 0], true)).toMatchObject({ to: 3n });
  expect(firstMove([healthy, hung, hung, hung, healthy], [0, 0, 0, 0, 9])).toBeUndefined();
});

test("a single stall of a second does not move leadership", () => {
  expect(firstMove([(tick) => tick < 50 || tick > 60, healthy, healthy])).toBeUndefined();
});

test("leadership does not move when all disks are slow, whenever they stall", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new SeededRandom(seed);
    const size = random.below(2) === 0 ? 3 : 5;
    const disks = Array.from({ length: size }, () => stalling(random.below(5)));
    const priorities = disks.map(() => random.below(3));
    expect(firstMove(disks, priorities), `seed ${seed}`).toBeUndefined();
  }
  expect(firstMove([hung, hung, hung])).toBeUndefined();
});

test("the voter with the highest priority takes over, but only while its disk keeps up", () => {
  const tick = PRIORITY_WINDOW_SAMPLES + 1;
  expect(firstMove([healthy, healthy, healthy], [0, 1, 2])).toEqual({
    to: 3n,
    reason: "leader priority",
    tick,
  });
  expect(firstMove([healthy, healthy, healthy], [-1, 0, 0])).toMatchObject({ to: 2n });
  expect(firstMove([healthy, healthy, healthy], [2, 1, 2])).toBeUndefined();
  expect(firstMove([healthy, healthy, stalling(0)], [0, 0, 2])).toBeUndefined();
});

test("a slow leader hands over to the best of the others, whatever its priority", () => {
  expect(firstMove([hung, healthy, healthy], [9, 0, 1])).toMatchObject({ to: 3n, reason: "slow disk" });
});
