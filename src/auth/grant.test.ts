// Tests the order of a role's permissions after a grant. The expected orders are the output of Go 1.26's `sort.Sort`.

import { expect, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { Sorter, withPermission } from "./grant.js";
import type { Permission } from "./record.js";

/** Each letter is the key of a permission, whose range ends at its position. */
function permissionsOf(keys: string): Permission[] {
  return [...keys].map((key, i) => ({ key: utf8(key), rangeEnd: utf8(`${i}`), type: 0 }));
}

// biome-ignore format: a table, one case a line
test.each([
  ["ccdeefgghiijkklmnne", "1 0 2 18 3 4 5 6 7 8 10 9 11 12 13 14 15 16 17"],
  ["bbbbccccccccdddddc", "0 1 2 3 8 11 6 7 4 9 10 5 17 13 14 15 16 12"],
  ["bbbbbbbbcccdddddddddddddddddeefffffffffa", "39 0 1 2 3 4 5 6 7 8 9 10 20 25 14 15 16 17 18 19 12 21 22 23 24 13 26 27 11 29 28 30 31 32 33 34 35 36 37 38"],
  ["cdeffghijkllmnnopqrstuvwxxyyyyyyyyyyyyyyyyyyys", "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 45 20 21 22 23 24 25 34 36 29 30 31 32 33 27 35 28 37 38 39 40 41 42 43 44 26"],
  ["bbbbbbbbbbbbbbbbccccdddc", "12 6 2 3 4 5 11 7 8 9 1 10 0 13 14 15 16 17 18 19 23 20 21 22"],
  ["cdefghijklmnopqrstuvwxyyyyyyyyyyyyyyyyyt", "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 39 18 19 20 21 30 32 25 26 27 28 29 22 24 33 31 34 35 36 37 38 23"],
  ["cddeefffghijklmnopqrstuvwxyyyyyyyyyyyyyyyyyyyyyyk", "0 1 2 3 4 5 6 7 8 9 10 11 12 48 13 14 15 16 17 18 19 20 21 22 23 24 25 36 38 29 30 31 32 33 34 35 39 28 37 26 40 41 42 43 44 45 46 47 27"],
  ["bbbbbbbbbccdddefghhhijjkllmmmnnc", "8 0 2 3 4 5 6 7 1 9 31 10 11 12 13 14 15 16 17 19 18 20 21 22 23 24 25 26 27 28 29 30"],
  ["cccccccccddddefffge", "8 0 2 3 4 5 6 7 1 10 9 11 12 13 18 14 15 16 17"],
  ["bbbbbbbbbbbbbbbbbcccccccdddddddc", "16 15 2 3 4 5 6 7 0 9 10 11 12 13 1 14 8 17 31 19 20 21 22 23 18 24 26 27 28 29 30 25"],
  ["bbbbccccccccccccccccccccccddeeefghiiiiijklmmnopppj", "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31 32 33 34 35 36 37 38 39 49 40 41 42 43 44 45 46 47 48"],
  ["bbbbccccccccccccccccccccddeeefghiiiiijklmmnopppj", "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31 35 34 32 36 33 47 37 38 39 41 40 42 43 44 45 46"],
  ["bbbbcccccccccccccccccccccddeeefghiiiiijklmmnopppj", "0 1 2 3 24 19 6 7 8 9 10 11 12 13 14 15 16 17 18 5 20 21 22 23 4 25 26 27 28 29 30 31 32 33 34 35 37 36 48 38 39 40 41 42 43 44 46 47 45"],
  ["bbbbbbbbbbbbbccddeffghhijja", "26 12 10 3 4 5 6 7 8 9 1 11 0 2 14 13 16 15 17 19 18 20 22 21 23 24 25"],
  ["bbbbbbcccccb", "0 1 2 3 4 5 11 6 7 8 9 10"],
  ["bbbbbbbcccccb", "6 1 2 3 4 5 0 12 7 8 9 10 11"],
  ["cdefghijkllmnnoopqqrsstuuvwwxyyyyyyyyyyyyyyyyyz", "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31 32 33 34 35 36 37 38 39 40 41 42 43 44 45 46"],
  ["cdeffffffffffffffffffghijklmmnnoopqqe", "0 1 2 36 18 13 6 7 8 9 10 11 12 3 14 15 16 17 4 19 20 5 21 22 23 24 25 26 27 28 29 30 31 32 33 34 35"],
  ["cccccdeffgghhhiiiiiiiiijjjjjjkkkllllllllllllllli", "0 1 2 3 4 5 6 7 8 9 10 12 11 13 14 15 16 17 18 19 20 21 22 47 24 25 26 27 28 23 29 30 31 35 40 33 36 37 38 39 34 41 42 43 44 45 46 32"],
  ["bbbbbbbccccccccccccddddefghhijklmnopqrrstuuuuuue", "0 1 2 3 4 5 6 12 8 9 10 11 7 13 14 15 16 17 18 20 19 21 22 23 47 24 25 27 26 28 29 30 31 32 33 34 35 36 38 37 39 40 41 42 43 44 45 46"],
  ["bbbbbbbbbbbbbbbbbbbbbbcdeeffggghhhija", "36 18 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 0 17 1 20 21 19 22 23 24 25 26 27 28 30 29 32 31 33 34 35"],
])("granting the last of %s gives Go's order", (keys, order) => {
  const permissions = permissionsOf(keys);
  const granted = withPermission(permissions.slice(0, -1), permissions.at(-1)!);
  expect(granted.map(({ rangeEnd }) => utf8Text(rangeEnd)).join(" ")).toBe(order);
});

test("granting a range again changes its type in place", () => {
  const [a, b, c] = permissionsOf("abc");
  const changed = { ...b, type: 2 };
  expect(withPermission([a, b, c], changed)).toEqual([a, changed, c]);
});

// No list is known that has enough unbalanced partitions to get there through a grant.
test("the fallback to heapsort sorts exactly its range", () => {
  const permissions = permissionsOf("zyxdkbpfnaiemcolgjhba");
  new Sorter(permissions).sort(3, 19, 0);
  expect(permissions.map(({ key }) => utf8Text(key)).join("")).toBe("zyxabcdefghijklmnopba");
});
