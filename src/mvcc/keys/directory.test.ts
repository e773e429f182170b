// Compares the search for a key's leaf with a linear search through the first keys of the leaves.

import { expect, test } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { LeafDirectory } from "./directory.js";
import { KeyEntries } from "./entry.js";

/** Many of these have the same six bytes after their common prefix. */
const FIRST_KEYS = ["a", "a1", "b", "b1234", "b12345", "b12346", "c", "c0"]
  .concat(Array.from({ length: 12 }, (_, i) => `b12345-${10 + 2 * i}`))
  .map((key) => `/keys/${key}`)
  .sort();
const PROBES = ["", "/", "/keys/", "/kez", "z"].concat(
  FIRST_KEYS.flatMap((key) => [key, `${key}!`, key.slice(0, -1)]),
);

function check(directory: LeafDirectory, firsts: readonly string[]): void {
  const leafOf = (probe: string) => FIRST_KEYS.indexOf(firsts.findLast((key) => key <= probe) ?? firsts[0]);
  // The hint is the result of an earlier search, so its leaf may be gone.
  const hints = Array.from({ length: firsts.length + 2 }, (_, i) => i);
  const wrong = PROBES.filter((probe) => {
    const [key, leaf] = [utf8(probe), leafOf(probe)];
    return hints.some((hint) => {
      const position = directory.find(key, hint);
      return position >= firsts.length || directory.leafAt(position) !== leaf;
    });
  });
  expect(wrong).toEqual([]);
}

test.each([1, 2, 3])("a key belongs to the last leaf that does not start after it, seed %i", (seed) => {
  const random = new SeededRandom(seed);
  const entries = new KeyEntries();
  const directory = new LeafDirectory(entries);
  const firsts: string[] = [];
  for (const unused = [...FIRST_KEYS]; unused.length > 0;) {
    const [key] = unused.splice(random.below(unused.length), 1);
    const position = firsts.filter((other) => other < key).length;
    firsts.splice(position, 0, key);
    directory.insert(position, FIRST_KEYS.indexOf(key), entries.create(utf8(key)));
    if (firsts.length % 9 === 2) check(directory, firsts);
  }
  while (firsts.length > 1) {
    const position = random.below(firsts.length);
    firsts.splice(position, 1);
    directory.remove(position);
    if (firsts.length % 7 === 1) check(directory, firsts);
  }
});

test("a new lowest key that shortens the common prefix keeps all leaves reachable", () => {
  const entries = new KeyEntries();
  const directory = new LeafDirectory(entries);
  for (const [i, key] of ["/b/1", "/b/2", "/b/3"].entries())
    directory.insert(i, i, entries.create(utf8(key)));
  directory.setFirst(0, entries.create(utf8("/a/9")));
  expect(["/a/9", "/b/1", "/b/2", "/b/4"].map((key) => directory.find(utf8(key), 0))).toEqual([0, 0, 1, 2]);
});
