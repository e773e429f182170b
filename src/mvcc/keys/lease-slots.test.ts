// Tests that the slot of a lease lives exactly as long as its keys.

import { expect, test } from "vitest";
import { NO_LEASE } from "#proto";
import { LeaseSlots } from "./lease-slots.js";
import { Pieces } from "./pieces.js";

test("keys share the slot of their lease, which is reused once the last of them is gone", () => {
  const slots = new LeaseSlots();
  expect([slots.acquire(NO_LEASE), slots.id(0), slots.isEmpty]).toEqual([0, NO_LEASE, true]);
  slots.release(0);
  expect([7n, 7n, -8n].map((lease) => slots.acquire(lease))).toEqual([1, 1, 2]);
  slots.release(1);
  expect(slots.acquire(9n)).toBe(3);
  slots.release(1);
  expect([10n, 7n].map((lease) => slots.acquire(lease))).toEqual([1, 4]);
  expect([1, 2, 3, 4].map((slot) => slots.id(slot))).toEqual([10n, -8n, 9n, 7n]);
  for (const slot of [1, 2, 3, 4]) {
    expect(slots.isEmpty).toBe(false);
    slots.release(slot);
  }
  expect(slots.isEmpty).toBe(true);
});

test("loaded slots keep their leases, their numbers of keys and their gaps", () => {
  const slots = new LeaseSlots();
  for (const lease of [7n, 8n, -9n, -9n]) slots.acquire(lease);
  slots.release(2);
  const loaded = new LeaseSlots();
  loaded.load(new Pieces(Array.from(slots.save(), ({ buffer }) => buffer as ArrayBuffer)));
  loaded.release(3);
  expect([-9n, 7n, 10n, 8n].map((lease) => loaded.acquire(lease))).toEqual([3, 1, 2, 4]);
  expect([1, 2, 3, 4].map((slot) => loaded.id(slot))).toEqual([7n, 10n, -9n, 8n]);
});
