// Tests what only the store in a directory does: its errors, its reserve, and the removal of subdirectories.

import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { DataReserve } from "#storage";
import { ManualClock, openDescriptors } from "#testing";
import { DirectoryStore } from "./directory-store.js";

const DRAFT = ".etcd-00000000-0000-0000-0000-000000000000.partial";
const HOUR_MS = 3_600_000;
let root: string;

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "etcd-directory-")));
});
afterEach(() => rmSync(root, { recursive: true }));

/** Creates files that were last changed at the time at which a `ManualClock` starts. */
function create(...names: string[]): void {
  for (const path of names.map((name) => join(root, name))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, "content");
    utimesSync(path, 1, 1);
  }
}

const paths = (): string[] => readdirSync(root, { recursive: true, encoding: "utf8" }).sort();

function clockAfter(ms: number): ManualClock {
  const clock = new ManualClock();
  clock.advance(ms);
  return clock;
}

test("a listing has the names that start with the prefix", async () => {
  create("ab", "ba");
  expect(await new DirectoryStore(root).list("", "a")).toEqual([
    { name: "ab", bytes: 7, isDirectory: false, modifiedMs: 1000 },
  ]);
});

test("listing a file is an error, unlike listing a missing subdirectory", async () => {
  create("file");
  await expect(new DirectoryStore(root).list("file")).rejects.toMatchObject({ code: "ENOTDIR" });
});

test("a missing location is reported as the failure to open it, and as the operator has spelled it", async () => {
  const path = `${root}/./missing`;
  await expect(new DirectoryStore(path).list("")).rejects.toMatchObject({ syscall: "scandir", path });
});

test("a failed read is worded as Go does", async () => {
  await expect(buffer(new DirectoryStore(root).read("a"))).rejects.toMatchObject({
    message: `cannot read ${root}/a: no such file or directory`,
  });
});

test.runIf(process.platform === "linux")("a file is closed when its reader stops early", async () => {
  create("file");
  const chunks = new DirectoryStore(root).read("file");
  await chunks.next();
  expect(openDescriptors(root)).toHaveLength(1);
  await chunks.return();
  expect(openDescriptors(root)).toHaveLength(0);
});

test("a file that would use the space reserved for the member's data is refused", async () => {
  const reserve = { check: (bytes: number) => Promise.reject(new Error(`no room for ${bytes} bytes`)) };
  const store = new DirectoryStore(root, undefined, undefined, reserve as unknown as DataReserve);
  await expect(store.checkSpace(9)).rejects.toThrow("no room for 9 bytes");
  await expect(store.write("file", [Buffer.alloc(3)])).rejects.toThrow("no room for 3 bytes");
  expect(paths()).toEqual([]);
  await expect(new DirectoryStore(root).checkSpace(9)).resolves.toBeUndefined();
});

test.each<[string, string[], number, string[]]>([
  ["removes all its empty parents", [], 0, []],
  ["removes a draft that is an hour old", [`a/b/${DRAFT}`], HOUR_MS, []],
  ["keeps a younger draft", [`a/b/${DRAFT}`], HOUR_MS - 1, ["a", "a/b", `a/b/${DRAFT}`]],
  ["keeps other files, however old", ["a/b/other"], HOUR_MS, ["a", "a/b", "a/b/other"]],
])("the deletion of a file %s", async (_, others, ageMs, remaining) => {
  create("a/b/file", ...others);
  await new DirectoryStore(root, clockAfter(ageMs)).delete("a/b/file");
  expect(paths()).toEqual(remaining);
});

test("a subdirectory stays if another member adds a file just before its removal", async () => {
  create("a/file", `a/${DRAFT}`);
  const clock = new ManualClock();
  // The store reads the time between its listing and the removal.
  clock.wallTime = () => {
    create("a/new");
    return 2 * HOUR_MS;
  };
  await new DirectoryStore(root, clock).delete("a/file");
  expect(paths()).toEqual(["a", "a/new"]);
});

test("a subdirectory that is a symlink stays when it becomes empty", async () => {
  create("volume/file");
  symlinkSync("volume", join(root, "a"));
  await new DirectoryStore(root).delete("a/file");
  expect(paths()).toEqual(["a", "volume"]);
});
