// Tests that a member reports a lease as missing only when it can know that.

import { expect, test } from "vitest";
import { Lessor } from "#lease";
import { ErrLeaseNotFound, ErrNotLeader } from "#proto";
import type { ReadWaiter } from "#replica";
import { ManualClock, MemoryBuckets } from "#testing";
import { LeaseService } from "./lease.js";

type Arguments = ConstructorParameters<typeof LeaseService>;

function member(isLeader: boolean) {
  const options = { ttlMin: 1, revokeRetryMs: 5000, checkpoints: false, storesCheckpoints: () => false };
  const leases = new Lessor(new MemoryBuckets(), options);
  if (isLeader) leases.promote(0, 1000);
  const reads: ReadWaiter[] = [];
  const replica = { isLeader, leadsForCertain: isLeader, read: (read: ReadWaiter) => reads.push(read) };
  const service = new LeaseService(
    leases,
    { replica } as unknown as Arguments[1],
    { revokeLeases: { nowAfterPause: () => 0 } } as Arguments[2],
    {} as Arguments[3],
    new ManualClock(),
  );
  return { leases, reads, service };
}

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
