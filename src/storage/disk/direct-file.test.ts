import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { type AsyncFile, DiskError, SeededRandom, utf8, utf8Text } from "#base";
import { DirectFile } from "./direct-file.js";
import { MemoryDisk } from "./memory-disk.js";
import { NodeDisk } from "./node-disk.js";
import { NodeFile } from "./node-file.js";

const directory = fs.mkdtempSync(join(tmpdir(), "direct-"));
afterAll(() => fs.rmSync(directory, { recursive: true }));

const SOURCE = Buffer.alloc(9 << 20, "no block of 4096 bytes is like the next");
const LENGTHS = [1, 8, 4095, 4096, 4097, 8192, 100_000];

/** Takes whole blocks only, as O_DIRECT does, and rejects the write with this number. */
class Strict extends NodeFile {
  writes = 0;
  readonly lengths: number[] = [];

  constructor(
    path: string,
    private readonly refused: number,
    private readonly code: string,
  ) {
    super(path, fs.openSync(path, "r+"));
  }

  override async write(position: number, bytes: Uint8Array): Promise<void> {
    expect([position % 4096, bytes.length % 4096, bytes.byteOffset]).toEqual([0, 0, 0]);
    if (this.writes++ === this.refused) throw new DiskError(this.code, "write", this.path);
    this.lengths.push(bytes.length);
    super.writeSync(position, bytes);
  }
}

function openStrict(path: string, refused = -1, code = "EINVAL"): DirectFile {
  return new DirectFile(new NodeFile(path, fs.openSync(path, "r+")), new Strict(path, refused, code));
}

/** Appends to a file that has some bytes, and compares. */
async function appendAndCompare(name: string, open: (path: string) => AsyncFile | Promise<AsyncFile>) {
  const path = join(directory, name);
  const random = new SeededRandom(1);
  let end = 5000;
  fs.writeFileSync(path, SOURCE.subarray(0, end));
  const file = await open(path);
  for (let i = 0; i < 60; i++) {
    if (i === 40) {
      end -= 6000;
      await file.truncate(end);
    }
    const length = i === 30 ? 5 << 20 : LENGTHS[random.below(LENGTHS.length)];
    const bytes = SOURCE.subarray(end, end + length);
    await file.write(end, bytes);
    end += length;
  }
  await file.datasync();
  await file.close();
  const found = fs.readFileSync(path);
  expect(found.subarray(0, end).equals(SOURCE.subarray(0, end))).toBe(true);
  expect(found.length - end).toBeLessThan(4096);
  expect(found.subarray(end).every((byte) => byte === 0)).toBe(true);
  return file;
}

test("appends of any length are in the file, followed by zeros", async () => {
  await appendAndCompare("real", (path) => new NodeDisk().openDirect(path));
  expect((await appendAndCompare("strict", openStrict)).isDirect).toBe(true);
});

test.each([0, 1, 2, 3, 31])(
  "if the file system rejects direct write %i, it goes through the page cache",
  async (refused) => {
    const file = await appendAndCompare(`refused-${refused}`, (path) => openStrict(path, refused));
    expect(file.isDirect).toBe(false);
  },
);

test("short writes are padded with zeros now and then, until writes are long on average", async () => {
  const path = join(directory, "ahead");
  const size = 3_000_001;
  fs.writeFileSync(path, "");
  fs.truncateSync(path, size);
  const direct = new Strict(path, -1, "");
  const file = new DirectFile(new NodeFile(path, fs.openSync(path, "r+")), direct);
  let end = 0;
  /** @returns how many of the writes were longer than their blocks */
  const append = async (count: number, length: number): Promise<number> => {
    for (let i = 0; i < count; i++, end += length) await file.write(end, SOURCE.subarray(end, end + length));
    return direct.lengths.splice(0).filter((written) => written >= length + 2 * 4096).length;
  };
  expect(await append(10, 1000)).toBe(0);
  expect(await append(990, 1000)).toBe(4);
  // The average takes some writes to follow.
  expect(await append(30, 15_000)).toBe(1);
  expect(await append(70, 15_000)).toBe(0);
  // The second one gets what is left of the file.
  expect(await append(500, 1000)).toBe(2);
  await file.close();
  const found = fs.readFileSync(path);
  expect(found.subarray(0, end).equals(SOURCE.subarray(0, end))).toBe(true);
  expect(found.length).toBe(Math.ceil(size / 4096) * 4096);
  expect(found.subarray(end).every((byte) => byte === 0)).toBe(true);
});

