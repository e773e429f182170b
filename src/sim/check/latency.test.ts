// The latency checker, on histories that are built by hand.

import { expect, test } from "vitest";
import { latency, STARTUP_MS } from "./latency.js";
import { Script } from "./testkit.js";

const LIMIT_MS = 150;

function violationsOf({ history }: Script) {
  return latency.check({ ...history, latencyMaxMs: LIMIT_MS }).map(({ message }) => message);
}

/** Grants a lease of 2 s, and renews it slowly `afterMs` later. */
function slowRenewal(afterMs: number, ttl: number) {
  const script = new Script();
  script.write({ type: "leaseGrant", id: 7n, ttl: 2 }, { called: STARTUP_MS });
  const called = STARTUP_MS + afterMs;
  const result = { type: "leaseKeepAlive", revision: 1, ttl } as const;
  script.call({ type: "leaseKeepAlive", id: 7n }, { kind: "ok", result }, { called, returned: called + 200 });
  return violationsOf(script);
}

test("a write may take as long as the limit, and no longer", () => {
  const script = new Script();
  script.put("a", "1", { called: STARTUP_MS, returned: STARTUP_MS + LIMIT_MS });
  script.put("a", "2", { called: 6000, returned: 6001 + LIMIT_MS });
  expect(violationsOf(script)).toEqual(["call 1 (put to member 0) took 151 ms"]);
});

test("the renewal of a live lease must not wait", () => {
  expect(slowRenewal(1500, 2)).toEqual(["call 1 (leaseKeepAlive to member 0) took 200 ms"]);
});

test("the renewal of an expired lease may wait, also if a new leader then extends the lease", () => {
  expect(slowRenewal(2100, 0)).toEqual([]);
  expect(slowRenewal(2100, 2)).toEqual([]);
});
