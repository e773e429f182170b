// Tests the guarantees of concurrent commits, and the effects of disk errors.

import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Panic, SeededRandom } from "#base";
import { openDescriptors, turns } from "#testing";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { CorruptImageError } from "../bbolt/format.js";
import { NodeDisk } from "../disk/index.js";
import { BboltBackend } from "./bbolt-backend.js";

const PATH = "/db";
const open = (disk: FaultyDisk): Promise<BboltBackend> =>
  BboltBackend.open({ disk, path: PATH, inProcess: true });
const value = Uint8Array.of(1);

test("a commit also makes durable the writes that a pending view has taken over", async () => {
  const disk = new FaultyDisk();
  const backend = await open(disk);
  backend.appendRevision(1, 0, false, value);
  const first = backend.commit();
  await Promise.resolve(); // the first commit is under way
  backend.appendRevision(2, 0, false, value);
  const view = backend.openView();
  await backend.commit();
  const reopened = await open(disk.crash(new SeededRandom(1)));
  expect(reopened.readRevision(2, 0)).toEqual(value);
  await Promise.allSettled([first, view]);
});

test("no transaction starts after one whose outcome is unknown", async () => {
  const disk = new FaultyDisk();
  const backend = await open(disk);
  backend.appendRevision(1, 0, false, value);
  await backend.commit();
  backend.appendRevision(2, 0, false, value);
  let syncs = 0;
  disk.plan = ({ kind }) => (kind === "datasync" && ++syncs === 2 ? { fail: "EIO" } : {});
  const view = backend.openView();
  const outcomes = await Promise.allSettled([backend.commit(), view, backend.commit(), backend.openView()]);
  for (const outcome of outcomes) expect(outcome).toMatchObject({ reason: expect.any(Panic) });
  await expect(backend.commit()).rejects.toThrow(Panic);
});

test("an unknown transaction outcome is remembered through an idle period", async () => {
  const disk = new FaultyDisk();
  const backend = await open(disk);
  backend.appendRevision(1, 0, false, value);
  await backend.commit();
  let syncs = 0;
  disk.plan = ({ kind }) => (kind === "datasync" && ++syncs === 2 ? { fail: "EIO" } : {});
  await expect(backend.defragment()).rejects.toThrow(Panic);
  await backend.rest();
  backend.appendRevision(2, 0, false, value);
  await expect(backend.commit()).rejects.toThrow(Panic);
});

test("a failed disk read stops the member, as corruption does", async () => {
  const disk = new FaultyDisk();
  const long = new Uint8Array(20_000).fill(1); // with pages of its own: a start reads those of the last one
  const backend = await open(disk);
  backend.appendRevision(1, 0, false, long);
  backend.appendRevision(2, 0, false, long);
  await backend.commit();
  await backend.close();
  const reopened = await open(disk);
  disk.plan = () => ({ fail: "EIO" });
  expect(() => reopened.readRevision(1, 0)).toThrow(Panic);
  disk.plan = () => ({});
  expect(reopened.readRevision(1, 0)).toEqual(long);
});

test("nothing is committed after a failed replacement, whichever file is in place", async () => {
  for (const kind of ["rename", "syncdir"]) {
    const disk = new FaultyDisk();
    const backend = await open(disk);
    backend.appendRevision(1, 0, false, value);
    await backend.commit();
    const image = await BboltBackend.open({ disk, path: "/image", inProcess: true });
    await image.close();
    backend.appendRevision(2, 0, false, value);
    disk.plan = (operation) => (operation.kind === kind ? { fail: "EIO" } : {});
    const outcomes = await Promise.allSettled([backend.replaceWith("/image"), backend.commit()]);
    disk.plan = () => ({});
    const reopened = await open(disk);
    expect(reopened.readRevision(2, 0), kind).toBeUndefined();
    for (const outcome of outcomes) expect(outcome).toMatchObject({ reason: expect.any(Panic) });
  }
});

test.runIf(process.platform === "linux")(
  "a thread that could not read the file is replaced at the next commit, and leaves nothing open",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "commits-"));
    const path = join(directory, "db");
    const backend = await BboltBackend.open({ disk: new NodeDisk(), path, inProcess: false });
    backend.appendRevision(1, 0, false, value);
    const content = readFileSync(path);
    truncateSync(path);
    await expect(backend.openView()).rejects.toThrow(CorruptImageError);
    writeFileSync(path, content);
    await backend.commit();
    await backend.rest();
    backend.appendRevision(2, 0, false, value);
    truncateSync(path);
    await expect(backend.commit()).rejects.toThrow(CorruptImageError);
    await backend.close();
    rmSync(directory, { recursive: true });
    expect(openDescriptors(directory)).toEqual([]);
  },
);

test("a small database that grows gets a thread for its commits, but not while a view is open", async () => {
  const directory = mkdtempSync(join(tmpdir(), "commits-"));
  const path = join(directory, "db");
  const disk = new NodeDisk();
  let threads = 0;
  const onThread = (): number => threads++;
  process.on("worker", onThread);
  const backend = await BboltBackend.open({ disk, path });
  backend.appendRevision(1, 0, false, value);
  const view = await backend.openView();
  const hash = await view.hash();
  threads = 0;
  const large = new Uint8Array(1 << 20).fill(7);
  backend.deleteRevision(1, 0);
  for (const main of [2, 3, 4]) {
    backend.appendRevision(main, 0, false, large);
    await backend.commit();
  }
  expect(threads).toBe(0);
  expect(await view.hash()).toBe(hash);
  await view.close();
  threads = 0;
  backend.appendRevision(5, 0, false, large);
  await backend.commit();
  process.off("worker", onThread);
  expect(threads).toBe(1);
  await backend.close();
  const again = await BboltBackend.open({ disk, path });
  expect([1, 2, 3, 4, 5].map((main) => again.readRevision(main, 0)?.length)).toEqual([
    undefined,
    ...Array(4).fill(1 << 20),
  ]);
  await again.close();
  rmSync(directory, { recursive: true });
});

test.each([true, false])(
  "a defragmentation waits for a view, as of a backup (brief: %s)",
  async (isBrief) => {
    const disk = new FaultyDisk();
    const backend = await open(disk);
    for (let main = 1; main <= 20; main++) backend.appendRevision(main, 0, false, new Uint8Array(1_000_000));
    await backend.commit();
    for (let main = 1; main <= 15; main++) backend.deleteRevision(main, 0);
    const view = await backend.openView(isBrief);
    const defragmented = backend.defragment();
    await turns();
    await view.close();
    await defragmented;
    expect((await disk.stat(PATH))?.size).toBeLessThan(8_000_000);
    await backend.close();
  },
);

test("a defragmentation frees disk space without waiting for more writes", async () => {
  const disk = new FaultyDisk();
  const backend = await open(disk);
  for (let main = 1; main <= 20; main++) {
    backend.appendRevision(main, 0, false, new Uint8Array(1_000_000));
    await backend.commit();
  }
  for (let main = 1; main <= 15; main++) backend.deleteRevision(main, 0);
  await backend.defragment();
  expect(backend.sizeOnDisk()).toBeLessThan(6_000_000);
  expect((await disk.stat(PATH))?.size).toBe(backend.sizeOnDisk());
  await backend.close();
});
