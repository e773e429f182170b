import { expect, test } from "vitest";
import { ErrTimeout, ErrTimeoutDueToLeaderFail } from "#proto";
import { TimeoutCause } from "./timeout-cause.js";

test("a request that times out around the loss of the leader names that as the cause", () => {
  const cause = new TimeoutCause(1000);
  expect(cause.errorFor(5000)).toBe(ErrTimeout);
  cause.electedAt = 10_000;
  expect([7900, 8100, 9900, 10_100].map((startedAt) => cause.errorFor(startedAt))).toEqual([
    ErrTimeout,
    ErrTimeoutDueToLeaderFail,
    ErrTimeoutDueToLeaderFail,
    ErrTimeout,
  ]);
});

test("the leader is no cause for a request that began at its assumed failure, or at the election", () => {
  const cause = Object.assign(new TimeoutCause(1000), { electedAt: 10_000 });
  expect([cause.errorFor(8000), cause.errorFor(10_000)]).toEqual([ErrTimeout, ErrTimeout]);
});
