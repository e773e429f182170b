// The soak's judges accept sawtooths and writes with unknown outcomes, and reject leaks and lost writes.

import { join } from "node:path";
import { describe, expect, test } from "vitest";

const load = (name: string) => import(join(import.meta.dirname, `${name}.mjs`));
const { judge, TOLERANCES } = await load("judge");
const { History, Register } = await load("ledger");

type Curves = Record<string, (seconds: number) => number | undefined>;

const MB = 1e6;
const END = { end: { done: { writes: 1 }, errors: {} } };
const tooth = (seconds: number, period: number): number => (seconds % period) / period;
const noisyHeap = (s: number): number => 18 * MB + 2 * MB * tooth(s, 13) + (s % 77 === 0 ? 50 * MB : 0);

function samplesOf(minutes: number, curves: Curves = {}): object[] {
  return Array.from({ length: (minutes * 60) / 7 }, (_, i) => {
    const seconds = 7 * (i + 1);
    const m1 = Object.fromEntries([
      ...Object.keys(TOLERANCES).map((name) => [name, 100]),
      ...["compactRevision", "auditLines", "backupTime", "archiveTime", "done"].map((name) => [
        name,
        seconds,
      ]),
      ...Object.entries(curves).map(([name, curve]) => [name, curve(seconds)]),
    ]);
    return { sample: { seconds, members: { m1 }, done: { writes: m1.done }, failed: { writes: m1.failed } } };
  });
}

function failuresOf(lines: object[]): string[] {
  const findings: { ok: boolean; text: string }[] = judge(lines);
  return findings.filter(({ ok }) => !ok).map(({ text }) => text);
}

describe("the judge", () => {
  test.each([10, 20, 45, 90])("accepts warm-up, sawtooths and spikes in %i minutes", (minutes) => {
    const curves: Curves = {
      heap: (s) => noisyHeap(s) + Math.min(s, 250) * 20_000,
      wal: (s) => (tooth(s, 530) < 0.3 ? 128 : 192) * MB,
      audit: (s) => (1 + tooth(s, 230)) * 2 ** 20,
    };
    expect(failuresOf([...samplesOf(minutes, curves), END])).toEqual([]);
  });

  test.each<[string, number, Curves]>([
    ["m1 heap", 10, { heap: (s) => noisyHeap(s) + s * 120 * 100 }],
    ["m1 heap", 90, { heap: (s) => noisyHeap(s) + s * 120 * 8 }],
    ["m1 descriptors", 90, { descriptors: (s) => 60 + Math.floor(s / 80) }],
    ["m1 series", 90, { series: (s) => 600 + Math.floor(s / 40) }],
    ["m1 wal", 90, { wal: (s) => Math.ceil(s / 530) * 64 * MB }],
    ["m1 audit", 90, { audit: (s) => s * 4000 }],
    ["m1 backups", 90, { backups: (s) => s * 100_000 }],
    ["m1 data", 90, { data: () => undefined }],
    ["heap was not measured", 1, { heap: () => undefined }],
    ["backupTime did not advance", 90, { backupTime: (s) => Math.min(s, 3000) }],
    ["writes: only 0", 90, { done: (s) => Math.min(s, 3000) }],
    ["writes: only", 90, { failed: (s) => 2 * s }],
  ])("reports '%s' in %i minutes", (text, minutes, curves) => {
    expect(failuresOf([...samplesOf(minutes, curves), END])).toEqual([expect.stringContaining(text)]);
  });

  test.each<[string, object[]]>([
    ["incomplete", samplesOf(10)],
    ["no samples", [END]],
    ["too few samples", [...samplesOf(10).slice(-3), END]],
    ["two holders", [...samplesOf(10), { problem: "two holders" }, END]],
    ["locks: 0", [...samplesOf(1), { end: { done: { locks: 0 } } }]],
  ])("reports '%s'", (text, lines) => {
    expect(failuresOf(lines)).toEqual([expect.stringContaining(text)]);
  });
});

describe("the ledger", () => {
  test("lets only a later write with an unknown outcome replace an acknowledged one", () => {
    const register = new Register("key");
    register.uncertain.add("unknown").add("new");
    register.acknowledge("old", 5);
    register.acknowledge("new", 7);
    expect(register.allows({ value: "new", revision: 7 })).toBe(true);
    expect(register.allows({ value: "unknown", revision: 8 })).toBe(true);
    expect(register.allows({ value: "unknown", revision: 6 })).toBe(false);
    expect(register.allows({ value: "old", revision: 5 })).toBe(false);
    expect(register.allows({ value: "new", revision: 8 })).toBe(false);
    expect(() => register.check(undefined)).toThrow("key has undefined");
  });

  test("accepts a missing key only after a delete, and then rejects its return", () => {
    const register = new Register("key");
    register.acknowledge("old", 5);
    register.mayBeDeleted = true;
    expect(register.allows(undefined)).toBe(true);
    register.acknowledge("new", 7);
    expect(register.allows(undefined)).toBe(false);
    register.acknowledge(undefined, 8);
    expect(register.allows({ value: "new", revision: 7 })).toBe(false);
  });

  test("rejects different reports of one revision", () => {
    const history = new History();
    history.report(2 ** 32, "key", "a");
    history.report(2 ** 32, "key", "a");
    expect(() => history.report(2 ** 32, "key", undefined)).toThrow("two contents");
  });
});
