// Tests which segments the spool keeps, and that it leaves no file behind.

import { readdirSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { HAS_PROC, openDescriptors, testDirectory } from "#testing";
import { Scratch } from "./scratch.js";
import { Spool } from "./spool.js";

function newSpool(parent = testDirectory()): Spool {
  const scratch = new Scratch(parent);
  const spool = new Spool(scratch);
  onTestFinished(() => {
    spool.close();
    scratch.close();
  });
  return spool;
}

test("each name keeps its first content, in a file that no directory lists", () => {
  const parent = testDirectory();
  const spool = newSpool(parent);
  spool.add("a", utf8("one"));
  spool.add("a", utf8("another"));
  spool.add("b", utf8("three"));
  const contents = ["b", "a"].map((name) => {
    const buffer = new Uint8Array(spool.sizeOf(name)!);
    spool.readInto(name, buffer);
    return utf8Text(buffer);
  });
  expect(contents).toEqual(["three", "one"]);
  expect(readdirSync(parent, { recursive: true })).toEqual([expect.stringMatching(/^etcd-restore-\w+$/)]);
});

test("a segment that would take the total beyond 1 GiB is not kept", () => {
  const spool = newSpool();
  spool.add("small", utf8("x"));
  spool.add("large", { length: 2 ** 30 } as Uint8Array);
  expect([spool.sizeOf("small"), spool.sizeOf("large")]).toEqual([1, undefined]);
});

test("a closed spool has nothing, and ignores a download that ends late", () => {
  const spool = newSpool();
  spool.add("early", utf8("x"));
  spool.close();
  spool.add("late", utf8("x"));
  expect([spool.sizeOf("early"), spool.sizeOf("late")]).toEqual([undefined, undefined]);
});

test.runIf(HAS_PROC)("the spool holds one descriptor until it is closed", () => {
  const parent = testDirectory();
  const spool = newSpool(parent);
  for (const name of "ab") spool.add(name, utf8("x"));
  expect(openDescriptors(parent)).toHaveLength(1);
  spool.close();
  expect(openDescriptors(parent)).toEqual([]);
});
