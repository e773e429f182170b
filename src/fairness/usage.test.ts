// Tests the usage table and its key prefixes.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { prefixLength } from "./key-prefix.js";
import { USAGE_CLIENTS_MAX, USAGE_PERIOD_MS, USAGE_ROWS_MAX, USAGE_ROWS_PER_CLIENT_MAX } from "./limits.js";
import { UsageTable } from "./usage.js";

test.each([
  ["/registry/pods/default/web-1", "/registry/pods/"],
  ["/registry/health", "/registry/"],
  ["service/batman/leader", "service/batman/"],
  ["jobs/17", "jobs/"],
  ["counter17", "counter"],
  ["/config", "/config"],
  ["a1b2c3", ""],
  ["/", "/"],
  ["", ""],
  ["ab\x1b[2J/x/", ""],
  [`${"x".repeat(100)}/y`, "x".repeat(64)],
])("the prefix of %j is %j", (key, prefix) => {
  expect(key.slice(0, prefixLength(utf8(`.${key}/`), 1, 1 + key.length))).toBe(prefix);
});

test("rates are per second, and idle clients are forgotten unless they hold something", () => {
  const table = new UsageTable(0);
  const [gone, connected, leasing] = ["gone", "connected", "leasing"].map((user) =>
    table.client(user, "10.0.0.1"),
  );
  connected.connections = 1;
  leasing.leases = 1;
  const row = table.row(gone, "Put", "jobs/");
  for (let nowMs = 100; nowMs <= 5000; nowMs += 100) {
    row.current.requests += 5;
    row.current.cpuMs += 10;
    table.tick(nowMs);
  }
  expect(table.ratesOf([row], 5000)).toMatchObject({
    requests: expect.closeTo(50),
    cpuMs: expect.closeTo(100),
  });
  expect(table.busiest).toEqual({ share: 1, cpuMs: expect.closeTo(100) });
  for (const periods of [1, 2]) table.tick(5000 + periods * USAGE_PERIOD_MS);
  expect([...table.clients.values()]).toEqual([connected, leasing]);
  expect(row.isRetired).toBe(true);
});

test("a client with random prefixes keeps its whole load in a bounded number of rows", () => {
  const table = new UsageTable(0);
  const client = table.client("", "10.0.0.1");
  for (let i = 0; i < 1000; i++) table.row(client, "Put", `${i}/`).current.requests++;
  expect(client.rows.size).toBe(USAGE_ROWS_PER_CLIENT_MAX + 1);
  expect(table.ratesOf(client.rows.values(), 1000).requests).toBe(1000);
});

test("the table is bounded however many clients there are, loses no request, and empties again", () => {
  const table = new UsageTable(0);
  const count = 2 * USAGE_CLIENTS_MAX;
  for (let i = 0; i < count; i++)
    for (const method of ["Put", "Range", "Txn", "Watch"])
      table.row(table.client(`u${i}`, "::1"), method, "").current.requests++;
  const rows = [...table.clients.values()].flatMap((client) => [...client.rows.values()]);
  expect(table.clients.size).toBe(USAGE_CLIENTS_MAX + 1);
  expect(rows.length).toBeLessThanOrEqual(USAGE_ROWS_MAX + table.clients.size);
  expect(table.ratesOf(rows, 1000).requests).toBe(4 * count);
  for (const periods of [1, 2]) table.tick(periods * USAGE_PERIOD_MS);
  expect(table.clients.size).toBe(0);
  expect(table.row(table.client("late", "::1"), "Put", "").method).toBe("Put");
});
