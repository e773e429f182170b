import { expect, test } from "vitest";
import { LEVELS } from "#fairness";
import { BUDGETS } from "#rpc";
import {
  lowered,
  MEMORY_LIMIT_MIN,
  type MemoryPlan,
  memoryNeeded,
  planMemory,
  RUNTIME_BYTES,
} from "./memory-plan.js";

const MIB = 1024 * 1024;
const REQUEST_BYTES = 2 * MIB;
const LIMITS = [256, 300, 512, 1024, 4096, 65_536].map((mib) => mib * MIB);

test.each(LIMITS)("a leader's queues do not fill the memory at a limit of %d", (limit) => {
  const plan = planMemory(limit, REQUEST_BYTES);
  const log = plan.snapshotLogBytes + plan.laggingLogBytes + 2 * plan.inflightBytes;
  const queues =
    plan.requestBytes + plan.recordCacheBytes + plan.archiveCacheBytes + plan.diskBacklogBytes / 2;
  expect(RUNTIME_BYTES + log + queues).toBeLessThan(LEVELS.full.fill * limit);
  // The same relations as between the constants in replica/limits.ts.
  expect(4 * plan.commitBacklogBytes).toBeLessThan(plan.diskBacklogBytes);
  expect(plan.catchUpLogBytes).toBeLessThan(plan.snapshotLogBytes);
  expect(Number.isInteger(Math.log2(plan.recordCacheBytes))).toBe(true);
});

test("a higher limit never gives a smaller share, and a very low one gives the minimum shares", () => {
  const plans = LIMITS.map((limit) => planMemory(limit, REQUEST_BYTES));
  for (const name of Object.keys(plans[0]) as (keyof MemoryPlan)[]) {
    const shares = plans.map((plan) => plan[name]);
    expect(shares).toEqual([...shares].sort((a, b) => a - b));
  }
  expect(planMemory(MIB, REQUEST_BYTES)).toEqual(planMemory(MEMORY_LIMIT_MIN, REQUEST_BYTES));
});

test.each([
  [256, 2500],
  [1024, 20_000],
])("a limit of %d MiB admits %d waiting Lock calls", (mib, calls) => {
  const { waitingRequestBytes } = planMemory(mib * MIB, REQUEST_BYTES);
  expect(waitingRequestBytes / BUDGETS.competingCallBytes).toBeGreaterThan(calls);
});

test.each(LIMITS)("I/O threads take their memory from the shares, above a limit of %d", (limit) => {
  const plain = planMemory(limit, REQUEST_BYTES);
  const threadBytes = 45 * MIB;
  expect(planMemory(limit + threadBytes, REQUEST_BYTES, true)).toEqual({
    ...plain,
    threadBytes,
    limitBytesMin: plain.limitBytesMin + threadBytes,
  });
});

test("the largest request always fits", () => {
  expect(planMemory(MEMORY_LIMIT_MIN, 50 * MIB).requestBytes).toBeGreaterThan(50 * MIB);
});

test("the required memory grows with the number of keys", () => {
  expect(memoryNeeded(0)).toBe(MEMORY_LIMIT_MIN);
  expect(memoryNeeded(256 * MIB)).toBeGreaterThan(1024 * MIB);
});

test("a plan never raises a constant", () => {
  expect([lowered(8, undefined), lowered(8, 4), lowered(8, 16)]).toEqual([8, 4, 8]);
});
