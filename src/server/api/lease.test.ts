// Tests that a member reports a lease as missing only when it can know that, and that large leases are scheduled.

import { expect, test, vi } from "vitest";
import { utf8 } from "#base";
import { Lessor } from "#lease";
import { ErrLeaseNotFound, ErrNotLeader, messageBytes, rpcpb } from "#proto";
import type { ReadWaiter } from "#replica";
import { ManualClock, MemoryBuckets } from "#testing";
import { LEASE_KEY_COST, LISTED_LEASE_KEYS_MAX } from "../limits.js";
import { LeaseService } from "./lease.js";

type Arguments = ConstructorParameters<typeof LeaseService>;

function member(isLeader: boolean) {
  const options = { ttlMin: 1, revokeRetryMs: 5000, checkpoints: false, storesCheckpoints: () => false };
  const leases = new Lessor(new MemoryBuckets(), options);
  if (isLeader) leases.promote(0, 1000);
  const reads: ReadWaiter[] = [];
  const replica = { isLeader, leadsForCertain: isLeader, read: (read: ReadWaiter) => reads.push(read) };
  const propose = vi.fn();
  const ask = vi.fn(() => new Promise(() => {}));
  const clock = new ManualClock();
  const service = new LeaseService(
    leases,
    { replica, propose, authorizer: { authorizeAs: (call: unknown) => call } } as unknown as Arguments[1],
    { revokeLeases: { nowAfterPause: () => 0 }, leader: { ask } } as unknown as Arguments[2],
    {} as Arguments[3],
    clock,
  );
  return { ask, clock, leases, propose, reads, service };
}

function followerWithLargeLease() {
  const follower = member(false);
  follower.leases.grant(7n, 60, 0);
  for (let i = 0; i < LISTED_LEASE_KEYS_MAX; i++) follower.leases.attach(7n, utf8(`k${i}`));
  return follower;
}

test("a revocation is charged for the keys of its lease", () => {
  const { propose, service } = followerWithLargeLease();
  service.revoke({} as never, messageBytes(rpcpb.LeaseRevokeRequestSchema, { ID: 7n }));
  expect(propose.mock.calls[0].at(-1)).toBe(LISTED_LEASE_KEYS_MAX * LEASE_KEY_COST);
});

test.each([
  [true, 1],
  [false, 20],
])(
  "of 20 calls for the TTL of a large lease (keys: %s), a follower forwards %i at once",
  async (keys, count) => {
    const { ask, service } = followerWithLargeLease();
    const request = messageBytes(rpcpb.LeaseTimeToLiveRequestSchema, { ID: 7n, keys });
    for (let i = 0; i < 20; i++) service.timeToLive({} as never, request);
    await new Promise(setImmediate);
    expect(ask).toHaveBeenCalledTimes(count);
  },
);

test("other requests get time between two listings of a large lease", async () => {
  const { ask, clock, service } = followerWithLargeLease();
  ask.mockResolvedValue({ ok: false, error: ErrNotLeader });
  const request = messageBytes(rpcpb.LeaseTimeToLiveRequestSchema, { ID: 7n, keys: true });
  for (let i = 0; i < 20; i++) service.timeToLive({ fail() {} } as never, request);
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
  expect(ask).toHaveBeenCalledTimes(1);
  clock.advance(40);
  await new Promise(setImmediate);
  expect(ask).toHaveBeenCalledTimes(2);
});

test("a follower leaves the TTL of a lease that it does not know to the leader", async () => {
  expect(await member(false).service.timeToLiveHere(7n, false)).toEqual({ ok: false, error: ErrNotLeader });
});

test("a leader applies all committed entries before it reports a lease as missing", async () => {
  const { leases, reads, service } = member(true);
  const [granted, missing] = [7n, 8n].map((id) => service.timeToLiveHere(id, false));
  leases.grant(7n, 60, 0);
  for (const read of reads) read.onReady(0);
  expect(await granted).toMatchObject({ ok: true, value: { grantedTtl: 60 } });
  expect(await missing).toEqual({ ok: false, error: ErrLeaseNotFound });
});
