// Tests what a verification reports, also while the members change the location. restore.test.ts verifies a
// location that is intact, and one that lacks a segment.

import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { utf8 } from "#base";
import { Operation } from "#proto";
import { testDirectory } from "#testing";
import { Recording } from "./replay/testkit.js";
import { DirectoryStore } from "./store/directory-store.js";
import { databaseWith, nameAt, useSmallWal, withHash } from "./testkit.js";
import { verifyLocation, verifySnapshot } from "./verify.js";

let location: string;
let temporary: string;

beforeEach(() => {
  [location, temporary] = [testDirectory(), testDirectory()];
  vi.stubEnv("TMPDIR", temporary);
  useSmallWal();
});

afterEach(() => void vi.unstubAllEnvs());

const save = (name: string, content: Uint8Array | string): void =>
  writeFileSync(join(location, name), content);
const remove = (name: string): void => rmSync(join(location, name));
const rename = (from: string, to: string): void => renameSync(join(location, from), join(location, to));

/** @param steps "b" saves a full backup, and "s" a segment with one revision */
async function record(steps: string): Promise<Recording> {
  const recording = await Recording.open(location, 1);
  await recording.begin();
  for (const step of steps) {
    if (step === "s") recording.apply(Operation.Put, { key: utf8("k") });
    recording.mark();
    await (step === "s" ? recording.archive(false) : recording.backUp());
  }
  return recording;
}

/** Returns the problems of the location. @param changes one is made after each listing */
async function problemsOf(...changes: (() => unknown)[]): Promise<string[]> {
  const message = await verify(...changes).then(
    () => "",
    (error: Error) => error.message,
  );
  const [heading, ...problems] = message.split("\n  ");
  expect(heading).toBe(problems.length === 0 ? "" : `${location} failed verification:`);
  return problems;
}

async function verify(...changes: (() => unknown)[]) {
  const { list } = DirectoryStore.prototype;
  const spy = vi.spyOn(DirectoryStore.prototype, "list").mockImplementation(function (
    this: DirectoryStore,
    ...args
  ) {
    // The labels are listed last.
    if (args[0] === ".histories") changes.shift()?.();
    return list.apply(this, args);
  });
  return verifyLocation(location, {}).finally(() => spy.mockRestore());
}

test("a trial restore of a compressed snapshot reports its content, and leaves no temporary file", async () => {
  const { backups } = await record("");
  save("a.db.gz", gzipSync(readFileSync(join(location, backups[0]))));
  expect(await verifySnapshot(join(location, "a.db.gz"), false)).toEqual({
    revision: 1,
    keys: 0,
    users: 2,
    members: 0,
  });
  expect(readdirSync(temporary)).toEqual([]);
});

test("a backup with a correct SHA-256 is a problem if no member could start from it", async () => {
  save(nameAt(1), withHash(await databaseWith([Uint8Array.of(0x0a, 0x7f)])));
  expect(await problemsOf()).toEqual([
    expect.stringContaining(`${join(location, nameAt(1))}: no member could start on what was restored: `),
  ]);
  expect(readdirSync(temporary)).toEqual([]);
});

test("each base is checked against its own backup", async () => {
  const { backups } = await record("sb");
  save(backups[1], readFileSync(join(location, backups[0])));
  expect(await problemsOf()).toEqual([
    expect.stringContaining(`${backups[1]} does not belong to its archive`),
  ]);
});

test.each([
  [20, []],
  [21, ["and 1 more"]],
])("of %i problems, the oldest 20 are listed", async (count, rest) => {
  const names = Array.from({ length: count }, (_, minute) => nameAt(minute));
  for (const name of names) save(name, "corrupt");
  expect(await problemsOf()).toEqual([
    ...names.slice(0, 20).map((name) => expect.stringContaining(name)),
    ...rest,
  ]);
});

test("the files that retention deletes meanwhile are left out of the result", async () => {
  const { backups, segments } = await record("sbs");
  const verified = await verify(() => [backups[0], segments[0]].forEach(remove));
  expect(verified).toMatchObject({
    backups: 1,
    segments: 1,
    periods: [{ from: { revision: 2 }, to: { revision: 3 } }],
  });
});

test("a deletion excuses neither another file that is unreadable, nor the corruption of the deleted one", async () => {
  save(nameAt(1), "corrupt");
  save(`${nameAt(2)}.gz`, "corrupt");
  const { list } = DirectoryStore.prototype;
  let listings = 0;
  const spy = vi.spyOn(DirectoryStore.prototype, "list").mockImplementation(function (
    this: DirectoryStore,
    ...args
  ) {
    if (args[0] === "" && ++listings === 2) remove(nameAt(1));
    return list.apply(this, args);
  });
  const message = await verifyLocation(location, {}).then(String, String);
  spy.mockRestore();
  expect(message.split("\n").slice(1)).toEqual(
    [nameAt(1), nameAt(2)].map((name) => expect.stringContaining(name)),
  );
});

test("a segment counts as missing only if the two last listings both lack it", async () => {
  const { segments } = await record("sss");
  const [hide, show] = [
    (i: number) => rename(segments[i], `${i}`),
    (i: number) => rename(`${i}`, segments[i]),
  ];
  hide(0);
  const swap = (): unknown => [show(0), hide(1)];
  expect(await problemsOf(() => {}, swap)).toEqual([]);
});

test("a verification starts again if all its backups are deleted, and gives up after three attempts", async () => {
  const { backups } = await record("");
  const snapshot = readFileSync(join(location, backups[0]));
  let minute = 0;
  const replace = (): void => {
    for (const name of readdirSync(location)) rmSync(join(location, name), { recursive: true });
    save(nameAt(++minute), snapshot);
  };
  // Each attempt that fails lists the location twice.
  replace();
  expect(await verify(...Array(4).fill(replace))).toEqual({ backups: 1, segments: 0, periods: [] });
  await expect(verify(...Array(5).fill(replace))).rejects.toThrow(
    `the backups in ${location} were deleted before they could be verified: raise --backup-keep, or verify a copy`,
  );
});

test("a verification removes its temporary copies", async () => {
  save(`${nameAt(1)}.gz`, gzipSync("corrupt"));
  expect(await problemsOf()).toHaveLength(1);
  expect(readdirSync(temporary)).toEqual([]);
});
