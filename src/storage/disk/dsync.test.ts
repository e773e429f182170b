import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { NodeDisk } from "./node-disk.js";

const mounted = vi.hoisted(() => ({ type: undefined as number | undefined, dev: 0, syncs: 0 }));

vi.mock("node:fs", async (original) => {
  const real = await original<typeof fs>();
  return {
    ...real,
    fdatasync: (fd: number, done: fs.NoParamCallback) => {
      mounted.syncs++;
      real.fdatasync(fd, done);
    },
  };
});

vi.mock("node:fs/promises", async (original) => ({
  ...(await original<typeof fs.promises>()),
  statfs: () => (mounted.type === undefined ? Promise.reject(new Error("ENOSYS")) : Promise.resolve(mounted)),
  stat: () => Promise.resolve(mounted),
}));

const EXT4 = 0xef53;
/** The device numbers 259:1 and 0:300. */
const [BLOCK_DEVICE, NO_DEVICE] = [0x10301, 0x10002c];

const directory = fs.mkdtempSync(join(tmpdir(), "dsync-"));
afterAll(() => fs.rmSync(directory, { recursive: true }));

/** Appends to a WAL segment 20 times, on a file system of this type. */
async function append(type: number | undefined, dev: number): Promise<{ syncs: number; isDirect: boolean }> {
  Object.assign(mounted, { type, dev, syncs: 0 });
  const path = join(directory, "segment");
  fs.writeFileSync(path, "");
  const file = await new NodeDisk().openDirect(path);
  for (let i = 0; i < 20; i++) {
    await file.write(i, Uint8Array.of(1));
    await file.datasync();
  }
  await file.close();
  return { syncs: mounted.syncs, isDirect: file.isDirect === true };
}

test.runIf(process.platform === "linux").each([
  ["FUSE", 0x65735546, NO_DEVICE],
  ["FUSE on a block device", 0x65735546, BLOCK_DEVICE],
  ["NFS", 0x6969, NO_DEVICE],
  ["9P that reports its server's ext4", EXT4, NO_DEVICE],
  ["overlayfs", 0x794c7630, NO_DEVICE],
  ["a file system without statfs", undefined, BLOCK_DEVICE],
])("on %s, every write of the WAL is followed by an fdatasync", async (_, type, dev) => {
  expect(await append(type, dev)).toEqual({ syncs: 20, isDirect: false });
});

test.runIf(process.platform === "linux")("on ext4, a direct write needs no fdatasync", async () => {
  const { syncs, isDirect } = await append(EXT4, BLOCK_DEVICE);
  // The temporary directory may really be on a file system that rejects O_DIRECT.
  expect(syncs).toBe(isDirect ? 1 : 20);
});
