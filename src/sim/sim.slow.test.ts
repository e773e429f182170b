// The simulation as a test: fixed seeds, which must keep passing. A failure prints the command that replays it.
// `npm run sim` runs more seeds, and checks after each batch that it finds a planted bug.

import { describe, expect, test } from "vitest";
import { FIRST_AUTO_JOIN_SEED } from "./auto-join/plan.js";
import { FIRST_LOST_QUORUM_SEED, FIRST_RECOVERY_SEED, FIRST_REGROWTH_SEED } from "./recovery/plan.js";
import { describeFailure, replayCommand } from "./report.js";
import { planOf, runPlan } from "./run.js";

const FIXED_SEEDS = 2;
/** Seeds run twice. */
const DETERMINISM_EVERY = 2;
const GROUP = 2;
const GROUP_TIMEOUT_MS = 240_000;

async function expectPromisesKept(seed: number): Promise<string> {
  const result = await runPlan(planOf(seed, {}));
  const report =
    result.violations.length === 0
      ? ""
      : `${describeFailure(result)}\nreplay: ${replayCommand(result.plan, undefined, 1)}`;
  expect(report).toBe("");
  return result.traceHash;
}

function groupsOf(first: number, count: number): number[] {
  return Array.from({ length: Math.ceil(count / GROUP) }, (_, i) => first + i * GROUP);
}

describe("fixed seeds cause no violations", () => {
  test.each(groupsOf(1, FIXED_SEEDS))(
    "from %i",
    async (first) => {
      for (let seed = first; seed < first + GROUP; seed++) {
        const hash = await expectPromisesKept(seed);
        if (seed % DETERMINISM_EVERY === 0) expect(await expectPromisesKept(seed)).toBe(hash);
      }
    },
    GROUP_TIMEOUT_MS,
  );
});

test("followers confirm reads by witnesses, but no stale one beside a stranded leader", async () => {
  const { plan, violations, statistics } = await runPlan(planOf(4, { size: 0.3 }));
  expect(plan.profile).toBe("stranded");
  expect(violations).toEqual([]);
  expect(statistics.faults).toBeGreaterThan(0);
  expect(statistics.shortcuts.witnessed).toBeGreaterThan(0);
});

// A disaster, and a run in which disks are lost or outdated while the list changes.
test.each([3, 9])("members with --auto-join cause no violations: seed %i of their range", async (offset) => {
  await expectPromisesKept(FIRST_AUTO_JOIN_SEED + offset);
});

test.each([180, 1065])("a cluster recovers from the wrong volumes: seed %i of that range", async (offset) => {
  await expectPromisesKept(FIRST_RECOVERY_SEED + offset);
});

test.each([0, 1])("one cluster serves after a lost quorum: seed %i of that range", async (offset) => {
  await expectPromisesKept(FIRST_LOST_QUORUM_SEED + offset);
});

test.each([0, 1, 2])("one cluster grows from a restored member: seed %i of that range", async (offset) => {
  await expectPromisesKept(FIRST_REGROWTH_SEED + offset);
});
