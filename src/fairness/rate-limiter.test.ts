// Tests the syntax of rate limits, and how they slow a client down.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import { OWN_ACCOUNT } from "./account.js";
import { addressOf, parseLimit } from "./client-limit.js";
import { THROTTLE_BACKLOG, THROTTLE_BURST_MS } from "./limits.js";
import { RateLimiter } from "./rate-limiter.js";

test.each([
  ["user=backup;requests=100;bytes=2MB", { user: "backup", requestsPerSecond: 100, bytesPerSecond: 2e6 }],
  [" address = 10.0.0.7 ; bytes = 1.5 kib ;", { address: "10.0.0.7", bytesPerSecond: 1536 }],
  ["address=[2001:DB8:0::1];requests=0.5", { address: "2001:db8::1", requestsPerSecond: 0.5 }],
  ["address=::ffff:10.0.0.7;requests=1", { address: "10.0.0.7" }],
  ["address=::FFFF:a00:107;requests=1", { address: "10.0.1.7" }],
  ["address=0:0:0:0:0:ffff:10.0.0.7;requests=1", { address: "10.0.0.7" }],
  [`user="batch";requests='5'`, { user: "batch", requestsPerSecond: 5 }],
  ["user=“batch”;requests=1", { user: "batch" }],
  [`user='"batch"';requests=1`, { user: '"batch"' }],
  ["user=o'brien;requests=1", { user: "o'brien" }],
  ["user=*;requests=1", { user: "*", address: "" }],
  [
    `user=*; leases = "10";watchers=1e3;connections=5`,
    { caps: { leases: 10, watchers: 1000, connections: 5 } },
  ],
])("reads %j", (text, limit) => {
  expect(parseLimit(text)).toMatchObject(limit);
});

test("a limit matches a link-local client, whose address has a zone", () => {
  expect(addressOf("[fe80::1%eth0]:4000")).toBe(parseLimit("address=fe80::1;requests=1").address);
});

test.each([
  ["requests=1", "either a user or an address"],
  ["user=a;address=10.0.0.1;requests=1", "either a user or an address"],
  ["user=a", "give a rate"],
  ["user=a;requests=many", "must be a number"],
  ["user=a;requests=-1", "not negative"],
  ["user=a;bytes=2 megs", "such as 500KB"],
  ["user=a;rate=1", "expected user="],
  ["user=a;requests=1;user=b", "separate limits with commas"],
  ["address=10.0.0.1:2379;requests=1", "without a port"],
  ["address=10.0.0.300;requests=1", "not an IP address"],
  ["address=db.example.com;requests=1", "not an IP address"],
  ["user=a;leases=0", "leave it out for no limit"],
  ["user=a;watchers=1.5", "whole number"],
  ["user=a;connections=", "whole number"],
])("rejects %j", (text, reason) => {
  expect(() => parseLimit(text)).toThrow(reason);
});

test.each(seeds(0, 10))("a flood is served in order, at the lower of the two rates (seed %i)", (seed) => {
  const random = new SeededRandom(seed);
  const limit = { requestsPerSecond: 20 + random.below(2000), bytesPerSecond: 1e4 + random.below(1e6) };
  const bytes = 1 + random.below(1000);
  const limiter = new RateLimiter(limit);
  const started: number[] = [];
  let sent = 0;
  for (let nowMs = 0; nowMs < 10_000; nowMs += 1 + random.below(5)) {
    limiter.release(nowMs);
    while (limiter.backlog.length < 50) {
      const id = sent++;
      const start = (): void => void started.push(id);
      if (limiter.tryStart(bytes, nowMs)) start();
      else
        limiter.backlog.offer({
          account: OWN_ACCOUNT,
          cost: 1,
          bytes,
          call: { cancelled: false },
          start,
          drop() {},
        });
    }
  }
  const perSecond = Math.min(limit.requestsPerSecond, limit.bytesPerSecond / bytes);
  expect(started.every((id, i) => id === i)).toBe(true);
  expect(started.length).toBeGreaterThan(9.9 * perSecond);
  expect(started.length).toBeLessThanOrEqual((10 + THROTTLE_BURST_MS / 1000) * perSecond + 1);
});

test("a large response delays the next call", () => {
  const limiter = new RateLimiter({ requestsPerSecond: 0, bytesPerSecond: 1000 });
  limiter.chargeBytes(5000, 0);
  expect([limiter.tryStart(1, 4000), limiter.tryStart(1, 5000)]).toEqual([false, true]);
});

test("only a full queue rejects calls, and abandoned calls free their space", () => {
  const limiter = new RateLimiter({ requestsPerSecond: 1, bytesPerSecond: 0 });
  const dropped: number[] = [];
  const calls = Array.from({ length: THROTTLE_BACKLOG.length + 2 }, (_, id) => ({
    account: OWN_ACCOUNT,
    cost: 1,
    bytes: 1,
    call: { cancelled: false },
    start() {},
    drop: () => void dropped.push(id),
  }));
  const queued = calls.slice(0, -1).filter((call) => limiter.backlog.offer(call));
  expect(queued).toHaveLength(THROTTLE_BACKLOG.length);
  calls[0].call.cancelled = true;
  expect(limiter.backlog.offer(calls.at(-1)!)).toBe(true);
  expect(dropped).toEqual([THROTTLE_BACKLOG.length, 0]);
});
