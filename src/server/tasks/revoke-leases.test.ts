// Tests lease checkpoints from the flag to the disk: the remaining TTL survives a restart, and a renewal
// invalidates it. Also tests renewals that wait for a revocation.

import { afterEach, describe, expect, test, vi } from "vitest";
import { ANONYMOUS } from "#auth";
import type { Clock, Timer } from "#base";
import { NODE_CLOCK } from "#base";
import { Lessor } from "#lease";
import { ErrNoLeader, ErrTimeout, messageBytes, Operation, rpcpb } from "#proto";
import type { Replica } from "#replica";
import { MemoryDisk } from "#storage";
import { ManualClock, MemoryBuckets, until } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import type { StreamCall } from "../api/call.js";
import { Renewals } from "../api/renewals.js";
import { Life } from "../testkit.js";
import { RevokeLeases } from "./revoke-leases.js";

const ID = 7n;
const TTL = 3600;
const CHECKPOINTS = { LeaseCheckpoint: true };

/** The real clock, and time can be skipped. */
class SkippingClock implements Clock {
  private skippedMs = 0;

  /** The member runs throughout, so it does not take the skipped time for a pause. */
  skip(ms: number, { server }: Life): void {
    for (let left = ms; left > 0; left -= 50) {
      this.skippedMs += 50;
      server.tasks.revokeLeases.nowAfterPause();
    }
  }

  now(): number {
    return NODE_CLOCK.now() + this.skippedMs;
  }

  wallTime(): number {
    return NODE_CLOCK.wallTime() + this.skippedMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return NODE_CLOCK.setTimer(delayMs, callback);
  }

  clearTimer(timer: Timer): void {
    NODE_CLOCK.clearTimer(timer);
  }

  setNext(callback: () => void): void {
    NODE_CLOCK.setNext(callback);
  }
}

async function grant(life: Life): Promise<void> {
  const request = messageBytes(rpcpb.LeaseGrantRequestSchema, { ID, TTL: BigInt(TTL) });
  expect(await life.propose(Operation.LeaseGrant, request)).toBeUndefined();
}

/** Seconds that the member says are left. */
function left(life: Life, clock: Clock): number {
  const { leases } = life.server.state;
  const lease = leases.lookup(ID);
  return lease === undefined ? -1 : leases.timeToLive(lease, clock.now());
}

function checkpointOf(life: Life): number {
  return life.server.state.leases.lookup(ID)?.remainingTtl ?? -1;
}

/** Renews over a stream of the service. */
function renew(life: Life): Promise<void> {
  return new Promise((resolve, reject) => {
    const call: StreamCall = {
      cancelled: false,
      send: () => {
        resolve();
        return true;
      },
      end: () => undefined,
      fail: (_code, text) => reject(new Error(text)),
    };
    const stream = life.server.services.lease.keepAlive(call)!;
    stream.onMessage?.(messageBytes(rpcpb.LeaseKeepAliveRequestSchema, { ID }));
  });
}

describe("checkpoints", () => {
  let life: Life | undefined;
  afterEach(() => life?.server.stop());

  async function begin(disk: MemoryDisk, clock: Clock, featureGates: Record<string, boolean>): Promise<Life> {
    life = await Life.begin(disk, { clock, config: { featureGates } });
    return life;
  }

  async function beginWithCheckpoint(disk: MemoryDisk, clock: SkippingClock): Promise<Life> {
    const first = await begin(disk, clock, CHECKPOINTS);
    await until(() => first.server.state.members.storesCheckpoints, "the cluster has a version");
    await grant(first);
    clock.skip(1_200_000, first);
    await until(() => checkpointOf(first) > 0, "a checkpoint comes back through the log");
    return first;
  }

  test("are stored once the cluster version supports them, so that a restart resumes from them", async () => {
    const disk = new MemoryDisk();
    const clock = new SkippingClock();
    const first = await beginWithCheckpoint(disk, clock);
    expect(left(first, clock)).toBeLessThanOrEqual(2400);
    await first.server.stop();

    const second = await begin(disk, clock, CHECKPOINTS);
    expect(checkpointOf(second)).toBeGreaterThan(2300);
    expect(left(second, clock)).toBeGreaterThan(2300);
    expect(left(second, clock)).toBeLessThanOrEqual(2401);
  });

  test("are cleared by a renewal before its response", async () => {
    const disk = new MemoryDisk();
    const clock = new SkippingClock();
    const first = await beginWithCheckpoint(disk, clock);
    await renew(first);
    expect(checkpointOf(first)).toBe(0);
    await first.server.stop();

    const second = await begin(disk, clock, CHECKPOINTS);
    expect(checkpointOf(second)).toBe(0);
    expect(left(second, clock)).toBeGreaterThanOrEqual(TTL - 1);
  });

  test("are not made without the feature gate, so a restart grants the full TTL again", async () => {
    const disk = new MemoryDisk();
    const clock = new SkippingClock();
    const first = await begin(disk, clock, {});
    await grant(first);
    clock.skip(1_200_000, first);
    // A checkpoint would be proposed here, and be stored before the key.
    first.server.onTick(clock.now());
    await first.put("k");
    expect(checkpointOf(first)).toBe(0);
    await first.server.stop();

    const second = await begin(disk, clock, {});
    expect(left(second, clock)).toBeGreaterThanOrEqual(TTL - 1);
  });
});

