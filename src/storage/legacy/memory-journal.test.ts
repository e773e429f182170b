// Tests the migration of the journal that the first release's in-memory servers kept.

import { readdirSync, writeFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { crc32c, utf8 } from "#base";
import { recordingLogger, testDirectory } from "#testing";
import { Database } from "../bbolt/testkit.js";
import { MemoryDisk, NodeDisk } from "../disk/index.js";
import type { LmdbEntry } from "./lmdb-tree.js";
import { readMemoryJournal } from "./memory-journal.js";
import { takeOverOldDatabase } from "./take-over.js";
import { bucketEntry, revisionEntry, shown } from "./testkit.js";

function operation(kind: number, [key, value]: LmdbEntry): Buffer {
  return Buffer.concat([Buffer.of(kind, 0, key.length, 0, value.length, 0, 0, 0), key, value]);
}

const put = (key: string, value: string): Buffer => operation(1, bucketEntry(9, key, value));
const remove = (key: string): Buffer => operation(2, [Buffer.from(`\x09${key}`), Buffer.alloc(0)]);

function frame(number: number, operations: Buffer[], magic = "JRNL"): Buffer {
  const body = Buffer.concat(operations);
  const head = Buffer.alloc(16);
  head.write(magic);
  head.writeUInt32LE(number, 4);
  head.writeUInt32LE(body.length, 8);
  head.writeUInt32LE(crc32c(0, Buffer.concat([head.subarray(0, 12), body])), 12);
  return Buffer.concat([head, body]);
}

function read(...frames: Buffer[]): string[] {
  const path = `${testDirectory()}/db.journal`;
  writeFileSync(path, Buffer.concat(frames));
  return shown(readMemoryJournal(path));
}

const FIRST = frame(1, [put("a", "1")]);
const SECOND = frame(2, [put("b", "JRNL, as a frame begins")]);
const flipped = (bytes: Buffer): Buffer => Buffer.from(bytes).fill(0xff, 20, 21);

test("puts and deletes are replayed in order, and the records are sorted", () => {
  const revisions = [0x81, 0x80].map((main) => operation(1, revisionEntry(main, "r")));
  expect(
    read(frame(1, [...revisions, put("b", "1"), put("c", "2")]), frame(2, [remove("c"), put("b", "3")])),
  ).toEqual(["key 128=r", "key 129=r", "meta b=3"]);
});

test("an empty journal has no records", () => {
  expect(read()).toEqual([]);
});

test.each([
  ["ends within its header", SECOND.subarray(0, 6)],
  ["ends within its body", SECOND.subarray(0, -1)],
  ["ends just after a magic number in a value", SECOND.subarray(0, SECOND.lastIndexOf("JRNL") + 4)],
  ["has a wrong checksum", flipped(SECOND)],
  ["has another magic number", frame(2, [put("b", "2")], "JRNX")],
  ["has the wrong number", frame(3, [put("b", "2")])],
])("a last frame that %s is dropped", (_, last) => {
  expect(read(FIRST, last)).toEqual(["meta a=1"]);
});

test.each([
  ["a transaction", frame(3, [put("c", "3")])],
  ["an empty transaction", frame(3, [])],
])("a corrupt frame before %s is reported with its position", (_, last) => {
  expect(() => read(FIRST, flipped(SECOND), last)).toThrow(
    `db.journal is damaged: an unreadable transaction before a good one (position ${FIRST.length}).`,
  );
});

test("a start converts the journal to a database, and removes it durably", async () => {
  const [directory, disk, { logger, lines }] = [testDirectory(), new NodeDisk(), recordingLogger()];
  const path = `${directory}/db.journal`;
  writeFileSync(path, FIRST);
  const synced: string[][] = [];
  vi.spyOn(disk, "syncDirectory").mockImplementation(async (at) => void synced.push(readdirSync(at)));
  await takeOverOldDatabase(disk, directory, logger);
  expect(synced.at(-1)).toEqual(["db"]);
  expect(lines).toEqual([["info", "took over the journal of a server that ran in memory", { path }]]);
  const database = await Database.open(disk, `${directory}/db`);
  expect(database.reader.get("meta", utf8("a"))).toEqual(utf8("1"));
  await database.close();
});

test("a start without a journal does nothing", async () => {
  const { logger, lines } = recordingLogger();
  await takeOverOldDatabase(new MemoryDisk(), testDirectory(), logger);
  expect(lines).toEqual([]);
});
