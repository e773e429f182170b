// Tests how many requests the renewals of many clients take, and that each gets the TTL of its own lease.

import { expect, test } from "vitest";
import { RENEWAL_REQUESTS_MAX } from "./limits.js";
import { RenewalForwarder } from "./renewal-forwarder.js";

const IDS = Array.from({ length: 1000 }, (_, i) => i + 1);

test.each([
  ["renews all", (ids: number[]) => ids, 1],
  ["leaves one out", (ids: number[]) => ids.map((id) => (id === 500 ? undefined : id)), 2],
  ["takes no batches", () => [], 1001],
])("forwards a thousand renewals to a leader that %s", async (_title, ttlsOf, expected) => {
  let requests = 0;
  const respond = async <T>(value: T) => {
    requests++;
    return { ok: true, value } as const;
  };
  const forwarder = new RenewalForwarder(
    {
      renewLease: (id) => respond(Number(id)),
      renewLeases: (ids) => respond(ttlsOf(ids.map(Number))),
    },
    () => false,
  );
  const outcomes = await Promise.all(IDS.map((id) => forwarder.renew(BigInt(id))));
  expect(outcomes).toEqual(IDS.map((value) => ({ ok: true, value })));
  expect(requests).toBe(expected);
});

test("expired leases wait for their turn, and delay no live one", async () => {
  const LIVE = 0n;
  const kinds: string[] = [];
  const neverInTurn = (kind: string) => new Promise<never>(() => kinds.push(kind));
  const forwarder = new RenewalForwarder(
    {
      renewLease: () => new Promise(() => {}),
      renewLeases: async (ids) => ({ ok: true, value: ids.map((id) => (id === LIVE ? 9 : undefined)) }),
    },
    () => false,
  );
  for (const id of IDS) void forwarder.renew(BigInt(id), neverInTurn);
  await new Promise(setImmediate);
  expect(kinds).toEqual(Array(IDS.length).fill("unsettledRenewal"));
  expect(await forwarder.renew(LIVE, neverInTurn)).toEqual({ ok: true, value: 9 });
});

test("renewals wait for their turn if the leader takes no batches", async () => {
  let [sent, waiting] = [0, 0];
  const forwarder = new RenewalForwarder(
    {
      renewLease: () => new Promise(() => sent++),
      renewLeases: async () => ({ ok: true, value: [] }),
    },
    () => false,
  );
  // The second round knows from the start that there are no batches.
  for (let round = 0; round < 2; round++) {
    for (const id of IDS) void forwarder.renew(BigInt(id), () => new Promise(() => waiting++));
    await new Promise(setImmediate);
  }
  expect([sent, waiting]).toEqual([0, 2 * IDS.length]);
});

test.each([
  ["HTTP requests", false, RENEWAL_REQUESTS_MAX],
  ["frames", true, 30],
])("the batches in flight as %s", async (_title, takesFrames, expected) => {
  let sent = 0;
  const never = () => new Promise<never>(() => sent++);
  const forwarder = new RenewalForwarder({ renewLease: never, renewLeases: never }, () => takesFrames);
  for (let id = 1n; id <= 30n; id++) {
    void forwarder.renew(id);
    await new Promise(setImmediate);
  }
  expect(sent).toBe(expected);
});