/** A leader whose proposals reach no other member, with a lease of 2 s. */
function leaderWithLease() {
  const clock = new ManualClock();
  const options = { ttlMin: 1, revokeRetryMs: 5000, checkpoints: false, storesCheckpoints: () => false };
  const leases = new Lessor(new MemoryBuckets(), options);
  const leads = { isLeader: true, hasAppliedInTerm: true, leadsForCertain: true };
  const replica = { ...leads, propose: vi.fn(), appliedIndex: 0, node: { commitIndex: 0 } };
  const auth = { ownIdentity: () => ANONYMOUS };
  const alarms = { corrupt: false };
  const task = new RevokeLeases(
    leases,
    alarms,
    auth,
    replica as unknown as Replica,
    new Set(),
    environmentOf(clock),
  );
  task.onApplied();
  leases.grant(ID, 2, clock.now());
  const run = (ms: number, stepMs = 100): void => {
    for (let left = ms; left > 0; left -= stepMs) {
      clock.advance(stepMs);
      task.onTick();
    }
  };
  return { alarms, clock, leases, replica, task, run };
}

test("a batch of renewals waits for the leader's confirmation, but not for a long entry", async () => {
  const { clock, leases, replica, task } = leaderWithLease();
  const read = vi.fn((waiter) => waiter.onReady(0));
  const unconfirmed = { ...replica, leadsForCertain: false, read } as unknown as Replica;
  expect(await new Renewals(leases, unconfirmed, task, clock).renewBatch([ID])).toEqual({
    ok: true,
    value: [2],
  });
  expect(read.mock.calls).toMatchObject([[{ wantsApplied: false }]]);
});

describe("a pause of the leader", () => {
  test("leaves a lease the remaining TTL that it had before", () => {
    const { replica, run } = leaderWithLease();
    run(1000);
    run(60_000, 60_000);
    run(800);
    expect(replica.propose).not.toHaveBeenCalled();
    run(700);
    expect(replica.propose).toHaveBeenCalledOnce();
  });

  test("does not fail a renewal that is read before the next tick", async () => {
    const { clock, leases, replica, task } = leaderWithLease();
    const renewals = new Renewals(leases, replica as unknown as Replica, task, clock);
    clock.advance(60_000);
    expect(renewals.renewAtOnce(ID)).toBeUndefined();
    expect(await renewals.renew(ID)).toEqual({ ok: true, value: 2 });
  });

  test("neither revives an expired lease nor extends a new one beyond its TTL", () => {
    const { clock, leases, task, run } = leaderWithLease();
    run(2000);
    clock.advance(60_000);
    leases.grant(8n, 5, clock.now());
    task.onTick();
    expect(leases.renew(ID, clock.now())).toBe("expired");
    expect(leases.timeToLive(leases.lookup(8n)!, clock.now())).toBe(5);
  });

  test("does not keep a lease alive forever if it recurs all the time", () => {
    const { replica, run } = leaderWithLease();
    run(7000, 300);
    expect(replica.propose).toHaveBeenCalledOnce();
  });
});

test("a renewal that waits for a revocation resumes when a new leader's database snapshot arrives together with the leader change", () => {
  const { clock, leases, replica, task, run } = leaderWithLease();
  run(3000);
  expect(leases.renew(ID, clock.now())).toBe("expired");
  let isOver = false;
  task.onceGone(
    ID,
    () => {
      isOver = true;
    },
    () => false,
  );

  // The snapshot is installed before the tasks hear of the leader. The lease lives on there.
  replica.isLeader = false;
  leases.restore();
  task.onApplied();
  task.onLeadership();
  expect(leases.exists(ID)).toBe(true);
  expect(isOver).toBe(true);
});

test("a renewal waits for a revocation that does not commit only while somebody waits for the response", async () => {
  const { clock, leases, replica, task, run } = leaderWithLease();
  const renewals = new Renewals(leases, replica as unknown as Replica, task, clock);
  run(3000);
  let isCancelled = false;
  const ended = vi.fn();
  const cancelled = renewals.renew(ID, () => isCancelled);
  const forwarded = renewals.renew(ID).finally(ended);
  void renewals.renew(ID, () => false).finally(ended);
  isCancelled = true;
  run(100);
  expect(await cancelled).toEqual({ ok: false, error: ErrTimeout });
  expect(ended).not.toHaveBeenCalled();
  run(7000);
  expect(await forwarded).toEqual({ ok: false, error: ErrTimeout });
  expect(ended).toHaveBeenCalledOnce();
});

test("a revocation that Raft rejects during a leadership transfer is retried within a second", () => {
  const { replica, run } = leaderWithLease();
  for (let ms = 0; ms < 5000 && replica.propose.mock.calls.length === 0; ms += 100) run(100);
  const [, , waiter] = replica.propose.mock.calls[0];
  waiter.onFailed(ErrNoLeader);
  run(1000);
  expect(replica.propose).toHaveBeenCalledTimes(2);
});

test("no revocation is proposed under a CORRUPT alarm, and the lease stays expired until it is disarmed", () => {
  const { alarms, clock, leases, replica, run } = leaderWithLease();
  alarms.corrupt = true;
  run(10_000);
  expect(replica.propose).not.toHaveBeenCalled();
  expect(leases.renew(ID, clock.now())).toBe("expired");
  alarms.corrupt = false;
  run(6000);
  expect(replica.propose).toHaveBeenCalled();
});
