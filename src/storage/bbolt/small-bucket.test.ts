// Tests the changes to inline buckets, which may take up to a quarter of a page.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { Changes } from "./changes.js";
import { viewOf } from "./format.js";
import { mergeInPlace } from "./small-bucket.js";
import { leafOf, PAGE } from "./testkit.js";

function merge(bytes: Buffer, values: Record<string, string | null>): Buffer | undefined {
  const changes = new Changes();
  for (const [key, value] of Object.entries(values)) {
    if (value === null) changes.delete("b", utf8(key));
    else changes.put("b", utf8(key), utf8(value));
  }
  const leaf = mergeInPlace({ bytes, view: viewOf(bytes) }, changes.of("b"), PAGE);
  return leaf && Buffer.from(leaf);
}

test("an inline leaf ends with its last record", () => {
  const leaf = leafOf(["a", "1"], ["b", "2"]);
  expect(merge(leaf, { a: null, ccc: "33333" })).toEqual(leafOf(["b", "2"], ["ccc", "33333"]));
  expect(merge(leaf, { a: null, b: null })).toEqual(leafOf());
});

test("a bucket stays inline up to a quarter of a page, and deletions do not count towards that", () => {
  const value = "v".repeat(PAGE / 4 - 33);
  expect(merge(leafOf(), { a: value, b: null })).toEqual(leafOf(["a", value]));
  expect(merge(leafOf(), { aa: value })).toBeUndefined();
});
