// Compares the database engine with a sorted map under random transactions. The disk loses power and fills
// up, and etcd's own bbolt library uses the file in between. The engine, the reopened file and the library
// must all read the map's content, and the library's consistency check must pass.
//
//   BBOLT_SEEDS=1000 npx vitest run --project main test/compatibility/interop/bbolt-engine.slow.test.ts
//
// BBOLT_SEEDS=7:8 runs only seed 7.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Random, SeededRandom } from "#base";
import { FaultyDisk } from "../../../src/sim/disk/faulty-disk.js";
import { Changes } from "../../../src/storage/bbolt/changes.js";
import { Database } from "../../../src/storage/bbolt/testkit.js";
import { have } from "../../support/index.js";
import { BboltLibrary, type Content, hex, type LibraryChange } from "./bbolt-library.js";

const [FIRST, LAST] = seedRange(process.env.BBOLT_SEEDS ?? "5");
const TRANSACTIONS = 40;
const PATH = "/db";
const BUCKETS = ["auth", "key", "lease", "meta"];
/** The part of a revision's key that tells records apart. */
const REVISION_KEY = 17;

describe.runIf(have("go"))(
  "the engine and etcd's library",
  { timeout: 60_000 + 1000 * (LAST - FIRST) },
  () => {
    let folder = "";
    let library: BboltLibrary;
    beforeAll(() => {
      folder = mkdtempSync(join(tmpdir(), "bbolt-engine-"));
      library = new BboltLibrary(folder);
    });
    afterAll(() => {
      library?.close();
      rmSync(folder, { recursive: true, force: true });
    });

    test(`agree on seeds ${FIRST} to ${LAST - 1}`, async () => {
      for (let seed = FIRST; seed < LAST; seed++) {
        const run = new Run(new SeededRandom(seed), library, join(folder, "db"));
        await run.play().catch((error: unknown) => {
          throw new Error(`seed ${seed}, transaction ${run.transactions}`, { cause: error });
        });
      }
    });
  },
);

class Run {
  transactions = 0;
  private disk = new FaultyDisk();
  private content = new SortedMap();
  private revision = 1;
  /** Short values share pages, those of more than a kilobyte share runs of pages. */
  private readonly usualBytes: number;

  constructor(
    private readonly random: Random,
    private readonly library: BboltLibrary,
    /** A real file for the library. */
    private readonly file: string,
  ) {
    this.usualBytes = random.below(2) === 0 ? 300 : 6000;
  }

  async play(): Promise<void> {
    let database = await Database.open(this.disk, PATH);
    for (; this.transactions < TRANSACTIONS; this.transactions++) {
      const changes = this.draw();
      const next = this.content.with(changes);
      const kind = this.random.below(10);
      if (kind === 0) {
        database = await this.losePower(database, changes, next);
      } else if (kind === 1) {
        await database.close();
        await this.handOver(changes, next);
        database = await Database.open(this.disk, PATH);
      } else {
        if (kind === 2) await this.fillUp(database, changes);
        await database.commit(changesOf(changes));
        this.content = next;
      }
      expectSame(contentOf(database), this.content);
    }
    await database.close();
    await this.handOver([], this.content);
  }

  /** Cuts the power at one of the operations of a commit: the transaction is there whole or not at all. */
  private async losePower(
    database: Database,
    changes: readonly LibraryChange[],
    next: SortedMap,
  ): Promise<Database> {
    const { disk } = this;
    let after: FaultyDisk | undefined;
    let left = 1 + this.random.below(8);
    disk.plan = () => {
      if (--left === 0) after = disk.crash(this.random);
      return {};
    };
    const isDone = await database.commit(changesOf(changes)).then(
      () => true,
      () => false,
    );
    this.disk = after ?? disk.crash(this.random);
    const reopened = await Database.open(this.disk, PATH);
    const found = contentOf(reopened);
    if (isDone || found.join() !== this.content.lines().join()) this.content = next;
    return reopened;
  }

  /** One operation of a commit finds no space: nothing has changed, and the same commit may succeed later. */
  private async fillUp(database: Database, changes: readonly LibraryChange[]): Promise<void> {
    this.disk.failAt(1, "ENOSPC");
    await expect(database.commit(changesOf(changes))).rejects.toThrow("ENOSPC");
    this.disk.plan = () => ({});
    expectSame(contentOf(database), this.content);
  }

