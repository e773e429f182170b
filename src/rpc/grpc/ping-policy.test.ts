// Tests which pings of a client are strikes, by the rules of Go's gRPC.

import { expect, test } from "vitest";
import { PingPolicy } from "./ping-policy.js";

test.each([
  ["with a stream", 1, false, 5000],
  ["without a stream", 0, false, 7_200_000],
  ["without a stream, if that is permitted", 0, true, 5000],
])("%s, the third ping that comes too soon is one too many", (_when, streams, isPermitted, intervalMs) => {
  const verdicts = (gapMs: number): boolean[] => {
    const policy = new PingPolicy({ keepaliveMinTimeMs: 5000, keepalivePermitWithoutStream: isPermitted });
    return [1, 2, 3, 4].map((n) => policy.allows(n * gapMs, 0, streams));
  };
  expect(verdicts(intervalMs)).toEqual([true, true, true, true]);
  expect(verdicts(intervalMs - 1)).toEqual([true, true, true, false]);
});

test("a response resets the strikes", () => {
  const policy = new PingPolicy({ keepaliveMinTimeMs: 5000, keepalivePermitWithoutStream: false });
  expect([0, 0, 0, 1, 1, 1, 1].map((framesSent) => policy.allows(0, framesSent, 1)).indexOf(false)).toBe(6);
});
