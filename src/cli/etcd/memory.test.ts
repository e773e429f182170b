import { expect, test } from "vitest";
import { effectiveLimit } from "./memory.js";

test("a limit that equals the total memory counts, and a higher one does not", () => {
  expect([255, 256, 257].map((limit) => effectiveLimit(limit, 256))).toEqual([
    255,
    256,
    Number.POSITIVE_INFINITY,
  ]);
});
