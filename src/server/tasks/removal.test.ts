// Tests that a member stops after its own removal. Otherwise a removed leader would continue to lead.

import { expect, test, vi } from "vitest";
import { Failure, SILENT } from "#base";
import type { Membership } from "#cluster";
import { ManualClock } from "#testing";
import { Removal, RemovedError } from "./removal.js";

const HUNG_MARK = { isSet: false, path: "removed", set: () => new Promise<void>(() => {}) };
const votersOf = (count: number) => ({ list: () => Array(count).fill({ isLearner: false }) }) as Membership;

test("a member stops one second after it applies its own removal, but not after another member's", () => {
  const clock = new ManualClock();
  const failure = new Failure();
  const onFailure = vi.fn();
  failure.listen(onFailure);
  const removed = new Set([2n]);
  const members = { isRemoved: (id: bigint) => removed.has(id) } as Membership;
  const task = new Removal(members, 1n, HUNG_MARK, { clock, failure, logger: SILENT });
  task.onApplied?.();
  clock.advance(5000);
  removed.add(1n);
  task.onApplied?.();
  clock.advance(999);
  expect(onFailure).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onFailure).toHaveBeenCalledExactlyOnceWith(expect.any(RemovedError));
});

test("a member that is told of its removal stops even if its disk hangs", () => {
  const [clock, failure] = [new ManualClock(), new Failure()];
  new Removal(votersOf(3), 1n, HUNG_MARK, { clock, failure, logger: SILENT }).onReported();
  expect(failure.error).toBeUndefined();
  clock.advance(1000);
  expect(failure.error).toBeInstanceOf(RemovedError);
});

test("one of two voters stops without a record, so that it can still elect the other", () => {
  const [clock, failure, set] = [new ManualClock(), new Failure(), vi.fn()];
  new Removal(votersOf(2), 1n, { ...HUNG_MARK, set }, { clock, failure, logger: SILENT }).onReported();
  expect([failure.error, set.mock.calls]).toEqual([expect.any(RemovedError), []]);
});
