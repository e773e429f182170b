// Tests how the renewals of many streams share batches, with a leader that responds when the test says so.

import { expect, test } from "vitest";
import { EMPTY_BYTES } from "#base";
import { Consumer, UsageTable } from "#fairness";
import { type BatchTtls, RENEWAL_BATCH_MAX } from "#peer";
import { ErrCanceled, ErrNoLeader, ErrNotLeader, ErrTimeout, NO_MEMBER, type Outcome } from "#proto";
import { Metadata } from "#rpc";
import { ManualClock } from "#testing";
import { type MeteredMethod, Session } from "../clients/session.js";
import { Leader } from "../leader.js";
import { FORWARDS_MAX, RENEWAL_BATCHES_MAX } from "../limits.js";
import type { Questions } from "../peers.js";
import { ClientMetadata } from "./client-metadata.js";
import { RenewalBatcher } from "./renewal-batcher.js";

const TIMEOUT_MS = 7000;
const unused = undefined as never;
const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function callOf(client = "client", requiresLeader = false) {
  const table = new UsageTable(0);
  const session = new Session(
    client,
    "",
    new Consumer(client, {}),
    table.client(client, ""),
    table,
    new ManualClock(),
  );
  const meter = session.meterOf({ name: "LeaseKeepAlive" } as MeteredMethod, EMPTY_BYTES, 0, 0);
  const call = { meter, cancelled: false, fail: unused, metadata: new Metadata([]) };
  call.metadata.derived = new ClientMetadata({ get: () => String(requiresLeader) });
  return call;
}

class Follower {
  readonly clock = new ManualClock();
  readonly replica = { isStopped: false, isLeader: false, isCutOff: false, leader: 2n, hasLeader: true };
  readonly batches: { to: string; ids: readonly bigint[]; respond(outcome: Outcome<BatchTtls>): void }[] = [];
  singles = 0;
  private readonly questions: Pick<Questions, "renewLease" | "renewLeases"> = {
    renewLease: () => new Promise(() => this.singles++),
    renewLeases: ([to], ids) => new Promise((respond) => this.batches.push({ to, ids, respond })),
  };
  private readonly members = {
    member: (id: bigint) =>
      id === NO_MEMBER ? undefined : { id, name: "", peerUrls: [`m${id}`], clientUrls: [], isLearner: false },
  };
  private readonly leader = new Leader(
    this.replica,
    this.members,
    this.questions as Questions,
    this.clock,
    TIMEOUT_MS,
  );
  readonly batcher = new RenewalBatcher(unused, this.leader, this.clock);

  renew(ids: readonly bigint[], call = callOf()): Promise<Outcome<BatchTtls>> {
    return this.batcher.renew(call, (countMax) => ids.slice(0, countMax));
  }

  /** Each lease gets its ID as its TTL. */
  respond(index: number): void {
    const { ids, respond } = this.batches[index];
    respond({ ok: true, value: ids.map(Number) });
  }

  async occupyAllBatches(): Promise<void> {
    for (let i = 0; i < RENEWAL_BATCHES_MAX; i++) {
      void this.renew([1n]);
      await nextIteration();
    }
  }

  async pass(ms: number): Promise<void> {
    await nextIteration();
    this.clock.advance(ms);
    for (let i = 0; i < 2; i++) await nextIteration();
  }

  elect(id: bigint): void {
    Object.assign(this.replica, { leader: id, hasLeader: id !== NO_MEMBER });
    this.leader.onLeadership();
  }
}

test("a lone renewal leaves in the same iteration of the event loop, without a timer", async () => {
  const follower = new Follower();
  void follower.renew([7n]);
  await nextIteration();
  expect([follower.batches.length, follower.clock.pending]).toEqual([1, 0]);
});

test("a thousand streams share one batch, and each gets the TTLs of its own leases", async () => {
  const follower = new Follower();
  const ttls = Array.from({ length: 1000 }, (_, i) => [2 * i, 2 * i + 1]);
  const outcomes = Promise.all(ttls.map((own) => follower.renew(own.map(BigInt))));
  await nextIteration();
  follower.respond(0);
  expect(await outcomes).toEqual(ttls.map((value) => ({ ok: true, value })));
  expect(follower.batches).toHaveLength(1);
});

