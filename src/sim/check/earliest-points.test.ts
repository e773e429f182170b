import { describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import type { History, TxnOp } from "../history.js";
import { withEarliestPoints } from "./earliest-points.js";
import { linearizability } from "./linearizability.js";
import { deleteOp, findings, rangeOp, rejection, Script, UNKNOWN } from "./testkit.js";

/** What is found when the times of the entries are not known. */
function check(history: History): string[] {
  for (const [index, entry] of history.log) history.log.set(index, { ...entry, firstAppliedAt: 0 });
  return findings(linearizability, withEarliestPoints(history));
}

/**
 * Short and long calls, most of them deletions of two keys that seldom exist. Some get no answer, and some of
 * these have no entry.
 */
function linearizable(seed: number): History {
  const random = new SeededRandom(seed);
  const script = new Script();
  const span = (): number => 1 + random.below(random.below(3) === 0 ? 200 : 10);
  for (let applied = 1000; applied < 1200; applied += 10) {
    const key = "ab"[random.below(2)];
    const times = { called: applied - span(), applied, returned: applied + span() };
    const kind = random.below(12);
    if (kind === 0) script.put(key, `${applied}`, times);
    else if (kind === 1) script.read(rangeOp(key), times);
    else if (kind === 2) script.call(deleteOp(key), UNKNOWN, times);
    else script.write(deleteOp(key), kind === 3 ? { ...times, outcome: UNKNOWN } : times);
  }
  script.history.operations.sort((a, b) => a.calledAt - b.calledAt);
  script.history.endedAt = 2000;
  return script.history;
}

describe("a history without entry timestamps", () => {
  test("is accepted if some order explains it", () => {
    const script = new Script();
    script.put("a", "1", { called: 1000, returned: 1100 });
    const old = script.read(rangeOp("a"), { called: 1040, returned: 1200 });
    script.put("a", "2", { called: 1010, returned: 1150, applied: 1050 });
    script.write({ type: "compact", revision: 3, physical: false }, { called: 1020, returned: 1160 });
    script.read(rangeOp("a", { revision: 2 }), { called: 1030, returned: 1250, outcome: old.outcome });
    script.write(deleteOp("b"), { called: 1300, returned: 1310 });
    script.write(deleteOp("b"), { called: 1320, returned: 1400, outcome: UNKNOWN });
    expect(check(script.history)).toEqual([]);
  });

  test("is accepted if the first of two equal writes returned last", () => {
    const script = new Script();
    script.write(deleteOp("a"), { called: 1000, returned: 1400 });
    script.write(deleteOp("b"), { called: 1010, returned: 1100 });
    script.write(deleteOp("a"), { called: 1200, returned: 1300 });
    expect(check(script.history)).toEqual([]);
  });

  test("is accepted if the second of two equal writes was called first and returned last", () => {
    const script = new Script();
    script.write(deleteOp("a"), { called: 1100, returned: 1110 });
    script.write(deleteOp("b"), { called: 1200, returned: 1210 });
    script.write(deleteOp("a"), { called: 1000, returned: 1400 });
    expect(check(script.history)).toEqual([]);
  });

  test("is rejected if two equal writes returned before the call of a write that the log has between them", () => {
    const script = new Script();
    script.write(deleteOp("a"), { called: 1100, returned: 1110 });
    script.write(deleteOp("b"), { called: 1200, returned: 1210 });
    script.write(deleteOp("a"), { called: 1000, returned: 1150 });
    expect(check(script.history)).not.toEqual([]);
  });

  test("is rejected if the log has a write twice that was called once", () => {
    const script = new Script();
    script.write(deleteOp("a"), { called: 1000, returned: 1400 });
    script.entry(deleteOp("a"));
    expect(check(script.history)).toHaveLength(1);
  });

  test("is accepted whenever each call took effect before it returned, however many are equal", () => {
    for (let seed = 1; seed <= 2000; seed++) expect(check(linearizable(seed)), `seed ${seed}`).toEqual([]);
  });

  test("is accepted if an equal write never returned, whether it has an entry or not", () => {
    for (const hasEntry of [true, false]) {
      const script = new Script();
      if (hasEntry) script.write(deleteOp("a"), { called: 1000, outcome: UNKNOWN });
      else script.call(deleteOp("a"), UNKNOWN, { called: 1000 });
      script.write(deleteOp("b"), { called: 1010, returned: 1100 });
      script.write(deleteOp("a"), { called: 1200, returned: 1300 });
      expect(check(script.history), `entry: ${hasEntry}`).toEqual([]);
    }
  });

  test("is accepted if a write takes effect after its client has given up", () => {
    const script = new Script();
    script.read(rangeOp("a"), { called: 1200, returned: 1300 });
    script.put("a", "1", { called: 1000, returned: 1100, outcome: UNKNOWN });
    script.read(rangeOp("a"), { called: 1400, returned: 1500 });
    expect(check(script.history)).toEqual([]);
  });

  test("is rejected if a read misses a write that was acknowledged before", () => {
    const script = new Script();
    script.put("a", "1", { called: 1000, returned: 1010 });
    const { outcome } = script.read(rangeOp("a"), { called: 1012, returned: 1014 });
    script.put("a", "2", { called: 1020, returned: 1030 });
    script.read(rangeOp("a"), { called: 1040, returned: 1050, outcome });
    expect(check(script.history)).not.toEqual([]);
  });

  test("is rejected if a read shows a write before it was called", () => {
    const script = new Script();
    script.put("a", "1", { called: 1000, returned: 1010 });
    script.put("a", "2", { called: 1100, returned: 1110 });
    script.read(rangeOp("a"), { called: 1050, returned: 1060 });
    expect(check(script.history)).not.toEqual([]);
  });

  test("is rejected if the log has two writes in the opposite order of their calls", () => {
    const script = new Script();
    script.put("a", "1", { called: 1100, returned: 1110 });
    script.put("a", "2", { called: 1000, returned: 1010 });
    expect(check(script.history)).not.toEqual([]);
  });

  test("is rejected if an acknowledged write is not in the log", () => {
    const script = new Script();
    script.put("a", "1");
    script.history.log.clear();
    expect(check(script.history)).toHaveLength(1);
  });

  test("may have a transaction that did not execute its range of a compacted revision", () => {
    const script = new Script();
    script.put("a", "1");
    script.put("a", "2");
    script.write({ type: "compact", revision: 3, physical: false });
    const txn: TxnOp = { type: "txn", compare: [], success: [], failure: [rangeOp("a", { revision: 2 })] };
    const result = { type: "txn", revision: 3, succeeded: true, responses: [] } as const;
    script.call(txn, { kind: "ok", result });
    expect(check(script.history)).toEqual([]);
  });

  test("may have a lease that expired before a revocation that never returned", () => {
    const script = new Script();
    script.write({ type: "leaseGrant", id: 7n, ttl: 2 });
    script.entry({ type: "leaseRevoke", id: 7n });
    script.put("a", "1", { called: 1100, returned: 1110 });
    script.call({ type: "leaseRevoke", id: 7n }, UNKNOWN, { called: 1200 });
    expect(check(script.history)).toEqual([]);
  });

  test("may reject a read of a revision that did not exist when it was called", () => {
    const script = new Script();
    script.put("a", "1", { called: 1000, returned: 1100 });
    const text = "etcdserver: mvcc: required revision is a future revision";
    script.read(rangeOp("a", { revision: 2 }), { called: 1050, returned: 1060, outcome: rejection(text) });
    expect(check(script.history)).toEqual([]);
  });

  test("has unobserved expiries placed at its end, where watchers no longer wait for them", () => {
    const script = new Script();
    script.write({ type: "leaseGrant", id: 7n, ttl: 2 });
    script.write({ type: "leaseGrant", id: 8n, ttl: 2 });
    script.put("a", "1", { op: { lease: 7n } });
    script.put("b", "1", { op: { lease: 8n } });
    script.entry({ type: "leaseRevoke", id: 7n });
    script.read(rangeOp("a"), { called: 1500 });
    script.entry({ type: "leaseRevoke", id: 8n });
    const log = withEarliestPoints({ ...script.history, endedAt: 9000 }).log;
    const [seen, unseen] = [...log.values()].slice(-2).map(({ firstAppliedAt }) => firstAppliedAt);
    expect(seen).toBeLessThan(1500);
    expect(unseen).toBe(9000);
  });
});
