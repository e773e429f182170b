// Tests the names of backups, and the listing of a location.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testDirectory } from "#testing";
import { MemoryStore } from "../sim/recovery/memory-store.js";
import { backupOf, backupsIn, isCopy, listBackupsIn, lookalikeOf, madeAtOf, stemOf } from "./backup-files.js";
import { nameAt } from "./testkit.js";

const STEM = "etcd-cdf818194e3a8c32-20261220T021731Z";
const FACTS = { clusterId: "cdf818194e3a8c32", madeAt: Date.parse("2026-12-20T02:17:31Z"), bytes: 7 };

test.each([".db", ".db.gz", ".db.age", ".db.gz.age"])("a file with the suffix %s is a backup", (suffix) => {
  expect(backupOf(STEM + suffix, 7)).toEqual({ name: STEM + suffix, ...FACTS });
});

test.each(["", ".db.zst", ".db.sha256", ".db.age.gz"])(
  "a file with the suffix '%s' only looks like one",
  (suffix) => {
    const name = STEM + suffix;
    expect([backupOf(name, 7), lookalikeOf(name, 7), stemOf(name)]).toEqual([
      undefined,
      { name, ...FACTS },
      STEM,
    ]);
  },
);

test.each([`old-${STEM}.db`, "etcd-xyz-20261220T021731Z.db", "etcd-c-2026T02Z.db"])(
  "the name %s has no time, and is its own stem",
  (name) => {
    expect([backupOf(name, 7), lookalikeOf(name, 7)]).toEqual([undefined, undefined]);
    expect([madeAtOf(name), stemOf(name)]).toEqual([Number.NaN, name]);
  },
);

test("a file beside a backup counts as its copy from 300 bytes on", () => {
  expect([299, 300].map((bytes) => isCopy({ ...FACTS, name: STEM, bytes }))).toEqual([false, true]);
});

test("a listing has the backups of one cluster or of all, newest first, and nothing else", async () => {
  const other = "etcd-cc-19700101T000200Z.db";
  const names = [nameAt(1), nameAt(3), other, `${nameAt(4)}/file`, `${nameAt(5)}.sha256`];
  const store = new MemoryStore(new Map(names.map((name) => [name, new Uint8Array(1)])));
  const list = async (clusterId?: string) => (await listBackupsIn(store, clusterId)).map(({ name }) => name);
  expect(await list("c")).toEqual([nameAt(3), nameAt(1)]);
  expect(await list()).toEqual([nameAt(3), other, nameAt(1)]);
});

test("a directory is listed by its path", async () => {
  const root = testDirectory();
  writeFileSync(join(root, `${STEM}.db`), "7 bytes");
  mkdirSync(join(root, nameAt(1)));
  expect(await backupsIn(root)).toEqual([{ name: `${STEM}.db`, ...FACTS }]);
});