test("a flood keeps to the bounds on batches, and another client is in the next one", async () => {
  const follower = new Follower();
  const [flood, ids] = [callOf("flood"), new Array<bigint>(3000).fill(1n)];
  for (let i = 0; i < 200; i++) void follower.renew(ids, flood);
  await nextIteration();
  void follower.renew([7n], callOf("light"));
  await nextIteration();
  const sizes = follower.batches.map((batch) => batch.ids.length);
  expect(sizes).toEqual(new Array(RENEWAL_BATCHES_MAX).fill(RENEWAL_BATCH_MAX));
  follower.respond(0);
  await follower.pass(0);
  expect(follower.batches.at(-1)!.ids).toContain(7n);
});

test("the batches of a silent leader go to its successor as one, and its late response is ignored", async () => {
  const follower = new Follower();
  await follower.occupyAllBatches();
  const outcome = follower.renew([7n]);
  follower.elect(3n);
  await follower.pass(50);
  const retries = follower.batches.slice(RENEWAL_BATCHES_MAX);
  expect(retries.map(({ to, ids }) => [to, ids.length])).toEqual([["m3", RENEWAL_BATCHES_MAX + 1]]);
  follower.batches[0].respond({ ok: false, error: ErrCanceled });
  follower.respond(RENEWAL_BATCHES_MAX);
  expect(await outcome).toEqual({ ok: true, value: [7] });
});

test("each stream of a batch that is retried has its own deadline", async () => {
  const follower = new Follower();
  const early = follower.renew([1n]);
  await follower.pass(TIMEOUT_MS - 100);
  follower.batches[0].respond({ ok: false, error: ErrNotLeader });
  await follower.pass(0);
  const late = follower.renew([2n]);
  follower.clock.advance(50);
  await follower.pass(0);
  for (const { respond } of follower.batches) respond({ ok: false, error: ErrNotLeader });
  await follower.pass(50);
  expect(await early).toEqual({ ok: false, error: ErrTimeout });
  follower.respond(follower.batches.length - 1);
  expect(await late).toEqual({ ok: true, value: [2] });
});

test("a partition fails only the streams that require a leader, and ended streams are not retried", async () => {
  const follower = new Follower();
  const cancelled = callOf();
  const [strict, patient] = [follower.renew([1n], callOf("client", true)), follower.renew([2n])];
  const ended = [follower.renew([3n], cancelled), follower.renew([])];
  await nextIteration();
  cancelled.cancelled = true;
  follower.replica.isCutOff = true;
  follower.elect(NO_MEMBER);
  await follower.pass(250);
  expect(await strict).toEqual({ ok: false, error: ErrNoLeader });
  expect(await Promise.all(ended)).toEqual(ended.map(() => ({ ok: false, error: ErrCanceled })));
  follower.elect(3n);
  await follower.pass(0);
  expect(follower.batches[1]).toMatchObject({ to: "m3", ids: [2n] });
  follower.respond(1);
  expect(await patient).toEqual({ ok: true, value: [2] });
});

test.each([
  ["leaves them out", [undefined], FORWARDS_MAX.unsettledRenewal],
  ["takes no batches", [], FORWARDS_MAX.renewal],
])("single renewals to a leader that %s wait in a gate, and delay no batch", async (_title, value, limit) => {
  const follower = new Follower();
  const call = callOf();
  const first = follower.renew([1n], call);
  await nextIteration();
  follower.batches[0].respond({ ok: true, value });
  await first;
  for (let i = 0; i < 1000; i++) void follower.batcher.renewSingle(call, 1n, () => false);
  void follower.renew([2n], call);
  await nextIteration();
  expect(follower.singles).toBeGreaterThanOrEqual(limit);
  expect(follower.singles).toBeLessThanOrEqual(2 * limit);
  expect(follower.batches).toHaveLength(2);
});
