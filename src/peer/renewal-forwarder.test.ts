// Tests how many requests the renewals of many clients take, and that each gets the TTL of its own lease.

import { expect, test } from "vitest";
import { RenewalForwarder } from "./renewal-forwarder.js";

const IDS = Array.from({ length: 1000 }, (_, i) => i + 1);

test.each([
  ["renews all", (ids: number[]) => ids, 17],
  ["leaves one out", (ids: number[]) => ids.map((id) => (id === 500 ? undefined : id)), 18],
  ["takes no batches", () => [], 1009],
])("forwards a thousand renewals to a leader that %s", async (_title, ttlsOf, expected) => {
  let requests = 0;
  const respond = async <T>(value: T) => {
    requests++;
    return { ok: true, value } as const;
  };
  const forwarder = new RenewalForwarder({
    renewLease: (id) => respond(Number(id)),
    renewLeases: (ids) => respond(ttlsOf(ids.map(Number))),
  });
  const outcomes = await Promise.all(IDS.map((id) => forwarder.renew(BigInt(id))));
  expect(outcomes).toEqual(IDS.map((value) => ({ ok: true, value })));
  expect(requests).toBe(expected);
});
