import { expect, test } from "vitest";
import { WINDOW_MAX } from "#fairness";
import type { Lease } from "#lease";
import { PutRequest, TxnRequest } from "#proto";
import { LEASE_KEY_COST } from "../limits.js";
import { costOfLeases, leasesOf } from "./lease-cost.js";

/** Each lease has as many keys as its ID says. */
const leases = { lookup: (id: bigint) => ({ keyCount: Number(id) }) as Lease };
const putOn = (lease: bigint) => Object.assign(new PutRequest(), { lease });

test("a transaction is charged once for each lease of its puts", () => {
  const nested = Object.assign(new TxnRequest(), { success: [putOn(100n), putOn(7n)] });
  const request = Object.assign(new TxnRequest(), { success: [putOn(7n)], failure: [nested] });
  expect(costOfLeases(leases, leasesOf(request))).toBe(107 * LEASE_KEY_COST);
});

test("a huge lease costs no more than the largest window", () => {
  expect(costOfLeases(leases, [10_000_000n])).toBe(WINDOW_MAX);
});