  /** Lets the library read the file and, if there are changes, write to it. */
  private async handOver(changes: readonly LibraryChange[], next: SortedMap): Promise<void> {
    const file = await this.disk.open(PATH, "r+");
    writeFileSync(this.file, await file.read(0, await file.size()));
    expectSame(await this.library.visit(this.file), this.content);
    if (changes.length > 0) expectSame(await this.library.visit(this.file, changes), next);
    this.content = next;
    const written = readFileSync(this.file);
    await file.truncate(written.length);
    await file.write(0, written);
    await file.sync();
    await file.close();
  }

  /**
   * A transaction of one of the kinds that a member has: writes at the right edge, compactions, small
   * buckets.
   */
  private draw(): LibraryChange[] {
    const { random } = this;
    const changes: LibraryChange[] = [];
    for (let left = random.below(random.below(3) === 0 ? 400 : 20); left >= 0; left--) {
      changes.push({ bucket: "key", key: this.nextRevision(), value: this.drawValue() });
    }
    const written = this.content.keysOf("key");
    if (random.below(3) === 0) {
      const share = random.float();
      for (const key of written) if (random.float() < share) changes.push({ bucket: "key", key });
    }
    for (let left = random.below(12); left > 0; left--) {
      const bucket = BUCKETS[random.below(BUCKETS.length)];
      if (bucket === "key") continue;
      const known = this.content.keysOf(bucket);
      const isKnown = known.length > 0 && random.below(2) === 0;
      const key = isKnown
        ? known[random.below(known.length)]
        : this.drawBytes(1 + random.below(random.below(9) === 0 ? 3000 : 30));
      changes.push(
        isKnown && random.below(2) === 0 ? { bucket, key } : { bucket, key, value: this.drawValue() },
      );
    }
    return changes;
  }

  private nextRevision(): Uint8Array {
    const isTombstone = this.random.below(8) === 0;
    const key = Buffer.alloc(isTombstone ? REVISION_KEY + 1 : REVISION_KEY);
    key.writeUInt32BE(this.revision++, 4);
    key.write("_", 8);
    if (isTombstone) key.write("t", REVISION_KEY);
    return key;
  }

  private drawValue(): Uint8Array {
    const { random } = this;
    const length = random.below(30) === 0 ? random.below(30_000) : random.below(this.usualBytes);
    return this.drawBytes(length);
  }

  private drawBytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length).fill(this.random.below(256));
    for (let i = 0; i < Math.min(8, length); i++) bytes[i] = this.random.below(256);
    return bytes;
  }
}

/** What the file should hold. */
class SortedMap {
  private readonly buckets = new Map<string, Map<string, { key: Uint8Array; value: Uint8Array }>>();

  with(changes: readonly LibraryChange[]): SortedMap {
    const next = new SortedMap();
    for (const [name, entries] of this.buckets) next.buckets.set(name, new Map(entries));
    for (const { bucket, key, value } of changes) {
      const entries = next.buckets.get(bucket) ?? new Map();
      next.buckets.set(bucket, entries);
      if (value === undefined) entries.delete(hex(key));
      else entries.set(hex(key), { key, value });
    }
    return next;
  }

  keysOf(bucket: string): Uint8Array[] {
    return [...(this.buckets.get(bucket)?.values() ?? [])].map(({ key }) => key);
  }

  lines(): Content {
    return [...this.buckets.keys()].sort().flatMap((name) => {
      const entries = this.buckets.get(name)!;
      const lines = [...entries.keys()].sort().map((key) => `${key} ${hex(entries.get(key)!.value)}`);
      return [`bucket ${name}`, ...lines];
    });
  }
}

/** Thousands of lines: they are compared one by one only if they differ. */
function expectSame(found: Content, expected: SortedMap): void {
  const lines = expected.lines();
  if (found.join() !== lines.join()) expect(found).toEqual(lines);
}

function changesOf(changes: readonly LibraryChange[]): Changes {
  const all = new Changes();
  for (const { bucket, key, value } of changes) {
    if (value === undefined) all.delete(bucket, key);
    else all.put(bucket, key, value);
  }
  return all;
}

function contentOf({ reader }: Database): Content {
  return reader.buckets().flatMap((name) => {
    const lines = [`bucket ${name}`];
    reader.scan(name, undefined, (key, value) => {
      lines.push(`${hex(key)} ${hex(value)}`);
    });
    return lines;
  });
}

function seedRange(text: string): [number, number] {
  const [first, last] = text.split(":").map(Number);
  return last === undefined ? [0, first] : [first, last];
}
