// Tests opening a member's database at startup, and copying a database with changes.

import { spawn, spawnSync } from "node:child_process";
import {
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { utf8 } from "#base";
import { until } from "#testing";
import { NodeDisk } from "../disk/index.js";
import { readMemoryJournal } from "../legacy/memory-journal.js";
import { BUCKET_NAMES, CorruptBackendError } from "./backend.js";
import { BboltBackend } from "./bbolt-backend.js";
import { openDatabaseFile } from "./inspect.js";
import { databasePaths, openMemberDatabase } from "./member-database.js";
import { type DatabaseChanges, rewriteDatabase } from "./rewrite.js";

const APPLIED_INDEX = utf8("consistent_index");

let directory = "";

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "member-database-"));
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

function indexValue(index: number): Uint8Array {
  const value = Buffer.alloc(8);
  value.writeBigUInt64BE(BigInt(index));
  return value;
}

async function rewrite(from: string, to: string, changes?: DatabaseChanges): Promise<void> {
  const source = openDatabaseFile(from);
  await rewriteDatabase(new NodeDisk(), source.records(), to, changes);
  source.close();
}

test("the database has etcd's name, and that of an earlier release lies beside it", () => {
  expect(databasePaths("member/snap")).toEqual({ bbolt: "member/snap/db", lmdb: "member/snap/db.lmdb" });
});

test("a corrupt database is rejected and left alone", async () => {
  const damaged = new Uint8Array(20_000).fill(7);
  writeFileSync(join(directory, "db"), damaged);
  await expect(openMemberDatabase(directory)).rejects.toThrow(CorruptBackendError);
  expect(new Uint8Array(readFileSync(join(directory, "db")))).toEqual(damaged);
});

test.runIf(process.platform === "linux")(
  "an open database is locked as etcd locks it: others may read it, and none may write",
  async () => {
    const path = join(directory, "db");
    const codeOf = (mode: string): number | null => spawnSync("flock", ["-n", mode, path, "true"]).status;
    const backend = await openMemberDatabase(directory);
    expect(codeOf("-s")).toBe(0);
    expect(codeOf("-x")).toBe(1);
    const other = join(directory, "other");
    copyFileSync(path, other);
    await backend.checkFile(other);
    await backend.replaceWith(other);
    expect(codeOf("-x")).toBe(1);
    const view = await backend.openView();
    await backend.close();
    expect(codeOf("-x")).toBe(0);
    await view.close();
  },
);

test.runIf(process.platform === "linux")(
  "a database that another etcd has open is rejected untouched, also by programs that only read",
  async () => {
    const path = join(directory, "db");
    await (await openMemberDatabase(directory)).close();
    const { mtimeNs } = statSync(path, { bigint: true });
    const other = spawn("flock", [path, "cat"], { stdio: ["pipe", "ignore", "ignore"] });
    await until(() => spawnSync("flock", ["-n", "-s", path, "true"]).status === 1);
    await expect(openMemberDatabase(directory)).rejects.toThrow("EBUSY");
    expect(() => openDatabaseFile(path)).toThrow("in use by a running etcd");
    expect(statSync(path, { bigint: true }).mtimeNs).toBe(mtimeNs);
    const ended = new Promise((resolve) => other.once("exit", resolve));
    other.stdin.end();
    await ended;
    await (await openMemberDatabase(directory)).close();
  },
);

test("the journal of an in-memory server is read even with a torn tail, but not if it is corrupt", async () => {
  const journal = join(directory, "db.journal");
  copyFileSync(join(import.meta.dirname, "testdata/db.journal"), journal);
  const bytes = readFileSync(journal);
  await rewriteDatabase(new NodeDisk(), readMemoryJournal(journal), join(directory, "db"));
  const backend = await openMemberDatabase(directory);
  const revisions: string[] = [];
  backend.scanRevisions(0, 0, (main, sub, tombstone, value) => {
    revisions.push(`${main}.${sub}${tombstone ? "t" : ""} ${Buffer.from(value)}`);
  });
  expect(revisions).toHaveLength(19);
  expect(revisions.slice(2, 5)).toEqual(["3.1 record 3", "5.0t record 5", "6.1 record 6"]);
  expect(backend.get("meta", APPLIED_INDEX)).toEqual(new Uint8Array(indexValue(20)));
  expect(backend.get("lease", utf8("gone"))).toBeUndefined();
  expect(Buffer.from(backend.get("authUsers", utf8("n".repeat(1500)))!).toString()).toBe("long name");
  await backend.close();
  const records = (): number => [...readMemoryJournal(journal)].length;
  writeFileSync(journal, bytes.subarray(0, bytes.length - 1));
  expect(records()).toBe(22);
  bytes[100] ^= 1;
  writeFileSync(journal, bytes);
  expect(records).toThrow(CorruptBackendError);
});

test("a database is copied with changes", async () => {
  const path = join(directory, "one");
  const backend = await BboltBackend.open({ disk: new NodeDisk(), path });
  for (const bucket of BUCKET_NAMES) backend.put(bucket, utf8(`key of ${bucket}`), utf8("value"));
  for (let main = 1; main <= 20; main++)
    backend.appendRevision(main, 0, main % 5 === 0, utf8(`record ${main}`));
  backend.put("meta", APPLIED_INDEX, indexValue(20));
  await backend.commit();
  await backend.close();
  const target = join(directory, "db");
  await rewrite(path, target, {
    cleared: ["members"],
    entries: [
      { bucket: "members", key: utf8("b"), value: utf8("2") },
      { bucket: "members", key: utf8("a"), value: utf8("1") },
      { bucket: "meta", key: APPLIED_INDEX, value: null },
      { bucket: "meta", key: utf8("term"), value: indexValue(3) },
    ],
    emptyRevision: 1020,
  });
  const members: string[] = [];
  const meta: string[] = [];
  const revisions: string[] = [];
  const file = openDatabaseFile(target);
  for (const { bucket, key, value } of file.records()) {
    if (bucket === "members") members.push(`${Buffer.from(key)}=${Buffer.from(value)}`);
    if (bucket === "meta") meta.push(Buffer.from(key).toString());
    if (bucket === "key") revisions.push(`${Buffer.from(key).readBigUInt64BE(0)}:${value.length}`);
  }
  file.close();
  expect(members).toEqual(["a=1", "b=2"]);
  expect(meta).toEqual(["key of meta", "term"]);
  expect(revisions.slice(19)).toEqual(["20:9", "1020:0"]);
  // The source may be the target.
  await rewrite(target, target);
  expect(readdirSync(directory).sort()).toEqual(["db", "one"]);
});

test.for([
  ["this thread", 10],
  ["a worker thread", 2 << 20],
] as const)(
  "a commit in %s reaches the open database, even if another one has its name",
  async ([, bytes]) => {
    const [path, former] = [join(directory, "db"), join(directory, "former")];
    const backend = await openMemberDatabase(directory);
    renameSync(path, former);
    copyFileSync(former, path);
    const before = readFileSync(path);
    backend.appendRevision(2, 0, false, new Uint8Array(bytes));
    await backend.commit();
    await backend.close();
    expect(readFileSync(path).equals(before)).toBe(true);
    renameSync(former, path);
    const reopened = await openMemberDatabase(directory);
    expect(reopened.readRevision(2, 0)).toHaveLength(bytes);
    await reopened.close();
  },
);
