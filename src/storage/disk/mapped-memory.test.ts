import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { errorCode, SILENT } from "#base";
import { HardState } from "#proto";
import { entry, METADATA, sameEntry, VOTER } from "../wal/testkit.js";
import { Wal } from "../wal/wal.js";
import { BLOCK_BYTES } from "./direct-file.js";
import { mappedMemory } from "./mapped-memory.js";
import { NodeDisk } from "./node-disk.js";

vi.mock("./mapped-memory.js", { spy: true });

const directory = fs.mkdtempSync(join(tmpdir(), "mapped-"));
afterAll(() => fs.rmSync(directory, { recursive: true }));

/** Whether the kernel accepts a direct write of this block. */
function isWritable(block: Uint8Array): boolean {
  const { O_CREAT, O_DIRECT, O_WRONLY } = fs.constants;
  let fd: number | undefined;
  try {
    fd = fs.openSync(join(directory, "probe"), O_CREAT | O_DIRECT | O_WRONLY);
    return fs.writeSync(fd, block) === block.length;
  } catch (error) {
    if (errorCode(error) === "EINVAL") return false;
    throw error;
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/** Some offset in an ordinary buffer is aligned, so this does not depend on `mappedMemory`. */
const needsAlignment = (() => {
  const memory = new Uint8Array(2 * BLOCK_BYTES);
  const blocks = Array.from({ length: BLOCK_BYTES / 8 }, (_, i) =>
    memory.subarray(8 * i, 8 * i + BLOCK_BYTES),
  );
  return blocks.some(isWritable) && !isWritable(memory.subarray(1, 1 + BLOCK_BYTES));
})();

test.runIf(needsAlignment)("the memory is aligned for O_DIRECT", () => {
  expect(isWritable(mappedMemory(BLOCK_BYTES))).toBe(true);
});

test.runIf(needsAlignment)(
  "with unaligned memory the WAL uses the page cache, and logs that once",
  async () => {
    // malloc puts its own header in front of the buffer.
    vi.mocked(mappedMemory).mockImplementation((bytes) => new Uint8Array(bytes));
    const logger = { ...SILENT, info: vi.fn() };
    const [disk, path, entries] = [new NodeDisk(), join(directory, "wal"), [entry(1), entry(2)]];
    const wal = await Wal.create(disk, path, METADATA, { segmentBytes: 1 << 16, logger });
    for (const one of entries) await wal.save(new HardState(1, VOTER, 0), [one]);
    await wal.close();
    expect(logger.info.mock.calls.filter(([message]) => message.startsWith("O_DIRECT is not"))).toHaveLength(
      1,
    );

    const reopened = await Wal.open(disk, path, undefined, { segmentBytes: 1 << 16 });
    await reopened.wal.close();
    expect(reopened.contents.entries.map((found, i) => sameEntry(found, entries[i]))).toEqual([true, true]);
  },
);
