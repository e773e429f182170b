// Tests which names are tried for a name, and in which order, under each form of resolv.conf.

import { expect, test } from "vitest";
import { searchedNames } from "./search-list.js";

test.each([
  ["a", "", ["a"]],
  ["a.", "search x", ["a."]],
  ["a", "  search \t x.y. .z ", ["a.x.y", "a.z", "a"]],
  ["a.b", "search x", ["a.b", "a.b.x"]],
  ["a", "search x\ndomain y\n# search z", ["a.y", "a"]],
  ["a.b", "search x\noptions ndots:2 rotate", ["a.b.x", "a.b"]],
  ["a.b.c", "search x\noptions ndots:2", ["a.b.c", "a.b.c.x"]],
  ["a", "search x\noptions ndots:none", ["a", "a.x"]],
  ["a.b", "search x\n# ndots:5", ["a.b", "a.b.x"]],
])("%s with the configuration %j is looked up as %j", (name, config, names) => {
  expect(searchedNames(name, config)).toEqual(names);
});
