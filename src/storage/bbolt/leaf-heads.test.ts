// Tests the file that holds the leaves of the revision log without their values: what it saves, and that a
// stale or corrupt one never changes the records that a walk visits.

import { expect, test } from "vitest";
import { crc32c, type DiskFile, runSteps } from "#base";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { exchangeMain, revisionKey } from "../backend/exchange.js";
import { readFile, trackOpenFiles } from "../testkit.js";
import { Changes } from "./changes.js";
import { LeafHeads, saveHeads } from "./leaf-heads.js";
import { Database, leavesOf, range, store } from "./testkit.js";

/** Four records with a value of this length fill a leaf. */
const LARGE = 940;
const LEASE = Buffer.of(0x30, 7);

/** Encodes a protobuf field of bytes, with a length of four bytes. */
function field(tag: number, length: number, fill: number): Buffer {
  const head = [0, 7, 14, 21].map((shift) => ((length >> shift) & 0x7f) | (shift < 21 ? 0x80 : 0));
  return Buffer.concat([Buffer.of(tag, ...head), Buffer.alloc(length, fill)]);
}

class Subject {
  private constructor(
    readonly disk: FaultyDisk,
    readonly database: Database,
    readonly file: DiskFile,
    private readonly valueBytes: number,
    private readonly keyBytes: number,
  ) {}

  /** Creates a database with the revisions from 1 to `count`, and saves its heads. */
  static async of(count: number, valueBytes = LARGE, keyBytes = 3): Promise<Subject> {
    const disk = new FaultyDisk();
    const database = await Database.open(disk, "/db");
    const subject = new Subject(disk, database, await disk.open("/db", "r"), valueBytes, keyBytes);
    await subject.change(range(1, count + 1), []);
    await subject.save();
    return subject;
  }

  async change(added: number[], deleted: number[]): Promise<void> {
    const changes = new Changes();
    for (const main of added) changes.put("key", revisionKey(main), this.recordOf(main, true));
    for (const main of deleted) changes.delete("key", revisionKey(main));
    await this.database.commit(changes);
  }

  save(path = "/heads"): Promise<void> {
    return saveHeads(this.file, this.database.reader.pin(true).state, this.disk, path);
  }

  /** Checks each record, and returns its revision, which is negative if the record came without its value. */
  async walk(): Promise<number[]> {
    const seen: number[] = [];
    const heads = new LeafHeads(await this.disk.open("/heads", "r"));
    const walk = heads.walk(this.database.reader, (bytes, key, value, end, leftOut = 0) => {
      const main = exchangeMain(bytes, key);
      const isRight = this.recordOf(main, leftOut === 0).equals(bytes.subarray(value, end));
      expect([isRight, value - key, leftOut]).toEqual([true, 17, leftOut && this.valueBytes + 5]);
      seen.push(leftOut === 0 ? main : -main);
    });
    runSteps(walk);
    return seen;
  }

  private recordOf(main: number, hasValue: boolean): Buffer {
    const value = hasValue ? [field(0x2a, this.valueBytes, 0xee)] : [];
    return Buffer.concat([field(0x0a, this.keyBytes, main), ...value, LEASE]);
  }
}

const cached = (from: number, to: number): number[] => range(from, to).map((main) => -main);

function blockOf(content: Buffer): Buffer {
  const head = Buffer.from("HDS1\0\0\0\0\0\0\0\0");
  head.writeUInt32LE(content.length, 4);
  head.writeUInt32LE(crc32c(0, content), 8);
  return Buffer.concat([head, content]);
}

test("records with large values are visited without them", async () => {
  expect(await (await Subject.of(12)).walk()).toEqual(cached(1, 13));
});

test("leaves with small values are listed with their checksums alone, and are read from the database", async () => {
  const subject = await Subject.of(54, 100);
  const { reader } = subject.database;
  const leaves = leavesOf(reader, "key").flatMap((page) => [page, reader.entryOf(page)!, 0]);
  expect(await readFile(subject.disk, "/heads")).toEqual(
    blockOf(Buffer.from(Uint32Array.from(leaves).buffer)),
  );
  expect(await subject.walk()).toEqual(range(1, 55));
});

