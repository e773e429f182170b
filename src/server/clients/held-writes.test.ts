// Tests the order and the memory of held writes, under random measurements and cancellations.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import type { Account } from "#fairness";
import { seeds } from "#testing";
import { HELD_SWEEP_COST } from "../limits.js";
import { HeldWrites } from "./held-writes.js";

class Write {
  readonly call = { cancelled: false };
  readonly bytes = 100_000;

  constructor(
    readonly account: Account,
    public isCatchingUp: boolean,
    readonly release: () => void,
  ) {}

  keepBody() {}
}

test.each(seeds(1, 20))("each write is released once, in the order of its connection (seed %i)", (seed) => {
  const random = new SeededRandom(seed);
  const held = new HeldWrites();
  const pick = <T>(items: T[]) => items[random.below(items.length)];
  const accounts = [{ client: "a" }, { client: "a" }, { client: "b" }];
  const waiting = new Set<Write>();
  const add = (account: Account) => {
    const write = new Write(account, !held.has(account) || random.below(3) === 0, () => {
      const first = [...waiting].find((one) => one.account === account);
      expect(write.call.cancelled || (write === first && !write.isCatchingUp)).toBe(true);
      expect(waiting.delete(write)).toBe(true);
    });
    waiting.add(write);
    held.add(write);
  };
  const measure = (write: Write) => {
    if (write.call.cancelled) return;
    write.isCatchingUp = false;
    held.release(write.account);
  };
  for (let step = 0; step < 500; step++) {
    if (waiting.size === 0 || random.below(2) === 0) add(pick(accounts));
    else if (random.below(4) === 0) pick([...waiting]).call.cancelled = true;
    else measure(pick([...waiting]));
  }
  for (const write of waiting) measure(write);
  held.dropCancelled();
  expect(waiting.size).toBe(0);
  expect(accounts.filter((account) => held.has(account))).toEqual([]);
});

test("cancelled writes are bounded between two ticks", () => {
  const held = new HeldWrites();
  const account = { client: "a" };
  held.add(new Write(account, true, () => expect.unreachable()));
  let dropped = 0;
  for (let added = 1; added <= 100; added++) {
    const write = new Write(account, false, () => dropped++);
    held.add(write);
    expect((added - 1 - dropped) * write.bytes).toBeLessThan(HELD_SWEEP_COST);
    write.call.cancelled = true;
  }
});
