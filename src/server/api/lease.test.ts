// Tests that a member reports a lease as missing only when it can know that, and that large leases are scheduled.

import { expect, test, vi } from "vitest";
import { utf8 } from "#base";
import { Pacer } from "#fairness";
import { Lessor } from "#lease";
import { ErrLeaseNotFound, ErrNotLeader, ErrTimeout, messageBytes, rpcpb } from "#proto";
import { REQUEST_TIMEOUT_MS, type ReadWaiter } from "#replica";
import { ManualClock, MemoryBuckets } from "#testing";
import { LEASE_KEY_COST, LISTED_LEASE_KEYS_MAX } from "../limits.js";
import { LeaseService } from "./lease.js";

type Arguments = ConstructorParameters<typeof LeaseService>;

function member(isLeader: boolean) {
  const options = { ttlMin: 1, revokeRetryMs: 5000, checkpoints: false, storesCheckpoints: () => false };
  const leases = new Lessor(new MemoryBuckets(), options);
  if (isLeader) leases.promote(0, 1000);
  const reads: ReadWaiter[] = [];
  const replica = {
    applying: { sliceMs: 10 },
    isLeader,
    leadsForCertain: isLeader,
    read: (read: ReadWaiter) => reads.push(read),
  };
  const propose = vi.fn();
  const ask = vi.fn(() => new Promise(() => {}));
  const clock = new ManualClock();
  const service = new LeaseService(
    leases,
    {
      replica,
      propose,
      begin: (_revision: number, out: unknown) => out,
      authorizer: { authorizeAs: (call: unknown) => call, authorizeKeys: () => undefined },
    } as unknown as Arguments[1],
    {
      revokeLeases: { committed: new Set(), nowAfterPause: () => 0 },
      leader: { ask },
    } as unknown as Arguments[2],
    {} as Arguments[3],
    clock,
    {} as Arguments[5],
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
  "of 20 calls for the TTL of a large lease (keys: %s), %i pass the limit on listed keys at once",
  async (keys, count) => {
    const { ask, service } = followerWithLargeLease();
    const request = messageBytes(rpcpb.LeaseTimeToLiveRequestSchema, { ID: 7n, keys });
    for (let i = 0; i < 20; i++) service.timeToLive({} as never, request);
    await new Promise(setImmediate);
    expect(ask).toHaveBeenCalledTimes(count);
  },
);

/** Queues listings that each take `ms`. Returns the errors of the calls that have ended so far. */
function queueListings(count: number, ms: number, outcome: unknown) {
  const { ask, clock, service } = followerWithLargeLease();
  ask.mockImplementation(async () => {
    await Promise.resolve();
    clock.standStill(ms);
    return outcome;
  });
  const errors: string[] = [];
  const call = { fail: (_code: number, message: string) => errors.push(message) };
  const request = messageBytes(rpcpb.LeaseTimeToLiveRequestSchema, { ID: 7n, keys: true });
  for (let i = 0; i < count; i++) service.timeToLive(call as never, request);
  const run = async (stepMs: number, steps: number) => {
    for (let i = 0; i < steps; i++) {
      clock.advance(stepMs);
      await new Promise(setImmediate);
    }
  };
  return { ask, clock, errors, run };
}

const LISTED = { ok: true, value: { id: 7n, ttl: 60, grantedTtl: 60, keys: [] } };

test("other requests get twice as much time between two listings as the first one took", async () => {
  const { ask, clock, run } = queueListings(20, 10, LISTED);
  Pacer.of(clock).onShortCall({ client: "light" }, clock.now());
  await run(0, 5);
  await run(19, 1);
  expect(ask).toHaveBeenCalledTimes(1);
  await run(1, 1);
  expect(ask).toHaveBeenCalledTimes(2);
});

test("listings may wait for longer than a request's timeout while those before them succeed", async () => {
  const { ask, errors, run } = queueListings(300, 30, LISTED);
  await run(30, 1000);
  expect(errors).toEqual([]);
  expect(ask).toHaveBeenCalledTimes(300);
});

test("listings that wait behind one that has timed out fail without a rest", async () => {
  const { ask, errors, run } = queueListings(100, REQUEST_TIMEOUT_MS, { ok: false, error: ErrTimeout });
  await run(40, 3);
  await run(0, 300);
  expect(errors).toEqual(Array(100).fill(ErrTimeout.message));
  expect(ask).toHaveBeenCalledTimes(1);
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