test.each([
  ["shrinks to an eighth", 3400, 456, [-1, -2]],
  ["shrinks a little less", 3400, 457, [1, 2]],
  ["has 2 MiB", 2 ** 21 - 100, 3, [-1, -2]],
  ["has more than 2 MiB", 2 ** 21, 3, [1, 2]],
])("whether a leaf that %s is cached follows from its size", async (_, valueBytes, keyBytes, seen) => {
  expect(await (await Subject.of(2, valueBytes, keyBytes)).walk()).toEqual(seen);
});

test("a revision log of one leaf leaves the file empty", async () => {
  const subject = await Subject.of(3);
  expect([(await subject.disk.stat("/heads"))?.size, await subject.walk()]).toEqual([0, [1, 2, 3]]);
});

test("leaves that have changed since the save are read from the database, and only those", async () => {
  const subject = await Subject.of(24);
  await subject.change([25], [1, 2, 3, 4, 5, 13]);
  expect(await subject.walk()).toEqual([
    6,
    7,
    8,
    ...cached(9, 13),
    14,
    15,
    16,
    ...cached(17, 21),
    ...range(21, 26),
  ]);
});

test.each([LARGE, 100])(
  "a save reads no leaf that the old file has (values of %i bytes)",
  async (valueBytes) => {
    const subject = await Subject.of(60, valueBytes);
    const { disk } = subject;
    await subject.change([61], []);
    await subject.save("/fresh");
    disk.corrupt("/db", leavesOf(subject.database.reader, "key")[1] * 4096 + 100, 1);
    const files = trackOpenFiles(disk);
    await subject.save();
    expect(files()).toHaveLength(0);
    expect((await readFile(disk, "/heads")).equals(await readFile(disk, "/fresh"))).toBe(true);
  },
);

test("a failed save leaves only the old file", async () => {
  const subject = await Subject.of(12);
  subject.disk.plan = ({ kind }) => (kind === "datasync" ? { fail: "ENOSPC" } : {});
  await expect(subject.save()).rejects.toThrow("ENOSPC");
  expect([await subject.disk.list("/"), await subject.walk()]).toEqual([["db", "heads"], cached(1, 13)]);
});

const flip = (at: number) => (block: Buffer) => block.map((byte, i) => (i === at ? byte ^ 0x40 : byte));
/** The offset of the first key in a block: after the heads of the block, the leaf and its page, and four elements. */
const FIRST_KEY = 12 + 12 + 16 + 4 * 16;

test.each<[string, (block: Buffer) => Uint8Array, number[]]>([
  ["is intact", (block) => block, cached(5, 13)],
  ["has another magic number", flip(0), range(5, 13)],
  ["claims a gigabyte", flip(7), range(5, 13)],
  ["has a wrong checksum", flip(8), range(5, 13)],
  ["ends in its head", (block) => block.subarray(0, 11), range(5, 13)],
  ["ends in its content", (block) => block.subarray(0, -1), range(5, 13)],
  ["is empty", () => blockOf(Buffer.of()), range(5, 13)],
  [
    "has a leaf with the right checksum, but another first key",
    (block) => blockOf(Buffer.from(flip(FIRST_KEY)(block).subarray(12))),
    [...range(5, 9), ...cached(9, 13)],
  ],
])("every record is visited if the second block %s", async (_, damage, rest) => {
  const subject = await Subject.of(12);
  const leaves = (await readFile(subject.disk, "/heads")).subarray(12);
  const [first, second] = [leaves.subarray(0, leaves.length / 3), leaves.subarray(leaves.length / 3)].map(
    blockOf,
  );
  await store(subject.disk, "/heads", Buffer.concat([first, damage(second)]));
  expect(await subject.walk()).toEqual([...cached(1, 5), ...rest]);
});

test("an unreadable file is ignored, but an error that is not the disk's is passed on", async () => {
  const subject = await Subject.of(12);
  const isHeads = (kind: string, path: string) => kind === "read" && path === "/heads";
  subject.disk.plan = ({ kind, path }) => (isHeads(kind, path) ? { fail: "EIO" } : {});
  expect(await subject.walk()).toEqual(range(1, 13));
  subject.disk.plan = ({ kind, path }) => (isHeads(kind, path) ? expect.unreachable("a bug") : {});
  await expect(subject.walk()).rejects.toThrow("a bug");
});
