// Tests a LeaseKeepAlive stream with a real lessor and a fake member. The test controls whether the member
// leads, whether it is certain of that, and when its reads complete.

import { fromBinary } from "@bufbuild/protobuf";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { WireWriter } from "#base";
import { Lessor } from "#lease";
import {
  EntryOutcome,
  ErrLeaderChanged,
  ErrLeaseNotFound,
  ErrNoLeader,
  ErrPermissionDenied,
  ErrUnreadRenewals,
  messageBytes,
  type Outcome,
  rpcpb,
} from "#proto";
import type { ReadWaiter, Waiter } from "#replica";
import { ManualClock } from "#testing";
import type { StreamCall } from "./call.js";
import { KeepAliveStream } from "./keep-alive.js";
import { Renewals } from "./renewals.js";

/** The leader answers its renewal when the test says so. */
const SLOW = 5;
/** The client may not renew it. */
const DENIED = 6;

class PlayedServer {
  readonly clock = new ManualClock();
  readonly lessor = new Lessor(
    { put: () => {}, delete: () => {}, scan: () => {} },
    { ttlMin: 2, revokeRetryMs: 7000, checkpoints: true, storesCheckpoints: () => true },
  );
  isLeader = true;
  isTransferring = false;
  leadsForCertain = true;
  readableNow = false;
  readonly reads: ReadWaiter[] = [];
  readonly proposed: Waiter[] = [];
  private readonly leaseWaiters: (() => void)[] = [];

  read(waiter: ReadWaiter): void {
    if (this.readableNow) waiter.onReady(0);
    else this.reads.push(waiter);
  }

  readonly committed = new Set<bigint>();

  nowAfterPause(): number {
    return this.clock.now();
  }

  onceGone(_id: bigint, callback: () => void): void {
    this.leaseWaiters.push(callback);
  }

  propose(_operation: unknown, _body: Uint8Array, waiter: Waiter): void {
    this.proposed.push(waiter);
  }

  /** Ends an expired lease, as its revocation does. */
  revoke(id: bigint): void {
    this.lessor.revoke(id);
    for (const callback of this.leaseWaiters.splice(0)) callback();
  }
}

