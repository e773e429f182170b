// Tests when `keys.heads` is not written or read. server/leaf-cache.slow.test.ts tests its content.

import { describe, expect, test, vi } from "vitest";
import { type DiskFile, SILENT, utf8 } from "#base";
import { recordingLogger } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import type { BackendView } from "./backend/backend.js";
import { revisionKey } from "./backend/exchange.js";
import { rewriteDatabase } from "./backend/rewrite.js";
import { MemoryDisk, replaceFile } from "./disk/index.js";
import { LeafCache } from "./leaf-cache.js";
import { trackOpenFiles } from "./testkit.js";

const PATH = "/keys.heads";

async function cacheWithFiles() {
  const disk = new FaultyDisk();
  for (const path of [PATH, `${PATH}.new`]) await replaceFile(disk, path, utf8("heads"));
  const warn = vi.fn();
  return { disk, warn, cache: new LeafCache(disk, PATH, { ...SILENT, warn }) };
}

test("the backend has the file only during the read, and an unfinished one is removed", async () => {
  const { disk, cache } = await cacheWithFiles();
  const backend = { leafCache: undefined as DiskFile | undefined };
  expect(await cache.use(backend, () => backend.leafCache?.path)).toBe(PATH);
  expect([backend.leafCache, await disk.list("/")]).toEqual([undefined, ["keys.heads"]]);
});

test("a file that cannot be opened causes only a warning", async () => {
  const { disk, cache, warn } = await cacheWithFiles();
  disk.plan = ({ kind }) => (kind === "open" ? { fail: "EIO" } : {});
  const backend = { leafCache: undefined };
  expect(await cache.use(backend, () => backend.leafCache ?? "without")).toBe("without");
  expect(warn.mock.calls).toEqual([[expect.stringContaining("cannot read"), { error: expect.any(Error) }]]);
});

test("a removal includes the unfinished file", async () => {
  const { disk, cache } = await cacheWithFiles();
  await cache.remove();
  expect(await disk.list("/")).toEqual([]);
});

test.each([
  ["writes the file if a quarter of the database's size is free", 100, "succeeds", 5, 1, 0],
  ["writes nothing with less space", 99, "succeeds", 0, 0, 0],
  ["logs a failure", 100, "fails", 0, 1, 1],
  ["does not log that it was aborted", 100, "is aborted", 0, 1, 0],
])("a save %s", async (_, freeBytes, outcome, size, closedViews, warnings) => {
  const { disk, cache, warn } = await cacheWithFiles();
  disk.freeBytes = async () => freeBytes;
  const controller = new AbortController();
  const close = vi.fn();
  const saveHeads = async (): Promise<void> => {
    if (outcome === "is aborted") controller.abort();
    if (outcome !== "succeeds") throw new Error(outcome);
  };
  const backend = {
    sizeInUse: () => 400,
    openView: async () => ({ saveHeads, close }) as unknown as BackendView,
  };
  expect(await cache.save(backend, controller.signal)).toBe(size);
  expect([close.mock.calls.length, warn.mock.calls.length]).toEqual([closedViews, warnings]);
});

test("the file is worth writing from a database of 1 GiB on", async () => {
  expect((await cacheWithFiles()).cache.bytesMin).toBe(2 ** 30);
});

test("an error that does not come from the disk is not taken for an unreadable file", async () => {
  const { disk, cache } = await cacheWithFiles();
  disk.open = () => Promise.reject(new TypeError("a bug"));
  await expect(cache.use({ leafCache: undefined }, () => {})).rejects.toThrow("a bug");
});

test.each([
  ["for an in-memory member", new MemoryDisk(), new AbortController().signal],
  ["once the save is aborted", new FaultyDisk(), AbortSignal.abort()],
])("the database is not read %s", async (_, disk, signal) => {
  const backend = { sizeInUse: () => 400, openView: vi.fn() };
  expect(await new LeafCache(disk, PATH, SILENT).save(backend, signal)).toBe(0);
  expect(backend.openView).not.toHaveBeenCalled();
});

test("a save that leaves no file reports the size 0, without a warning", async () => {
  const { cache, warn } = await cacheWithFiles();
  await cache.remove();
  const view = { saveHeads: async () => {}, close: async () => {} } as unknown as BackendView;
  const backend = { sizeInUse: () => 400, openView: async () => view };
  expect([await cache.save(backend, new AbortController().signal), warn.mock.calls]).toEqual([0, []]);
});

describe("the installation of a snapshot", () => {
  /** Returns the file that the backend had during each installation. */
  async function install(shortfall: number, path = "/snapshot", failure?: string) {
    const disk = new FaultyDisk();
    const records = [1, 2, 3].map((main) => ({
      bucket: "key",
      key: revisionKey(main),
      value: utf8("\n\x01k"),
    }));
    await rewriteDatabase(disk, records, "/snapshot");
    const bytes = (await disk.stat("/snapshot"))?.size ?? 0;
    const [{ logger, lines }, openFiles] = [recordingLogger(), trackOpenFiles(disk)];
    disk.plan = ({ kind, path: file }) => (kind === "open" && file !== path ? { fail: failure } : {});
    const backend = { leafCache: undefined as DiskFile | undefined };
    const used: (string | undefined)[] = [];
    const cache = new LeafCache(disk, PATH, logger, bytes + shortfall);
    await cache.useForSnapshot(backend, path, async () => void used.push(backend.leafCache?.path));
    expect(openFiles()).toEqual([]);
    return { used, lines };
  }

  test("uses a file that was written for it, if the snapshot has the minimum size", async () => {
    expect(await install(0)).toEqual({ used: [PATH], lines: [] });
  });

  test.each([
    ["is smaller", 1, "/snapshot"],
    ["is missing", 0, "/missing"],
  ])("runs without the file if the snapshot %s", async (_, shortfall, path) => {
    expect(await install(shortfall, path)).toEqual({ used: [undefined], lines: [] });
  });

  test("runs without the file, after a warning, if that cannot be written", async () => {
    const error = "open /keys.heads.new: ENOSPC";
    expect(await install(0, "/snapshot", "ENOSPC")).toEqual({
      used: [undefined],
      lines: [["warn", "cannot write keys.heads; a restart after a crash will take longer", { error }]],
    });
  });
});
