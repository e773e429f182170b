// Tests how a draft is written, fsynced, read back and closed.

import {
  closeSync,
  constants,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Disk, ifReadable } from "#base";
import { MemoryDisk, NodeDisk } from "#storage";
import { ManualClock, openDescriptors } from "#testing";
import { Deadlines } from "./deadlines.js";
import { DirectoryCalls } from "./directory-calls.js";
import { Draft, syncParent } from "./draft.js";

const MIB = 1 << 20;
let root: string;

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "etcd-draft-")));
});
afterEach(() => rmSync(root, { recursive: true }));

/** Returns a draft that records its checks for space and its fsyncs, without performing them. */
function draftOn(disk: Disk, path: string) {
  const events: string[] = [];
  const open = disk.open.bind(disk);
  disk.open = async (...args) =>
    Object.assign(await open(...args), {
      datasync: async () => void events.push("fdatasync"),
      sync: async () => void events.push("fsync"),
    });
  disk.syncDirectory = async () => {};
  const calls = new DirectoryCalls(root, new Deadlines(root, new ManualClock()));
  return { draft: new Draft(path, disk, calls, async (bytes) => void events.push(`space ${bytes}`)), events };
}

test.each([
  [0, ["fsync"], 0],
  [5, ["space 5", "fsync"], 1],
  [2 * MIB, ["space 2097152", "fdatasync", "fsync"], 2],
  [2 * MIB + 5, ["space 2097152", "fdatasync", "space 5", "fsync"], 3],
])("a draft of %i bytes takes the steps %j, and is read back in %i parts", async (bytes, steps, reads) => {
  const { draft, events } = draftOn(new MemoryDisk(), "/draft");
  await draft.create();
  expect([await draft.fill([Buffer.alloc(bytes, "abc")]), events]).toEqual([bytes, steps]);
  const beforeRead = vi.fn();
  await draft.readBack(beforeRead);
  expect(beforeRead).toHaveBeenCalledTimes(reads);
});

test("a draft that is marked as not empty has one byte, which its content overwrites", async () => {
  const { draft } = draftOn(new NodeDisk(), join(root, "draft"));
  await draft.create();
  await draft.markNonEmpty();
  expect(readFileSync(draft.path, "utf8")).toBe("\0");
  await draft.fill([Buffer.from("abc")]);
  expect(readFileSync(draft.path, "utf8")).toBe("abc");
  await draft.discard();
});

test("a draft removes no file under its name before it is created, or after it is committed", async () => {
  const { draft } = draftOn(new NodeDisk(), join(root, "draft"));
  const discardBesideAnother = async (): Promise<string[]> => {
    writeFileSync(draft.path, "of another member");
    await draft.discard();
    return readdirSync(root).sort();
  };
  expect(await discardBesideAnother()).toEqual(["draft"]);
  await draft.create();
  await draft.commit(join(root, "final"));
  expect(await discardBesideAnother()).toEqual(["draft", "final"]);
});

test.runIf(process.platform === "linux").each([
  ["commit", 2],
  ["discard", 4],
] as const)(
  "a large draft is opened with O_DIRECT once for writing and once for reading, and %s closes all of it",
  async (end, mebibytes) => {
    const { draft } = draftOn(new NodeDisk(), join(root, "draft"));
    await draft.create();
    const hasDirect = ifReadable(() => closeSync(openSync(draft.path, constants.O_DIRECT)) ?? true);
    await draft.fill([Buffer.alloc(mebibytes * MIB)]);
    const counts = [openDescriptors(root).length];
    await draft.readBack(() => {});
    counts.push(openDescriptors(root).length);
    await draft[end](join(root, "final"));
    expect([...counts, openDescriptors(root).length]).toEqual(hasDirect ? [2, 3, 0] : [1, 1, 0]);
  },
);

test("a file system that does not support the fsync of a directory is no error", async () => {
  const disk = new MemoryDisk();
  disk.syncDirectory = () => Promise.reject(Object.assign(new Error("unsupported"), { code: "ENOTSUP" }));
  await expect(syncParent(disk, "/a")).resolves.toBeUndefined();
});
