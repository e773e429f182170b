// Tests what a crash and a failed fsync leave on the disk. storage/disk/disk.test.ts covers what this disk
// has in common with the others.

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { DiskError, SeededRandom, utf8, utf8Text } from "#base";
import { cases } from "#testing";
import { FaultyDisk } from "./faulty-disk.js";

async function codeOf(work: Promise<unknown>): Promise<string> {
  try {
    await work;
    return "";
  } catch (error) {
    if (error instanceof DiskError) return error.code;
    throw error;
  }
}

describe("the crash model", () => {
  /** A file whose sectors each hold the number of the write that made them. */
  async function sectors(disk: FaultyDisk, name: string): Promise<number[]> {
    const file = await disk.open(`/${name}`, "r");
    const bytes = await file.read(0, await file.size());
    const found: number[] = [];
    for (let at = 0; at < bytes.length; at += 512) {
      const sector = bytes.subarray(at, at + 512);
      expect(new Set(sector).size, "a sector is never torn itself").toBe(1);
      found.push(sector[0]);
    }
    return found;
  }

  type Step = { kind: "write"; sector: number; count: number } | { kind: "sync" | "failed-sync" };
  const steps: fc.Arbitrary<Step[]> = fc.array(
    fc.oneof(
      fc.record({
        kind: fc.constant("write" as const),
        sector: fc.integer({ min: 0, max: 30 }),
        count: fc.integer({ min: 1, max: 12 }),
      }),
      fc.record({ kind: fc.constantFrom("sync" as const, "failed-sync" as const) }),
    ),
    { maxLength: 25 },
  );

  test("a sector holds what the last successful fsync saved or a later write, and what an fsync lost is gone", async () => {
    await fc.assert(
      fc.property(steps, fc.integer(), async (list, seed) => {
        const disk = new FaultyDisk();
        const file = await disk.open("/f", "w+");
        await disk.syncDirectory("/");
        const model = Array.from({ length: 50 }, () => ({ visible: 0, durable: 0, since: [] as number[] }));
        let mark = 0;
        for (const step of list) {
          if (step.kind === "write") {
            mark = (mark % 250) + 1;
            await file.write(step.sector * 512, new Uint8Array(step.count * 512).fill(mark));
            for (const sector of model.slice(step.sector, step.sector + step.count)) {
              sector.visible = mark;
              sector.since.push(mark);
            }
            continue;
          }
          disk.plan = () => (step.kind === "sync" ? {} : { fail: "EIO" });
          expect(await codeOf(file.datasync())).toBe(step.kind === "sync" ? "" : "EIO");
          disk.plan = () => ({});
          for (const sector of model) {
            const last = sector.since.pop();
            if (step.kind === "sync" && last !== undefined) sector.durable = last;
            sector.since = [];
          }
        }
        const size = await file.size();
        expect(await sectors(disk, "f")).toEqual(model.slice(0, size / 512).map(({ visible }) => visible));
        const image = disk.crash(new SeededRandom(seed));
        (await sectors(image, "f")).forEach((found, at) => {
          expect([model[at].durable, ...model[at].since], `sector ${at}`).toContain(found);
        });
      }),
      { numRuns: cases(60) },
    );
  });

  test("directory changes survive up to some point, and a rename is atomic", async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < cases(40); seed++) {
      const disk = new FaultyDisk();
      for (const directory of ["/a", "/b"]) await disk.makeDirectory(directory);
      const file = await disk.open("/a/old", "w+");
      await file.write(0, utf8("content"));
      await file.sync();
      for (const directory of ["/", "/a", "/b"]) await disk.syncDirectory(directory);
      await disk.rename("/a/old", "/b/new");
      await (await disk.open("/a/later", "w+")).close();
      const image = disk.crash(new SeededRandom(seed));
      const names = [...(await image.list("/a")), ...(await image.list("/b"))];
      seen.add(names.join(" "));
      expect(names.filter((name) => name === "old" || name === "new").length).toBe(1);
      const kept = names.includes("new") ? "/b/new" : "/a/old";
      expect(utf8Text(await (await image.open(kept, "r")).read(0, 10))).toBe("content");
    }
    expect([...seen].sort()).toEqual(["later new", "new", "old"]);
  });

  test("the same seed gives the same disk", async () => {
    const images = await Promise.all(
      [1, 1].map(async (seed) => {
        const disk = new FaultyDisk();
        const file = await disk.open("/f", "w+");
        await disk.syncDirectory("/");
        for (let i = 0; i < 40; i++) await file.write(i * 700, new Uint8Array(700).fill(i));
        const image = disk.crash(new SeededRandom(seed));
        return (await image.open("/f", "r")).read(0, 100_000);
      }),
    );
    expect(images[0]).toEqual(images[1]);
  });

  test("a dead disk fails everything; delayed operations complete when they are told to", async () => {
    const disk = new FaultyDisk();
    const waiting: (() => void)[] = [];
    const file = await disk.open("/f", "w+");
    disk.plan = () => ({ delay: (complete) => waiting.push(complete) });
    let isDone = false;
    const write = file.write(0, utf8("x")).then(() => {
      isDone = true;
    });
    await Promise.resolve();
    expect(isDone).toBe(false);
    waiting[0]();
    await write;
    const image = disk.crash(new SeededRandom(1));
    expect(await codeOf(file.write(0, utf8("y")))).toBe("EIO");
    expect(() => file.writeSync(0, utf8("y"))).toThrow(DiskError);
    expect(await codeOf(disk.list("/"))).toBe("EIO");
    await image.list("/");
  });
});
