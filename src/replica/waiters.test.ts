// Compares the ring buffer of waiters with a Map, which keeps insertion order.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ErrStopped, type RpcError } from "#proto";
import { Waiter, Waiters } from "./waiters.js";

const TIMEOUT_MS = 100;

class Listener extends Waiter {
  failedWith: RpcError | undefined = undefined;

  onApplied(): void {}

  onFailed(error: RpcError): void {
    expect(this.failedWith).toBeUndefined();
    this.failedWith = error;
  }
}

const steps = fc.array(
  fc.oneof(
    // Counters of rejected requests are skipped.
    fc.record({ kind: fc.constant("add" as const), skip: fc.integer({ min: 0, max: 2000 }) }),
    fc.record({ kind: fc.constant("take" as const), which: fc.nat(3000) }),
    fc.record({ kind: fc.constant("expire" as const), elapsed: fc.nat(150) }),
    fc.record({ kind: fc.constant("stop" as const) }),
  ),
  { maxLength: 200 },
);

test("waiters behave as a map in arrival order", async () => {
  await fc.assert(
    fc.property(steps, (script) => {
      const waiters = new Waiters(TIMEOUT_MS);
      const model = new Map<number, Listener>();
      let counter = 2 ** 40;
      let now = 0;
      for (const step of script) {
        if (step.kind === "add") {
          counter += 1 + step.skip;
          const listener = new Listener();
          waiters.add(counter, listener, now);
          model.set(counter, listener);
        } else if (step.kind === "take") {
          const wanted = [...model.keys()][step.which % Math.max(1, model.size)] ?? counter - step.which;
          expect(waiters.remove(wanted)).toBe(model.get(wanted));
          model.delete(wanted);
          expect(waiters.remove(wanted)).toBeUndefined();
        } else if (step.kind === "expire") {
          now += step.elapsed;
          const due = [...model].filter(([, { deadline }]) => deadline <= now);
          for (const [late, listener] of due) {
            expect(waiters.removeExpired(now)).toBe(listener);
            model.delete(late);
          }
          expect(waiters.removeExpired(now)).toBeUndefined();
        } else {
          waiters.failAll(ErrStopped);
          for (const listener of model.values()) expect(listener.failedWith).toBe(ErrStopped);
          model.clear();
        }
        expect(waiters.size).toBe(model.size);
      }
    }),
  );
});

test("a waiter that is added while the others are being failed is kept", () => {
  const waiters = new Waiters(TIMEOUT_MS);
  const later = new Listener();
  class Again extends Listener {
    override onFailed(error: RpcError): void {
      super.onFailed(error);
      waiters.add(2, later, 0);
    }
  }
  waiters.add(1, new Again(), 0);
  waiters.failAll(ErrStopped);
  expect(later.failedWith).toBeUndefined();
  expect(waiters.remove(2)).toBe(later);
});

test("a counter that is a whole ring away finds no waiter, and a new one that far away replaces none", () => {
  const waiters = new Waiters(TIMEOUT_MS);
  const [first, second] = [new Listener(), new Listener()];
  waiters.add(2000, first, 0);
  expect([waiters.remove(2000 - 1024), waiters.remove(2000 + 1024)]).toEqual([undefined, undefined]);
  waiters.add(2000 + 1024, second, 0);
  expect(waiters.filter(() => true).map(({ counter }) => counter)).toEqual([2000, 3024]);
});

test("a full ring has each of its waiters once", () => {
  const waiters = new Waiters(TIMEOUT_MS);
  for (const counter of [0, 1023]) waiters.add(counter, new Listener(), 0);
  expect([waiters.remove(1024), waiters.filter(() => true).length]).toEqual([undefined, 2]);
  waiters.add(1025, new Listener(), 0);
  expect(waiters.filter(() => true).map(({ counter }) => counter)).toEqual([0, 1023, 1025]);
});

test("the payload of a waiter counts until it is removed", () => {
  const waiters = new Waiters(TIMEOUT_MS);
  for (const size of [10, 20])
    waiters.add(size, Object.assign(new Listener(), { data: new Uint8Array(size) }), 0);
  waiters.remove(10);
  expect(waiters.bytes).toBe(20);
});

test("a counter that was used before stops the member", () => {
  const waiters = new Waiters(TIMEOUT_MS);
  waiters.add(7, new Listener(), 0);
  expect(() => waiters.add(7, new Listener(), 0)).toThrow(
    expect.objectContaining({ message: "request counters ascend", fields: { counter: 7, next: 8 } }),
  );
});
