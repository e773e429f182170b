// Tests that each metric of the backups reports its own figure, in seconds where it is a time.

import { expect, test } from "vitest";
import type { Metrics } from "#server";
import { registerBackups } from "./backup-metrics.js";
import type { Backups } from "./backups.js";

function valuesOf(backups: object | undefined): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  const add: Metrics["add"] = ({ gauges = [], counters = [] }) => {
    for (const [name, , read] of [...gauges, ...counters]) values[name.replace("etcd_backup_", "")] = read();
  };
  registerBackups({ add } as Metrics, backups as Backups | undefined);
  return values;
}

test("a member reports the figures of its backups and of its archive", () => {
  const figures = { newestAt: 1000, newestBytes: 4, intervalMs: 5000, unmanaged: 6, failures: 7 };
  const archiver = { lagMs: 8000, completeMs: 9000, counts: { failures: 10, gaps: 11 } };
  expect(valuesOf({ figures, restorable: { fromMs: 2000, toMs: 3000 }, archiver })).toEqual({
    last_success_timestamp_seconds: 1,
    oldest_timestamp_seconds: 2,
    restorable_timestamp_seconds: 3,
    last_size_bytes: 4,
    interval_seconds: 5,
    unmanaged: 6,
    failures_total: 7,
    archive_lag_seconds: 8,
    archive_complete_timestamp_seconds: 9,
    archive_failures_total: 10,
    archive_gaps_total: 11,
  });
});

test("a member without backups reports 0 for all of them", () => {
  expect(Object.values(valuesOf(undefined))).toEqual(Array(11).fill(0));
});

test("a member that cannot list its location, and has no archive, reports 0 for their times", () => {
  expect(Object.values(valuesOf({ figures: {}, restorable: undefined }))).toEqual(Array(11).fill(0));
});

test("every metric has a help text, which is a sentence", () => {
  const texts: string[] = [];
  const add: Metrics["add"] = ({ gauges = [], counters = [] }) => {
    texts.push(...[...gauges, ...counters].map(([, help]) => help));
  };
  registerBackups({ add } as Metrics, undefined);
  expect(texts).toEqual(Array(11).fill(expect.stringMatching(/^[A-Z].+\.$/)));
});
