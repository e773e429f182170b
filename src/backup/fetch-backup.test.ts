// Tests the local copies of backups: when one is needed, what is left of it, and which file its errors name.

import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { beforeEach, expect, test } from "vitest";
import { OfflineError } from "#offline";
import { CorruptImageError } from "#storage";
import { testDirectory } from "#testing";
import { fetchBackup, splitSource, withSnapshotFile } from "./fetch-backup.js";
import { withHash } from "./testkit.js";

/** Like a bbolt file, it begins with the number of page 0, and consists of whole pages. */
const DATABASE = Buffer.alloc(4096).fill("page", 8);
const SNAPSHOT = withHash(DATABASE);

let root: string;
let copy: string;

beforeEach(() => {
  root = testDirectory();
  // A replacement pattern in a path must have no effect on the messages.
  root = join(root, "$&");
  mkdirSync(root);
  copy = join(root, "copy");
});

function save(name: string, content: Uint8Array | string): string {
  writeFileSync(join(root, name), content);
  return join(root, name);
}

test("a fetched backup is decoded, and only its owner may read it", async () => {
  save("a.db.gz", gzipSync(SNAPSHOT));
  await fetchBackup(root, "a.db.gz", copy);
  expect(readFileSync(copy).equals(SNAPSHOT)).toBe(true);
  expect([statSync(copy).mode & 0o777, readdirSync(root).sort()]).toEqual([0o600, ["a.db.gz", "copy"]]);
});

test.each([
  ["without a SHA-256", DATABASE, " has no SHA-256 at its end: it is not a backup, or it is truncated"],
  ["with a wrong SHA-256", Buffer.concat([DATABASE, Buffer.alloc(32)]), ": expected sha256 ["],
])("a backup %s is not fetched, and the error names it", async (_, content, problem) => {
  const source = save("a.db", content);
  await expect(fetchBackup(root, "a.db", copy)).rejects.toThrow(source + problem);
  expect(readdirSync(root)).toEqual(["a.db"]);
});

test.each<[string, () => string]>([
  ["a plain snapshot under any name", () => save("a.db.gz", SNAPSHOT)],
  ["a file of an unknown kind", () => save("a.db", "text")],
  ["a missing file", () => join(root, "missing.db.gz")],
  ["a directory", () => root],
])("%s is used where it is", async (_, create) => {
  const source = create();
  expect(await withSnapshotFile(source, copy, (path) => path)).toBe(source);
});

test("a compressed snapshot is used through a copy, which is then deleted", async () => {
  const source = save("a.db.gz", gzipSync(SNAPSHOT));
  const seen = await withSnapshotFile(source, copy, (path) => [path, readFileSync(path).equals(SNAPSHOT)]);
  expect([seen, readdirSync(root)]).toEqual([[copy, true], ["a.db.gz"]]);
});

test("a symbolic link in the place of the copy is not followed", async () => {
  const other = save("other", "untouched");
  symlinkSync(other, copy);
  await withSnapshotFile(save("a.db.gz", gzipSync(SNAPSHOT)), copy, () => {});
  expect(readFileSync(other, "utf8")).toBe("untouched");
});

test.each([
  ["gzip", gzipSync("text"), "it is compressed with gzip: rename it so that it ends in .gz"],
  [
    "age",
    "age-encryption.org/v1\n-> X25519",
    "it is encrypted with age: rename it so that it ends in .age or .gz.age",
  ],
])("a file in the format of %s that lacks its suffix is rejected", async (_, content, reason) => {
  const source = save("a.db", content);
  await expect(withSnapshotFile(source, copy, () => {})).rejects.toThrow(`cannot read ${source}: ${reason}`);
});

test.each<[string, (path: string) => unknown, (source: string) => unknown]>([
  [
    "that names the copy names the source instead",
    (path) => new Error(`${path}, ${path}`),
    (source) => `${source}, ${source}`,
  ],
  [
    "about the content gets the name of the source",
    () => new OfflineError("it is bad"),
    (source) => `${source}: it is bad`,
  ],
  [
    "about a page gets the name of the source",
    () => new CorruptImageError("db", 0, "bad"),
    (source) => expect.stringContaining(`${source}: `),
  ],
  ["of another kind is unchanged", () => new Error("it failed"), () => "it failed"],
])("an error %s, and the copy is deleted", async (_, errorOf, messageOf) => {
  const source = save("a.db.gz", gzipSync(SNAPSHOT));
  const using = withSnapshotFile(source, copy, (path) => Promise.reject(errorOf(path)));
  await expect(using).rejects.toMatchObject({ message: messageOf(source) });
  expect(readdirSync(root)).toEqual(["a.db.gz"]);
});

test.each([
  ["/backups/a.db", "/backups"],
  ["a.db", "."],
  ["s3://bucket/a.db", "s3://bucket"],
  ["s3://bucket/some//prefix/a.db", "s3://bucket/some//prefix"],
])("the location of %s is %s", (source, place) => {
  expect(splitSource(source)).toEqual([place, "a.db"]);
});

test("a URL without the name of a backup is rejected with the command that lists the names", async () => {
  await expect(withSnapshotFile("s3://bucket", copy, () => {})).rejects.toThrow(
    's3://bucket names no backup: add a name that "etcdctl backup list s3://bucket" shows',
  );
  expect(() => splitSource("s3://bucket/prefix/")).toThrow("names no backup");
});
