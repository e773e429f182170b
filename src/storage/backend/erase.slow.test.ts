// Tests that a defragmentation leaves no deleted record in the file, and that it damages neither the other
// records nor a snapshot, whatever interrupts it.

import { expect, test } from "vitest";
import { concatBytes, latin1Text, SeededRandom, utf8 } from "#base";
import { seeds, turns } from "#testing";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { readText } from "../disk/whole-file.js";
import type { BackendView } from "./backend.js";
import { BboltBackend } from "./bbolt-backend.js";

const PATH = "/db";
const open = (disk: FaultyDisk): Promise<BboltBackend> =>
  BboltBackend.open({ disk, path: PATH, inProcess: true });
const hasTraces = async (disk: FaultyDisk): Promise<boolean> =>
  (await readText(disk, PATH))!.includes("GONE");

/** Deletes records between larger ones, which do not fit into the gaps. */
async function fragment(backend: BboltBackend, random: SeededRandom, pairs = 12): Promise<void> {
  for (let pair = 1; pair <= pairs; pair++) {
    backend.appendRevision(pair, 0, false, utf8(`kept${pair % 10}`.repeat(9000)));
    backend.appendRevision(pair, 1, false, utf8("GONE".repeat(1 + random.below(9000))));
    if (random.below(4) === 0) await backend.commit();
  }
  backend.put("authUsers", utf8("GONE"), utf8("GONE"));
  await backend.commit();
  for (let pair = 1; pair <= pairs; pair++) backend.deleteRevision(pair, 1);
  backend.delete("authUsers", utf8("GONE"));
  await backend.commit();
}

function contentOf(backend: BboltBackend): string[] {
  const records: string[] = [];
  backend.scanRevisions(
    0,
    0,
    (main, sub, _, value) => void records.push(`${main}.${sub} ${latin1Text(value)}`),
  );
  return records;
}

/** Reads and closes the view. The export verifies the checksum of every page. */
async function download(view: BackendView): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of (await view.exportSnapshot()).chunks) chunks.push(chunk.slice());
  await view.close();
  return latin1Text(concatBytes(chunks));
}

/** Returns a fragmented database, and the number of disk operations that its defragmentation takes. */
async function prepare(
  random: SeededRandom,
): Promise<{ original: FaultyDisk; kept: string[]; steps: number }> {
  const original = new FaultyDisk();
  await fragment(await open(original), random);
  expect(await hasTraces(original)).toBe(true);
  const disk = original.clone();
  const backend = await open(disk);
  const kept = contentOf(backend);
  const before = disk.operations;
  await backend.defragment();
  return { original, kept, steps: disk.operations - before };
}

/** Every one of the last operations, which erase, and some of the earlier ones. */
function momentsOf(steps: number, random: SeededRandom): number[] {
  return Array.from({ length: 24 }, (_, i) => (i < 16 ? steps - i : 1 + random.below(steps)));
}

test.each(seeds(1, 3))(
  "a crash or a full disk loses nothing, and a retry erases durably (seed %i)",
  async (seed) => {
    const random = new SeededRandom(seed);
    const { original, kept, steps } = await prepare(random);
    for (const moment of momentsOf(steps, random)) {
      let disk = original.clone();
      const interrupted = await open(disk);
      disk.failAt(moment, "ENOSPC", true);
      await expect(interrupted.defragment()).rejects.toThrow();
      disk = random.below(2) === 0 ? disk.crash(random) : disk.kill();
      await (await open(disk)).defragment();
      disk = disk.crash(random);
      expect(await hasTraces(disk), `operation ${moment}`).toBe(false);
      expect(contentOf(await open(disk))).toEqual(kept);
    }
  },
);

test.each(seeds(1, 2))("a snapshot that begins meanwhile stays whole (seed %i)", async (seed) => {
  const random = new SeededRandom(seed);
  const { original, steps } = await prepare(random);
  for (const moment of momentsOf(steps, random)) {
    const disk = original.clone();
    const backend = await open(disk);
    const at = disk.operations + moment;
    const reached = new Promise<void>((resolve) => {
      disk.plan = ({ number }) => {
        if (number === at) resolve();
        return {};
      };
    });
    const defragmented = backend.defragment();
    await reached;
    const view = backend.openView();
    backend.deleteRevision(3, 0);
    await backend.commit();
    await turns();
    const snapshot = await download(await view);
    await defragmented;
    expect([snapshot.includes("kept3"), snapshot.includes("GONE")]).toEqual([true, false]);
    expect(await hasTraces(disk), `operation ${moment}`).toBe(false);
  }
});

test("a record that an earlier snapshot shows is erased after its download", async () => {
  const disk = new FaultyDisk();
  const backend = await open(disk);
  backend.appendRevision(0, 0, false, utf8("GONE".repeat(8000)));
  const view = await backend.openView();
  await fragment(backend, new SeededRandom(1));
  backend.deleteRevision(0, 0);
  const defragmented = backend.defragment();
  await turns();
  expect((await download(view)).includes("GONE".repeat(8000))).toBe(true);
  await defragmented;
  expect(await hasTraces(disk)).toBe(false);
});

test("erasing takes several commits if necessary, and continues without a restart after a full disk", async () => {
  const disk = new FaultyDisk();
  const backend = await open(disk);
  await fragment(backend, new SeededRandom(1), 300);
  disk.plan = ({ kind }) => (kind === "write" ? { fail: "ENOSPC" } : {});
  await expect(backend.defragment()).rejects.toThrow("ENOSPC");
  disk.plan = () => ({});
  await backend.defragment();
  expect(backend.sizeOnDisk() - backend.sizeInUse()).toBeGreaterThan(2 << 20);
  expect(await hasTraces(disk)).toBe(false);
});

test("a defragmentation that the shutdown interrupts does not report success", async () => {
  const backend = await open(new FaultyDisk());
  await Promise.all([expect(backend.defragment()).rejects.toThrow("was closed"), backend.close()]);
});
