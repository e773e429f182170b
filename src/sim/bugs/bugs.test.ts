// Every patch still fits the compiled code. Needs an up-to-date `dist`, which `npm test` builds first.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { bugNamed, CANARY, PLANTED_BUGS } from "./all.js";
import { DIST, patched } from "./build.js";

describe("a planted bug", () => {
  test.each(PLANTED_BUGS)("$name applies to the current code", ({ patches }) => {
    const files = new Map<string, string>();
    for (const patch of patches) {
      const text = files.get(patch.file) ?? readFileSync(join(DIST, patch.file), "utf8");
      files.set(patch.file, patched(text, patch));
    }
    expect(files.size).toBeGreaterThan(0);
  });

  test("has a unique name", () => {
    expect(new Set(PLANTED_BUGS.map(({ name }) => name)).size).toBe(PLANTED_BUGS.length);
    expect(bugNamed(CANARY).name).toBe(CANARY);
    expect(() => bugNamed("none")).toThrow("no such bug");
  });

  test("is rejected where its text is missing or ambiguous", () => {
    const patch = { file: "a.js", find: "x", replace: "y" };
    expect(patched("a x b", patch)).toBe("a y b");
    expect(() => patched("a b", patch)).toThrow("a.js has 0 times");
    expect(() => patched("x x", patch)).toThrow("a.js has 2 times");
  });
});
