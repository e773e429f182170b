// Tests the lessor's counters, and how it adjusts expiry times after a leadership transfer or a pause.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { MemoryBuckets } from "#testing";
import { LeaseKeys, Lessor } from "./index.js";

/** Returns the primary, which has granted the leases 1, 2 and so on at time 0, in the entries 1, 2 and so on. */
function primaryWith(ttls: number[], checkpoints = false): Lessor {
  const lessor = new Lessor(new MemoryBuckets(), {
    ttlMin: 2,
    revokeRetryMs: 7000,
    checkpoints,
    checkpointIntervalMs: 10_000,
    storesCheckpoints: () => false,
  });
  lessor.promote(0, 0);
  for (const [i, ttl] of ttls.entries()) lessor.grant(BigInt(i + 1), ttl, 0, i + 1);
  return lessor;
}

test("the metrics count grants, renewals, expiries, revocations and the leases without keys", () => {
  const lessor = primaryWith([2, 2, 60, 60]);
  lessor.attach(3n, utf8("k"));
  lessor.renew(3n, 1000);
  for (const id of lessor.expired(2000)) lessor.revoke(id);
  lessor.grant(5n, 60, 2000);
  expect(lessor).toMatchObject({ grantedTotal: 5, renewedTotal: 1, expiredTotal: 2, revokedTotal: 2 });
  expect([lessor.exists(1n), lessor.exists(3n), lessor.countWithoutKeys()]).toEqual([false, true, 2]);
});

test("a lease stops counting for its client when it is revoked, or reloaded from the database", () => {
  const lessor = primaryWith([60, 60]);
  const changes: number[] = [];
  for (const id of [1n, 2n]) lessor.lookup(id)!.grantee = { countLeases: (change) => changes.push(change) };
  lessor.revoke(1n);
  expect(changes).toEqual([-1]);
  lessor.restore();
  expect(changes).toEqual([-1, -1]);
});

test("the keys that were collected from a snapshot are attached to its leases", () => {
  const [lessor, keys] = [primaryWith([60, 60]), new LeaseKeys()];
  for (const key of "ba") keys.attach(1n, utf8(key));
  lessor.restore(keys);
  expect(lessor.describe(0)).toBe(
    "not primary leases=2\n  1 ttl=60 ends=forever keys=a,b\n  2 ttl=60 ends=forever",
  );
});

test("leases with the same expiry time are listed by ID", () => {
  const lessor = primaryWith([]);
  for (const id of [2n, 4n, 1n, 3n]) lessor.grant(id, id === 4n ? 5 : 60, 0);
  expect(lessor.list()).toEqual([4n, 1n, 2n, 3n]);
  lessor.demote();
  expect(lessor.list()).toEqual([1n, 2n, 3n, 4n]);
});

test("the rejection of a revocation is ignored if the lease is gone", () => {
  const lessor = primaryWith([2]);
  lessor.revoke(lessor.expired(2000)[0]);
  lessor.revocationRefused(1n, 2000);
  expect(lessor.expired(10_000)).toEqual([]);
});

test.each([
  [999, 999],
  [1000, 750],
])("of %i leases with the same TTL, a new primary lets %i expire in the first second", (count, first) => {
  const lessor = primaryWith(Array(count).fill(60));
  lessor.promote(0, 0);
  expect(lessor.remainingTtls(0).filter(({ remainingTtl }) => remainingTtl === 60)).toHaveLength(first);
});

test.each<[string, (lessor: Lessor) => unknown]>([
  ["a checkpoint is applied", (lessor) => lessor.checkpoint(1n, 50, 9000)],
  ["a renewal has to clear the last one", (lessor) => lessor.renew(1n, 9000)],
])("the next checkpoint is due an interval after %s", (_, act) => {
  const lessor = primaryWith([60], true);
  lessor.checkpoint(1n, 59, 1000);
  act(lessor);
  expect([18_000, 19_000].map((nowMs) => lessor.dueCheckpoints(nowMs))).toEqual([
    [],
    [{ id: 1n, remainingTtl: 41 }],
  ]);
});

test("without the feature gate, the primary proposes no checkpoint", () => {
  expect(primaryWith([60]).dueCheckpoints(20_000)).toEqual([]);
});

test("the next primary is told the remaining TTLs rounded up, and 0 for an expired lease", () => {
  expect(primaryWith([2, 60]).remainingTtls(4900)).toEqual([
    { id: 1n, remainingTtl: 0 },
    { id: 2n, remainingTtl: 56 },
  ]);
});

test.each<[string, (lessor: Lessor) => unknown, number, number]>([
  ["shortens a lease", () => {}, 10, 10_500],
  ["never extends a lease", () => {}, 100, 60_000],
  ["spares a lease that was renewed since", (lessor) => lessor.renew(1n, 0), 10, 60_000],
  ["spares a lease whose TTL was reported", (lessor) => lessor.timeToLive(lessor.lookup(1n)!, 0), 10, 60_000],
  [
    "spares a lease that was granted again under the same ID",
    (lessor) => [lessor.revoke(1n), lessor.grant(1n, 60, 0, 2)],
    10,
    60_000,
  ],
  [
    "shortens a lease that was renewed only in an earlier term",
    (lessor) => [lessor.renew(1n, 0), lessor.demote(), lessor.promote(0, 0)],
    10,
    10_500,
  ],
])("the TTL that the previous primary had left %s", (_, act, remainingTtl, expiryMs) => {
  const lessor = primaryWith([60]);
  act(lessor);
  const ttls = [9n, 1n].map((id) => ({ id, remainingTtl }));
  lessor.inherit(ttls, 1, 500);
  expect(lessor.lookup(1n)?.expiryMs).toBe(expiryMs);
});

test.each([
  ["gets the paused time back", 0, 4000, 9000, 15_000],
  ["that expired during the pause gets what it had left", 0, 9999, 30_000, 30_001],
  ["that had expired before stays expired", 0, 10_000, 30_000, 10_000],
  ["gets at most its TTL", 5000, 1000, 8000, 18_000],
  ["is never shortened", 5000, 1000, 2000, 15_000],
])("after a pause of the primary, a lease %s", (_, extendMs, fromMs, nowMs, expiryMs) => {
  const lessor = primaryWith([10]);
  lessor.promote(0, extendMs);
  lessor.discountPause(fromMs, nowMs);
  expect(lessor.lookup(1n)?.expiryMs).toBe(expiryMs);
});