describe("KeepAliveStream", () => {
  let server: PlayedServer;
  let stream: KeepAliveStream;
  let responses: string[];
  let forgotten: number;
  /** The store's, and those in the headers of the responses; 0 is the one of that moment. */
  let responder: { revision: number };
  let shown: number[];
  let answerSlowly: (outcome: Outcome<number>) => void;
  let renewBatch: Renewals["renewBatch"];

  beforeEach(() => {
    server = new PlayedServer();
    server.lessor.promote(server.clock.now(), 0);
    server.lessor.grant(1n, 10, server.clock.now());
    responses = [];
    forgotten = 0;
    shown = [];
    const begin = (revision = 0): WireWriter => {
      shown.push(revision);
      return new WireWriter();
    };
    const renewalRejection = (_call: unknown, id: bigint) =>
      id === BigInt(DENIED) ? ErrPermissionDenied : undefined;
    const played = { begin, revision: 3, authorizer: { renewalRejection } };
    responder = played;
    const call: StreamCall = {
      cancelled: false,
      send: (message) => {
        const { ID, TTL } = fromBinary(rpcpb.LeaseKeepAliveResponseSchema, message);
        responses.push(`${ID}: ${TTL === 0n ? "gone" : TTL}`);
        return true;
      },
      end: () => void responses.push("end"),
      fail: (_code, text) => void responses.push(text),
    };
    const renewals = new Renewals(server.lessor, server, server, server.clock);
    renewBatch = (ids) => renewals.renewBatch(ids);
    stream = new KeepAliveStream(
      call,
      renewals,
      async (id) => {
        if (id === BigInt(SLOW)) return await new Promise((resolve) => (answerSlowly = resolve));
        if (id === 1n) return { ok: true, value: 9 };
        return { ok: false, error: id === 2n ? ErrLeaseNotFound : ErrNoLeader };
      },
      (ids) => renewBatch(ids),
      played,
      () => forgotten++,
    );
  });

  function ask(...ids: number[]): void {
    for (const id of ids) {
      stream.onMessage(messageBytes(rpcpb.LeaseKeepAliveRequestSchema, { ID: BigInt(id) }));
    }
  }

  /** Lets what waits for the server go on. */
  const settled = (): Promise<void> => new Promise(setImmediate);

  test("renews at once while the member is certain to be the leader", async () => {
    ask(1);
    expect([responses, server.reads.length]).toEqual([["1: 10"], 0]);
  });

  test("has leadership confirmed first when it is not certain", async () => {
    server.leadsForCertain = false;
    ask(1);
    expect([responses, server.reads.length, server.reads[0].wantsApplied]).toEqual([[], 1, false]);
    server.leadsForCertain = true;
    server.reads[0].onReady(0);
    await settled();
    expect([responses, server.reads.length]).toEqual([["1: 10"], 1]);
  });

  test("does not acknowledge a renewal if another member has become the leader", async () => {
    server.leadsForCertain = false;
    ask(1);
    const before = server.lessor.lookup(1n)?.expiryMs;
    server.clock.advance(5000);
    server.reads[0].onFailed(ErrLeaderChanged);
    await settled();
    expect(responses).toEqual(["etcdserver: leader changed"]);
    expect(server.lessor.lookup(1n)?.expiryMs).toBe(before);
    // Room for responses that comes late finds the stream ended.
    stream.onDrain();
    expect([responses.length, forgotten > 0]).toEqual([1, true]);
  });

  test("does not renew on its own authority once it has begun a transfer", async () => {
    server.isTransferring = true;
    ask(1);
    const batch = renewBatch([1n]);
    await settled();
    expect(responses).toEqual([]);
    server.isLeader = false;
    for (const read of server.reads) read.onReady(0);
    await settled();
    expect(responses).toEqual(["1: 9"]);
    expect(await batch).toHaveProperty("error.name", "NotLeader");
  });

  test("gives up if the confirmation took so long that it is stale", async () => {
    server.leadsForCertain = false;
    ask(1);
    server.clock.advance(9500);
    server.reads[0].onReady(0);
    await settled();
    expect(responses).toEqual(["etcdserver: request timed out"]);
  });

  test("renews after a late confirmation, also in a batch, and promises that much less", async () => {
    server.leadsForCertain = false;
    ask(1);
    const batch = renewBatch([1n, 2n]);
    server.clock.advance(600);
    for (const read of server.reads) read.onReady(0);
    await settled();
    expect(responses).toEqual(["1: 9"]);
    expect(await batch).toEqual({ ok: true, value: [9, undefined] });
    expect(server.lessor.lookup(1n)?.expiryMs).toBe(server.clock.now() + 10_000);
  });

  test("forwards to the leader if another member leads, and a slow response delays no other", async () => {
    server.isLeader = false;
    server.leadsForCertain = false;
    ask(SLOW, 1, 2, 1);
    await settled();
    expect([responses, server.reads.length]).toEqual([["1: 9", "2: gone", "1: 9"], 0]);
    answerSlowly({ ok: true, value: 7 });
    await settled();
    expect(responses.splice(3)).toEqual(["5: 7"]);
    ask(3);
    await settled();
    expect(responses[3]).toBe("etcdserver: no leader");
  });

  test("forwards a thousand renewals in two batches", async () => {
    server.isLeader = false;
    server.leadsForCertain = false;
    let batches = 0;
    renewBatch = async (ids) => {
      batches++;
      return { ok: true, value: ids.map(() => 9) };
    };
    ask(...new Array<number>(8).fill(SLOW), ...new Array<number>(1000).fill(1));
    await settled();
    expect([responses.length, batches]).toEqual([1000, 2]);
  });

  test("forwards renewals one by one to a leader that takes no batches", async () => {
    server.isLeader = false;
    server.leadsForCertain = false;
    renewBatch = async () => ({ ok: true, value: [] });
    ask(...new Array<number>(100).fill(1));
    stream.onHalfClose();
    await settled();
    expect(responses).toEqual([...new Array<string>(100).fill("1: 9"), "end"]);
  });

  test("renews each of 15 000 leases once if their requests are repeated while they wait", async () => {
    const ids = Array.from({ length: 15_000 }, (_, i) => 100 + i);
    for (const id of ids) server.lessor.grant(BigInt(id), 10, server.clock.now());
    server.leadsForCertain = false;
    for (let round = 0; round < 5; round++) ask(...ids);
    const renewed = vi.spyOn(server.lessor, "renew");
    server.leadsForCertain = true;
    for (const read of server.reads) read.onReady(0);
    await settled();
    expect(responses.toSorted()).toEqual(ids.flatMap((id) => new Array(5).fill(`${id}: 10`)).sort());
    // The first few had begun before they were repeated.
    expect(renewed.mock.calls.length).toBeLessThan(ids.length + 20);
    expect(stream.backlogBytes).toBe(0);
  });

  test.each([
    ["different leases", (i: number) => 100 + i, 10_100],
    ["one lease", () => 1, 161_000],
  ])("ends when too many requests for %s wait", (_title, idOf, count) => {
    server.leadsForCertain = false;
    for (let i = 0; i < count && forgotten === 0; i++) ask(idOf(i));
    expect(responses).toEqual([ErrUnreadRenewals.message]);
  });

  test("renews a lease behind many that wait for their revocation", async () => {
    server.lessor.grant(2n, 30, server.clock.now());
    server.clock.advance(10_000);
    ask(...new Array<number>(20).fill(1), 2);
    await settled();
    expect(responses).toEqual(["2: 30"]);
  });

  test("responds to the renewals that precede a rejected one", async () => {
    server.isLeader = false;
    server.leadsForCertain = false;
    ask(SLOW, DENIED, 1);
    await settled();
    expect(responses).toEqual([]);
    answerSlowly({ ok: true, value: 7 });
    await settled();
    expect(responses).toEqual(["5: 7", "etcdserver: permission denied"]);
  });

  test("reports the revision from before it asked the leader, since the lease may be revoked at a later one", async () => {
    server.isLeader = false;
    server.leadsForCertain = false;
    ask(SLOW);
    await settled();
    responder.revision = 4;
    answerSlowly({ ok: true, value: 7 });
    await settled();
    expect([responses, shown]).toEqual([["5: 7"], [3]]);
  });

  test("waits for the entries of earlier leaders before it reports a lease as missing", async () => {
    ask(2);
    expect([responses, server.reads.length, server.reads[0].wantsApplied]).toEqual([[], 1, true]);
    server.lessor.grant(2n, 30, server.clock.now());
    server.reads[0].onReady(0);
    await settled();
    expect(responses).toEqual(["2: 30"]);
  });

  test("waits for a new leader to know its leases", async () => {
    server.lessor.demote();
    ask(1);
    expect(responses).toEqual([]);
    server.lessor.promote(server.clock.now(), 0);
    server.reads[0].onReady(0);
    await settled();
    expect(responses).toEqual(["1: 10"]);
  });

  test("clears a checkpoint before it renews", async () => {
    server.lessor.checkpoint(1n, 5, server.clock.now());
    ask(1);
    expect([responses, server.proposed.length]).toEqual([[], 1]);
    server.lessor.checkpoint(1n, 0, server.clock.now());
    server.proposed[0].onApplied(new EntryOutcome(new WireWriter(16)));
    await settled();
    expect(responses).toEqual(["1: 10"]);
  });

  test("renews other leases while an expired one waits for its revocation", async () => {
    server.readableNow = true;
    server.lessor.grant(2n, 30, server.clock.now());
    server.clock.advance(10_000);
    ask(1, 2);
    expect(responses).toEqual(["2: 30"]);
    server.revoke(1n);
    await settled();
    expect(responses).toEqual(["2: 30", "1: gone"]);
  });

  test("responds to thousands of waiting requests", async () => {
    server.readableNow = true;
    server.clock.advance(10_000);
    ask(...new Array<number>(9_000).fill(1));
    expect(responses).toEqual([]);
    for (let i = 0; i < 3; i++) {
      server.revoke(1n);
      await settled();
    }
    expect([responses.length, responses[0], responses[8999]]).toEqual([9000, "1: gone", "1: gone"]);
  });

  test("ends after the last response once the client has half-closed the stream", async () => {
    server.leadsForCertain = false;
    ask(1);
    stream.onHalfClose();
    expect(responses).toEqual([]);
    server.leadsForCertain = true;
    server.reads[0].onReady(0);
    await settled();
    expect([responses, forgotten]).toEqual([["1: 10", "end"], 1]);
  });

  test("sends nothing after the client has gone", async () => {
    server.leadsForCertain = false;
    ask(1);
    stream.onCancel();
    server.reads[0].onFailed(ErrLeaderChanged);
    await settled();
    expect(responses).toEqual([]);
  });
});
