// Tests the mark of an unfinished restore, and what is left in the data directory when the restore ends.

import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testDirectory } from "#testing";
import { checkRestorable, whileMarked } from "./restore-mark.js";

const LEFTOVER = "member.tmp-0123abcd";

/** @param names of its subdirectories, each of which has a file. Without them, the directory is missing. */
function dataDirWith(names?: readonly string[]): string {
  const dataDir = join(testDirectory(), "data");
  if (names !== undefined) mkdirSync(dataDir);
  for (const name of names ?? []) {
    mkdirSync(join(dataDir, name));
    writeFileSync(join(dataDir, name, "db"), "");
  }
  return dataDir;
}

test("a directory can be restored into unless it has more than the files of unfinished restores", () => {
  for (const names of [undefined, [], [LEFTOVER]]) checkRestorable(dataDirWith(names));
  const dataDir = dataDirWith([LEFTOVER, "member"]);
  expect(() => checkRestorable(dataDir)).toThrow(`data-dir "${dataDir}" not empty or could not be read`);
});

test("a restore that succeeds removes its mark and what killed ones have left, and nothing else", async () => {
  const dataDir = dataDirWith([LEFTOVER, "member"]);
  const during = await whileMarked(dataDir, async (mark) => {
    writeFileSync(join(mark, "download"), "");
    return readdirSync(dataDir).sort();
  });
  expect(during).toEqual(["member", LEFTOVER, expect.stringMatching(/^restore\.tmp-[0-9a-f]{8}$/)]);
  expect(readdirSync(dataDir)).toEqual(["member"]);
});

test("a restore succeeds although another one has removed its mark and the leftovers", async () => {
  const dataDir = dataDirWith([LEFTOVER]);
  await whileMarked(dataDir, async (mark) => {
    for (const path of [mark, join(dataDir, LEFTOVER)]) rmSync(path, { recursive: true });
  });
  expect(readdirSync(dataDir)).toEqual([]);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[] | undefined, (mark: string) => void, string[] | undefined]>([
  ["removes the directory that it has created", undefined, (mark) => writeFileSync(join(mark, "download"), ""), undefined],
  ["keeps an empty directory that it has found", [], () => {}, []],
  ["keeps what killed ones have left", [LEFTOVER], () => {}, [LEFTOVER]],
  ["keeps a directory that another program has filled", undefined, (mark) => mkdirSync(join(mark, "../member")), ["member"]],
  ["reports its own error if the directory is gone", undefined, (mark) => rmSync(join(mark, ".."), { recursive: true }), undefined],
])("a restore that fails %s", async (_, before, act, after) => {
  const dataDir = dataDirWith(before);
  const restoring = whileMarked(dataDir, async (mark) => {
    act(mark);
    throw new Error("it failed");
  });
  await expect(restoring).rejects.toThrow("it failed");
  expect(existsSync(dataDir) ? readdirSync(dataDir) : undefined).toEqual(after);
});
