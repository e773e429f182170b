// Tests a shared memory budget beside floods that are drawn from a seed.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import type { Account } from "./account.js";
import { STOCK_RESERVE } from "./limits.js";
import { Holding, Stock } from "./stock.js";

const LIMIT = 32 * 1024 * 1024;
const OBJECT_BYTES = 20_000;

const holdingOf = (stock: Stock, client: string): Holding => new Holding(stock, { account: { client } });

/** Takes this many objects if each is admitted, and gives them back. */
function admitsBurst(holding: Holding, count: number): boolean {
  let taken = 0;
  for (; taken < count && holding.admits(OBJECT_BYTES); taken++) holding.add(OBJECT_BYTES);
  holding.add(-taken * OBJECT_BYTES);
  return taken === count;
}

test("floods stay within the limit and its reserve, and a light client or connection is never rejected", () => {
  for (const seed of seeds(0, 20)) {
    const random = new SeededRandom(seed);
    const stock = new Stock(LIMIT);
    const bytes = [100_000, 500_000, 1_500_000][random.below(3)];
    const floods = 1 + random.below(4);
    const heavy = Array.from({ length: 1 + random.below(50) }, () =>
      holdingOf(stock, `${random.below(floods)}`),
    );
    const [application, neighbor] = [holdingOf(stock, "application"), holdingOf(stock, "0")];
    const requests: Holding[] = [];
    const seen = { rejected: 0, lightRejected: 0, peak: 0 };
    for (let step = 0; step < 3000; step++) {
      const holding = heavy[random.below(heavy.length)];
      if (holding.admits(bytes)) {
        holding.add(bytes);
        requests.push(holding);
      } else seen.rejected++;
      if (random.below(3) === 0) requests.splice(random.below(requests.length), 1)[0]?.add(-bytes);
      seen.peak = Math.max(seen.peak, stock.bytes);
      if (!admitsBurst(application, 20) || (floods === 1 && !admitsBurst(neighbor, 1))) seen.lightRejected++;
    }
    expect(seen.rejected, `seed ${seed}`).toBeGreaterThan(0);
    expect(seen.lightRejected, `seed ${seed}`).toBe(0);
    expect(seen.peak, `seed ${seed}`).toBeLessThanOrEqual(LIMIT * (1 + STOCK_RESERVE) + bytes);
    for (const holding of requests) holding.add(-bytes);
    expect([stock.bytes, stock.clients]).toEqual([0, 0]);
  }
});

test("a crowd of clients cannot exceed the reserve", () => {
  const stock = new Stock(LIMIT);
  holdingOf(stock, "first").add(LIMIT);
  for (let i = 0; i < 1000; i++) {
    const holding = holdingOf(stock, `${i}`);
    while (holding.admits(100_000)) holding.add(100_000);
  }
  expect(stock.bytes).toBeLessThanOrEqual(LIMIT * (1 + STOCK_RESERVE) + 100_000);
});

test("a user who keeps opening connections leaves a part of the reserve to the others", () => {
  const stock = new Stock(LIMIT);
  for (let i = 0; i < 1000; i++) {
    const connection: { account: Account } = { account: { client: "address=10.0.0.7", isProvisional: true } };
    const holding = new Holding(stock, connection);
    if (holding.admits(400_000)) holding.add(400_000);
    connection.account = { client: "user=batch" };
    holding.add(0);
  }
  expect(stock.bytes).toBeGreaterThan(LIMIT);
  expect(admitsBurst(holdingOf(stock, "user=application"), 20)).toBe(true);
});

test("what a connection holds follows it when it logs in", () => {
  const stock = new Stock(LIMIT);
  const connection = { account: { client: "address=10.0.0.7" } };
  const holding = new Holding(stock, connection);
  holding.add(LIMIT);
  connection.account = { client: "user=batch" };
  holding.add(1);
  const admitted = ["address=10.0.0.7", "user=batch"].map((one) => holdingOf(stock, one).admits(LIMIT / 4));
  expect(admitted).toEqual([true, false]);
});
