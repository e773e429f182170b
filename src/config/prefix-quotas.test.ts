// Tests the syntax of --prefix-quotas.

import { expect, test } from "vitest";
import { rawBytes } from "#base";
import { parsePrefixQuotas } from "./prefix-quotas.js";

test.each([
  ["/registry/*/=500MB", "/registry/*/", 5e8],
  ["/a/=500Mi", "/a/", 500 * 2 ** 20],
  [" /a/ = 0.5 GiB\r", "/a/", 2 ** 29],
  ["/a/=.5g", "/a/", 5e8],
  ["/a/=2\u00a0TB", "/a/", 2e12],
  ["'/a/=4096'", "/a/", 4096],
  ['"/a b/"="1kB"', "/a b/", 1000],
  ["“team-*/=1M”", "team-*/", 1e6],
  ["/env=1/\udcff=1MB", "/env=1/\udcff", 1e6],
])("%j", (item, pattern, limitBytes) => {
  expect(parsePrefixQuotas([item])).toEqual([{ pattern: rawBytes(pattern), limitBytes }]);
});

test.each([
  [["/a/"], 'invalid --prefix-quotas "/a/": expected PREFIX=SIZE'],
  [["=1MB"], "the prefix is empty"],
  [["/a/*=1MB"], "* must be followed by /"],
  [["/a/**/=1MB"], "* must be followed by /"],
  [["/a/=500"], "write it with a unit"],
  [["/a/=0"], "write it with a unit"],
  [["/a/=-1MB"], "is not a number of bytes"],
  [["/a/=1MB;/b/=1MB"], "separate them with commas"],
  [["/a/=1MB /b/=1MB"], "separate them with commas"],
  [["'/a/=1MB", "/b/=1MB'"], "quotation mark"],
  [["/a/=1MB", "/a/=2MB"], "given twice"],
  [[`${"a".repeat(201)}=1MB`], "longer than 200 bytes"],
  [[..."abcdefghi"].map((prefix) => `${prefix}=1MB`), "at most 8 patterns"],
])("%j is rejected", (items, cause) => {
  expect(() => parsePrefixQuotas(items)).toThrow(cause);
});
