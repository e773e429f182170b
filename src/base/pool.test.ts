// Tests that a pool keeps the objects that are needed and frees the others.

import { expect, test } from "vitest";
import { Pool } from "./pool.js";

function acquireMany(pool: Pool<Buffer>, count: number): Buffer[] {
  return Array.from({ length: count }, () => pool.acquire());
}

function giveBack(pool: Pool<Buffer>, buffers: readonly Buffer[]): void {
  for (const buf of buffers) pool.giveBack(buf);
}

test("the most recently released buffer is reused first", () => {
  const pool = new Pool(() => Buffer.alloc(64), 4);
  const [first, second] = acquireMany(pool, 2);
  giveBack(pool, [first, second]);
  expect(pool.acquire()).toBe(second);
  expect(pool.acquire()).toBe(first);
  expect(pool.acquire()).toHaveLength(64);
});

test("the pool keeps no more buffers than its limit", () => {
  const pool = new Pool(() => Buffer.alloc(64), 4);
  giveBack(pool, acquireMany(pool, 9));
  expect(pool).toHaveLength(4);
});

test("buffers that were not used between two trims are freed", () => {
  const pool = new Pool(() => Buffer.alloc(64), 100);
  giveBack(pool, acquireMany(pool, 50));
  pool.trim();
  expect(pool).toHaveLength(50); // they were in use before this trim
  giveBack(pool, acquireMany(pool, 20));
  giveBack(pool, acquireMany(pool, 10));
  pool.trim();
  expect(pool).toHaveLength(20);
  pool.trim();
  expect(pool).toHaveLength(0);
  giveBack(pool, acquireMany(pool, 3));
  pool.clear();
  expect(pool).toHaveLength(0);
  pool.trim();
  expect(acquireMany(pool, 2)).toHaveLength(2);
});
