// Tests the checks that a backup directory makes before and after it writes a backup.

import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { DataReserve } from "#storage";
import { testDirectory } from "#testing";
import { BackupDirectory, tryToLoad } from "./backup-directory.js";
import { encodingOf } from "./store/index.js";
import { imageOf, nameAt } from "./testkit.js";

const SIZE = 4096;

/** @param freeBytes what the reserve for the member's data leaves to a backup */
function directoryWith(backupCompression: "none" | "gzip", freeBytes: number) {
  const root = mkdtempSync(join(tmpdir(), "backup-directory-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const reserve = {
    async check(bytes: number) {
      if (bytes > freeBytes) throw new Error("the space is reserved");
    },
  } as DataReserve;
  const load = vi.fn(async () => {});
  const encoding = encodingOf({ backupCompression });
  const directory = new BackupDirectory(root, 0xcn, 1n, load, undefined, encoding, reserve);
  async function* chunks() {
    for (let at = 0; at < SIZE; at += 512) yield new Uint8Array(512);
  }
  const started = vi.fn(chunks);
  const write = (isClaimed = true) =>
    directory.write(
      { size: SIZE, chunks: { [Symbol.asyncIterator]: started } },
      0,
      () => false,
      async () => isClaimed,
    );
  return { root, load, started, write };
}

test("a plain backup that would not fit is not begun", async () => {
  const { root, started, write } = directoryWith("none", SIZE - 1);
  await expect(write()).rejects.toThrow("the space is reserved");
  expect(started).not.toHaveBeenCalled();
  expect(readdirSync(root)).toEqual([]);
});

test("a compressed backup needs only the space that it takes, and is not test-loaded", async () => {
  const { load, write } = directoryWith("gzip", SIZE - 1);
  expect(await write()).toBe("etcd-c-19700101T000000Z.db.gz");
  expect(load).not.toHaveBeenCalled();
});

test("a plain backup is test-loaded, and is dropped if another member has claimed its name", async () => {
  const { root, load, write } = directoryWith("none", Number.POSITIVE_INFINITY);
  expect(await write(false)).toBeUndefined();
  expect(load).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/\.partial$/), SIZE);
  expect(readdirSync(root)).toEqual([]);
});

const goesOn = (): boolean => false;

/**
 * Lets member 1 write a backup beside a file. It has started at second 1000.
 * @returns whether it has saved the backup, and whether the file is still there
 */
async function writeBeside(name: string, content: string, modified: number, now: number, interval = 3600) {
  const root = testDirectory();
  writeFileSync(join(root, name), content);
  utimesSync(join(root, name), modified, modified);
  const clock = vi.spyOn(Date, "now").mockReturnValue(1_000_000);
  onTestFinished(() => clock.mockRestore());
  const directory = new BackupDirectory(root, 0xcn, 1n, undefined, interval * 1000);
  clock.mockReturnValue(now * 1000);
  return [(await directory.write(imageOf(), 0, goesOn)) === nameAt(0), readdirSync(root).includes(name)];
}

// The name of the member's own partial file sorts between these two.
const [FIRST, LAST] = ["etcd-c-0-2.partial", "etcd-c-g-2.partial"];
const OF_SAME_ID = "etcd-c-0-1.partial";

// biome-ignore format: a table, one case a line
test.each<[string, Parameters<typeof writeBeside>, boolean, boolean]>([
  ["gives way to one that has begun to write", [LAST, "x", 1000, 1000], false, true],
  ["gives way to one that starts at the same time, if that one's name sorts first", [FIRST, "", 1000, 1000], false, true],
  ["goes ahead of one that starts at the same time, if its own name sorts first", [LAST, "", 1000, 1000], true, true],
  ["waits for a partial file for ten minutes", [FIRST, "x", 400, 1000], false, true],
  ["ignores a partial file after ten minutes", [FIRST, "x", 399, 1000], true, true],
  ["ignores a partial file after one interval, if that is shorter", [FIRST, "x", 939, 1000, 60], true, true],
  ["ignores the partial file of another cluster", ["etcd-d-0-2.partial", "x", 1000, 1000], true, true],
  ["ignores a file that is not partial", ["etcd-c-0-notes.txt", "x", 1000, 1000], true, true],
  ["removes a partial file with its own ID from before its start", [OF_SAME_ID, "x", 999, 1000], true, false],
  ["gives way to a later one with its own ID, which another cluster writes", [OF_SAME_ID, "x", 1000, 1000], false, true],
  ["removes such a file once it is abandoned", [OF_SAME_ID, "x", 1000, 1601], true, false],
])("a member %s", async (_, situation, isSaved, isKept) => {
  expect(await writeBeside(...situation)).toEqual([isSaved, isKept]);
});

test("closing a directory cancels a test load that hangs, and all later calls", async () => {
  const root = testDirectory();
  const hang = (): Promise<void> => new Promise(() => setImmediate(() => directory.close()));
  const directory = new BackupDirectory(root, 0xcn, 1n, hang);
  await expect(directory.write(imageOf(), 0, goesOn)).rejects.toThrow(`the access to ${root} was canceled`);
  await expect(directory.store.list("")).rejects.toThrow("was canceled");
  expect(readdirSync(root)).toEqual([]);
});

test("a database of more than 64 MiB is not test-loaded", async () => {
  await expect(tryToLoad(join(testDirectory(), "missing"), 2 ** 26 + 1)).resolves.toBeUndefined();
});
