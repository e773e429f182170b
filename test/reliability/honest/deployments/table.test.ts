// The table of deployments is complete, and its judge lets no row pass that should not.

import { join } from "node:path";
import { describe, expect, test } from "vitest";

const load = (name: string) => import(join(import.meta.dirname, `${name}.mjs`));
const { COLUMNS, IMPOSSIBLE, ROWS, selectRows } = await load("table");
const { isFlawless, judge } = await load("verdict");

function pairsOf(columns: string[][]): string[] {
  return columns.flatMap((values, i) => {
    const later = columns.slice(i + 1).flat();
    return values.flatMap((value) => later.map((other) => `${value} ${other}`));
  });
}

describe("the table", () => {
  const all = pairsOf(Object.values(COLUMNS));
  const met: string[] = ROWS.flatMap((row: Record<string, string>) =>
    pairsOf(Object.keys(COLUMNS).map((name) => [row[name]])),
  );

  test("every pair of values meets in some row, unless it has a reason to be impossible", () => {
    expect(all.filter((pair) => !met.includes(pair)).sort()).toEqual(Object.keys(IMPOSSIBLE).sort());
  });

  test("the rows have only known values, and no two columns share one", () => {
    expect(met.filter((pair) => !all.includes(pair))).toEqual([]);
    expect(new Set(all).size).toBe(all.length);
  });

  test("rows are selected by number or value, and a misspelled one is rejected", () => {
    expect(selectRows(["1", "nginx"])).toMatchObject([{ number: 1 }, ...Array(6).fill({ path: "nginx" })]);
    expect(() => selectRows(["1", "ngnix"])).toThrow('no row has "ngnix"');
  });
});

describe("the verdict", () => {
  const took = (ms: number) => ({ steps: { watch: { ms } } });
  const lost = { steps: { watch: { error: "closed" } } };
  const unfinished = { steps: {}, error: "the proxy exited" };

  test.each([
    ["twice the time of Go plus a second", took(2000), took(500), "ok"],
    ["more time than that", took(2001), took(500), "SLOW"],
    ["a watch that only Go keeps", lost, took(500), "FAILED"],
    ["a watch that only Go loses", took(9000), lost, "ok"],
    ["a watch that both lose", lost, lost, "ok"],
    ["a script that only Go finishes", unfinished, took(500), "FAILED"],
    ["a script that Go does not finish", took(500), unfinished, "BROKEN"],
    ["a script that neither finishes", unfinished, unfinished, "FAILED"],
  ])("on %s", (_, ours, oracle, verdict) => {
    expect(judge(ours, oracle).verdict).toBe(verdict);
  });

  test("only a run without any failure needs no oracle", () => {
    expect([took(1), lost, unfinished].map(isFlawless)).toEqual([true, false, false]);
  });
});
