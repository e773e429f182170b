// Tests how the root bucket is read.

import { expect, test } from "vitest";
import { bucketsOf } from "./buckets.js";
import { viewOf } from "./format.js";
import { branchOf, bucketOf, leafOf } from "./testkit.js";

test("buckets are read from all leaves of the root bucket, and an inline leaf ends with its bucket", () => {
  const inline = leafOf(["k", "v"]);
  const pages = [
    branchOf(["a", 1], ["c", 2]),
    leafOf(bucketOf("a", inline), bucketOf("b", 7)),
    leafOf(bucketOf("c", 9)),
  ];
  const buckets = bucketsOf(0, (page) => ({ bytes: pages[page], view: viewOf(pages[page]) }));
  expect(buckets.map(({ name, root }) => [name, typeof root === "number" ? root : root.bytes])).toEqual([
    ["a", inline],
    ["b", 7],
    ["c", 9],
  ]);
});
