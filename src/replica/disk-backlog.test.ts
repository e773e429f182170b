import { expect, test } from "vitest";
import { SILENT } from "#base";
import { DiskBacklog } from "./disk-backlog.js";

test.each([
  ["is small", 49, 10, 10, false],
  ["is being written", 50, 10, 0, true],
  ["is not being written", 50, 0, 0, false],
  ["waits for a hung WAL", 50, 2000, 10, false],
  ["waits for a hung database", 50, 10, 2000, false],
])("decides whether appends wait for a backlog that %s", (_, bytes, walMs, databaseMs, waits) => {
  const database = { bytes: 0, pendingMs: databaseMs, keepsUp: true };
  const backlog = new DiskBacklog({ bytes, pendingMs: walMs }, database, undefined as never, 100, SILENT);
  expect(backlog.isWorthWaitingFor).toBe(waits);
});