test("any other error fails the write", async () => {
  const path = join(directory, "failing");
  fs.writeFileSync(path, "");
  const [first, second] = [openStrict(path, 0, "EIO"), openStrict(path, 0, "ENOSPC")];
  await expect(first.write(0, SOURCE)).rejects.toThrow("EIO");
  await expect(second.write(0, SOURCE)).rejects.toMatchObject({ code: "ENOSPC" });
  await Promise.all([first.close(), second.close()]);
});

test("an fdatasync follows every change that O_DSYNC does not cover, and no other", async () => {
  const path = join(directory, "syncs");
  fs.writeFileSync(path, "");
  const buffered = new NodeFile(path, fs.openSync(path, "r+"));
  const datasync = vi.spyOn(buffered, "datasync");
  const file = new DirectFile(buffered, new Strict(path, 2, "EINVAL"));
  const syncsAfter = async (change: Promise<void>): Promise<number> => {
    datasync.mockClear();
    await change;
    await file.datasync();
    return datasync.mock.calls.length;
  };
  const append = (at: number) => file.write(at, SOURCE.subarray(at, at + 10));
  expect(await syncsAfter(append(0)), "the file was just opened").toBe(1);
  expect(await syncsAfter(append(10)), "a direct write").toBe(0);
  expect(await syncsAfter(file.truncate(20)), "a truncation").toBe(1);
  expect(await syncsAfter(append(20)), "the fallback to the page cache").toBe(1);
  expect(await syncsAfter(append(30)), "a later write through the page cache").toBe(1);
  await file.close();
});

test.runIf(process.platform === "linux")("a descriptor with O_DIRECT has O_DSYNC too", async () => {
  const path = join(fs.realpathSync(directory), "flags");
  fs.writeFileSync(path, "");
  const file = await new NodeDisk().openDirect(path);
  const { O_DIRECT, O_DSYNC } = fs.constants;
  const flags = fs
    .readdirSync("/proc/self/fd")
    .filter((fd) => fs.existsSync(`/proc/self/fd/${fd}`) && fs.readlinkSync(`/proc/self/fd/${fd}`) === path)
    .map((fd) => /^flags:\s+(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, "utf8"))![1])
    .map((octal) => Number.parseInt(octal, 8) & (O_DIRECT | O_DSYNC));
  expect(flags.sort()).toEqual(file.isDirect ? [0, O_DIRECT | O_DSYNC] : [0]);
  await file.close();
});

/** Opens a file of `size` zeros in memory. */
async function inMemory(size = 0) {
  const disk = new MemoryDisk();
  const [buffered, direct] = [await disk.open("/segment", "w+"), await disk.open("/segment", "r+")];
  await buffered.truncate(size);
  return { buffered, direct, file: new DirectFile(buffered, direct) };
}

test("reads, fsyncs and the check of the name go to the ordinary descriptor", async () => {
  const { buffered, file } = await inMemory();
  await buffered.write(0, utf8("abc"));
  const [target, sync] = [utf8("..."), vi.spyOn(buffered, "sync")];
  await file.sync();
  expect([file.path, utf8Text(await file.read(1, 5)), sync.mock.calls.length]).toEqual(["/segment", "bc", 1]);
  expect([file.readSync(0, target, 1, 2), utf8Text(target)]).toEqual([2, ".ab"]);
  expect(await file.isInPlace(), "a file that cannot tell").toBe(true);
  buffered.isInPlace = async () => false;
  expect(await file.isInPlace()).toBe(false);
});

test("the ordinary descriptor is closed even if closing the direct one fails", async () => {
  const { buffered, direct, file } = await inMemory();
  const close = vi.spyOn(buffered, "close");
  direct.close = () => Promise.reject(new Error("failed"));
  await expect(file.close()).rejects.toThrow("failed");
  expect(close).toHaveBeenCalledOnce();
});

test("consecutive appends read nothing back, and the first few write only their own blocks", async () => {
  const { buffered, direct, file } = await inMemory(1 << 20);
  const [read, write] = [vi.spyOn(buffered, "read"), vi.spyOn(direct, "write")];
  for (const at of [0, 3000, 6000]) await file.write(at, SOURCE.subarray(at, at + 3000));
  await file.close();
  expect(read).not.toHaveBeenCalled();
  expect(write.mock.calls.map(([at, bytes]) => [at, bytes.length])).toEqual([
    [0, 4096],
    [0, 8192],
    [4096, 8192],
  ]);
});
