// Tests that a member stops after its own removal. Otherwise a removed leader would continue to lead.

import { expect, test, vi } from "vitest";
import { Failure } from "#base";
import type { Membership } from "#cluster";
import { ManualClock } from "#testing";
import { RemovedError, stopWhenRemoved } from "./removal.js";

test("a member stops one second after it applies its own removal, but not after another member's", () => {
  const clock = new ManualClock();
  const failure = new Failure();
  const onFailure = vi.fn();
  failure.listen(onFailure);
  const removed = new Set([2n]);
  const members = { isRemoved: (id: bigint) => removed.has(id) } as Membership;
  const task = stopWhenRemoved(members, 1n, { clock, failure });
  task.onApplied?.();
  clock.advance(5000);
  removed.add(1n);
  task.onApplied?.();
  clock.advance(999);
  expect(onFailure).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onFailure).toHaveBeenCalledExactlyOnceWith(expect.any(RemovedError));
});
