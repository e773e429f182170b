import { expect, test } from "vitest";
import { utf8 } from "#base";
import { KeySizes } from "./sizes.js";

function treeOf(keys: readonly string[], depth: number, prefix = "") {
  const sizes = new KeySizes(utf8(prefix), depth, "/");
  for (const key of keys) sizes.add({ key: utf8(key), value: utf8("12345"), version: 2 });
  return sizes.tree();
}

test("counts each key in every prefix above it, down to the depth, the largest first", () => {
  expect(treeOf(["/a/1", "/b/x/1", "/b/x/2", "/b/3", "/c", "d"], 2)).toMatchObject({
    prefix: "",
    keys: 6,
    bytes: 23 + 6 * 5,
    revisions: 12,
    children: [
      { prefix: "/b/", keys: 3, bytes: 31, children: [{ prefix: "/b/x/", keys: 2, children: [] }] },
      { prefix: "/a/", keys: 1, children: [] },
    ],
  });
});

test("starts after the given prefix, which may end inside a path segment", () => {
  const { prefix, keys, children } = treeOf(["/app/1/a", "/apple/1"], 1, "/app");
  expect([prefix, keys]).toEqual(["/app", 2]);
  expect(children.map((child) => child.prefix)).toEqual(["/app/1/", "/apple/"]);
});
