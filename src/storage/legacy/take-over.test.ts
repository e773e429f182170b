// Tests the migration of an earlier release's LMDB database to bbolt, with a power loss before each step.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { hexOf, SeededRandom, SILENT, uint64Bytes, utf8 } from "#base";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { CorruptBackendError } from "../backend/backend.js";
import { Changes } from "../bbolt/changes.js";
import { Database } from "../bbolt/testkit.js";
import { LmdbDatabase } from "./lmdb-database.js";
import { takeOverLmdb } from "./take-over.js";

const OLD = "/snap/db.lmdb";
const CURRENT = "/snap/db";
const IMAGE = "/snap/0000000000000007.snap.db";
const RELEASES = join(import.meta.dirname, "../../../test/compatibility/releases");

describe.each([
  ["4bf73d9", "one", 1],
  ["9cc1c08", "one", 2],
  ["9cc1c08", "m3", 3],
])("the database of release %s, member %s", (release, member, firstStep) => {
  let file = Buffer.alloc(0);
  let content: string[] = [];
  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), "take-over-"));
    const path = `./${member}/member/snap/db.lmdb`;
    execFileSync("tar", ["-xzf", join(RELEASES, `${release}.tar.gz`), "-C", folder, path]);
    file = readFileSync(join(folder, path));
    rmSync(folder, { recursive: true });
    const disk = await diskWith(file);
    const records = new LmdbDatabase(await disk.open(OLD, "r"), file.length).records();
    content = Array.from(records, ({ bucket, key, value }) => `${bucket} ${hexOf(key)} ${hexOf(value)}`);
    expect(content.length).toBeGreaterThan(30);
  });

  async function diskWith(bytes: Uint8Array): Promise<FaultyDisk> {
    const disk = new FaultyDisk();
    await disk.makeDirectory("/snap");
    const old = await disk.open(OLD, "w+");
    await old.write(0, bytes);
    await old.sync();
    await disk.syncDirectory("/snap");
    await disk.syncDirectory("/");
    return disk;
  }

  async function expectTakenOver(disk: FaultyDisk): Promise<void> {
    await takeOverLmdb(disk, "/snap", SILENT);
    expect(await disk.list("/snap")).toEqual(["db"]);
    await expectContent(disk, CURRENT);
  }

  async function expectContent(disk: FaultyDisk, path: string): Promise<void> {
    const { reader } = await Database.open(disk, path);
    const found: string[] = [];
    for (const bucket of reader.buckets())
      reader.scan(bucket, undefined, (key, value) => found.push(`${bucket} ${hexOf(key)} ${hexOf(value)}`));
    expect(found).toEqual(content);
    expect(reader.buckets()).toHaveLength(10);
  }

  test("is migrated completely, even after a power loss before any step", async () => {
    const whole = await diskWith(file);
    const before = whole.operations;
    await expectTakenOver(whole);
    const steps = whole.operations - before;
    // Each of the three has a third of the steps.
    for (let step = firstStep; step <= steps; step += 3) {
      const disk = await diskWith(file);
      const end = disk.operations + step;
      let after: FaultyDisk | undefined;
      disk.plan = ({ number }) => {
        if (number === end) after = disk.crash(new SeededRandom(step));
        return {};
      };
      await takeOverLmdb(disk, "/snap", SILENT).catch(() => {});
      await expectTakenOver(after ?? disk.crash(new SeededRandom(step)));
    }
  });

  test("is also migrated if it is a snapshot that the member had yet to install", async () => {
    const disk = await diskWith(file);
    const image = await disk.open(IMAGE, "w+");
    await image.write(0, file);
    await takeOverLmdb(disk, "/snap", SILENT);
    expect(await disk.list("/snap")).toHaveLength(2);
    await expectContent(disk, IMAGE);
  });

  test("is left alone when the disk is full or a bit in it has flipped", async () => {
    const full = await diskWith(file);
    full.failAt(8, "ENOSPC", true);
    await expect(takeOverLmdb(full, "/snap", SILENT)).rejects.toThrow("ENOSPC");
    full.plan = () => ({});
    await expectTakenOver(full);
    const random = new SeededRandom(1);
    let refused = 0;
    for (let i = 0; i < 30; i++) {
      const disk = await diskWith(file);
      disk.corrupt(OLD, random.below(file.length), 1 << random.below(8));
      await takeOverLmdb(disk, "/snap", SILENT).then(
        () => expectTakenOver(disk),
        (error) => {
          expect(error).toBeInstanceOf(CorruptBackendError);
          refused++;
        },
      );
    }
    expect(refused).toBeGreaterThan(0);
  });

  test("is superseded by a file that has applied more of the log", async () => {
    for (const [index, isNewer] of [
      [1, false],
      [1_000_000, true],
    ] as const) {
      const disk = await diskWith(file);
      const database = await Database.open(disk, CURRENT);
      const changes = new Changes();
      changes.put("meta", utf8("consistent_index"), uint64Bytes(index));
      await database.commit(changes);
      await database.close();
      if (!isNewer) await expectTakenOver(disk);
      else {
        await takeOverLmdb(disk, "/snap", SILENT);
        expect(await disk.list("/snap")).toEqual(["db"]);
        const kept = await Database.open(disk, CURRENT);
        expect(kept.reader.buckets()).toEqual(["meta"]);
      }
    }
  });
});
