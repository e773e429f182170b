// Runs the exhaustive search with small bounds. `npm run explore` searches larger ones, and finds planted
// bugs.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { DIST, patched } from "../bugs/build.js";
import { PLANTED } from "./planted.js";
import { search } from "./search.js";

const LIMITS = { statesMax: 1e6, endsAtMs: Number.POSITIVE_INFINITY };

test("two members keep all invariants in every state, whatever is lost and whenever the power fails", () => {
  const bounds = { name: "pair", members: 2, messages: 2, timeouts: 1, writes: 1, crashes: 1 };
  const { isComplete, found, states } = search(bounds, LIMITS);
  expect(found).toBeUndefined();
  expect(isComplete).toBe(true);
  expect(states).toBeGreaterThan(100);
});

test("an incomplete search reports where it stopped", () => {
  const bounds = { name: "elections", members: 3, messages: 3, timeouts: 2 };
  expect(search(bounds, { ...LIMITS, statesMax: 100 })).toMatchObject({
    isComplete: false,
    found: undefined,
  });
});

test.each(PLANTED.map(({ bug }) => bug))("$name applies to the current code", ({ patches }) => {
  const files = new Map<string, string>();
  for (const patch of patches)
    files.set(
      patch.file,
      patched(files.get(patch.file) ?? readFileSync(join(DIST, patch.file), "utf8"), patch),
    );
  expect(files.size).toBeGreaterThan(0);
});
