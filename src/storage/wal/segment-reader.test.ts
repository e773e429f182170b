// Tests where a segment ends, and which invalid bytes are a torn write rather than corruption. damage.test.ts
// applies such faults to a whole WAL.

import { describe, expect, test, vi } from "vitest";
import { MemoryDisk } from "../disk/memory-disk.js";
import { type ReadMode, SegmentReader, Step } from "./segment-reader.js";
import { encodeRecords } from "./testkit.js";
import { WalError } from "./wal-error.js";

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex");
const join = (...parts: Buffer[]): Buffer => Buffer.concat(parts);
const changed = (bytes: Buffer, changes: Record<number, number>): Buffer =>
  Object.assign(join(bytes), changes);

/** A frame of 32 bytes: an entry record with the data "123456789", whose CRC-32C is e3069283. */
const FRAME = hex("1300000000000085 0802 1083a59a980e 1a09 313233343536373839 0000000000");
/** The same data with the checksum 0. */
const WRONG_CRC = hex("0f00000000000081 0802 1000 1a09 313233343536373839 00");

async function readerOf(bytes: Buffer, mode: Partial<ReadMode> = {}, size = bytes.length) {
  const file = await new MemoryDisk().open("/segment", "w+");
  await file.write(0, bytes);
  return { file, reader: new SegmentReader(file, size, 0, { isLast: true, checkAll: true, ...mode }) };
}

/** Reads all records, and describes what follows them. */
async function endOf(reader: SegmentReader): Promise<string> {
  try {
    for (;;) {
      const step = reader.next();
      if (step === Step.NeedMore) await reader.fill();
      else if (step !== Step.Record) return `${step === Step.Torn ? "torn" : "end"} at ${reader.offset}`;
    }
  } catch (error) {
    if (error instanceof WalError) return `${error.kind} at ${error.place.offset}: ${error.place.cause}`;
    throw error;
  }
}

const read = async (...args: Parameters<typeof readerOf>) => endOf((await readerOf(...args)).reader);

/** Returns a frame that fills a segment up to `offset`, and one with 1200 bytes of data. */
function longFrameAt(offset: number): Buffer {
  return encodeRecords([offset - 19, 1200].map((length) => ({ type: 2, data: Buffer.alloc(length, 1) })));
}

test.each([
  ["with its file", Buffer.alloc(0)],
  ["in fewer zeros than a length field has", Buffer.alloc(7)],
  ["in zeros up to the end of a sector, whatever follows", changed(Buffer.alloc(600), { 480: 1 })],
])("any segment may end %s", async (_, tail) => {
  for (const isLast of [true, false]) expect(await read(join(FRAME, tail), { isLast })).toBe("end at 32");
});

test.each([
  [0, "the length field 8400000000000013 is invalid", changed(FRAME, { 7: 0x84 })],
  [0, "the length field 0000000100000000 is invalid", hex("0000000001000000")],
  [0, "the length field 0000000080000000 is invalid", hex("0000008000000000")],
  [0, "the length field says 3 bytes, less than any record has", changed(FRAME, { 0: 3 })],
  [
    0,
    "the length field says 2147483647 bytes, the file has 24 left",
    join(hex("ffffff7f00000081"), FRAME.subarray(8)),
  ],
  [
    32,
    "the length field is zero but the bytes after it are not",
    join(FRAME, changed(Buffer.alloc(600), { 479: 1 })),
  ],
  [0, "the record header is invalid", changed(FRAME, { 8: 9 })],
  [0, "the record header is invalid", changed(FRAME, { 10: 9 })],
  [0, "the length field contradicts the record header", changed(FRAME, { 17: 8 })],
  [0, "the length field contradicts the record header", changed(FRAME, { 16: 0x22 })],
  [0, "the padding is not zero", changed(FRAME, { 31: 1 })],
  [0, "the checksum is e3069283, the record says 00000000", WRONG_CRC],
])("even the last segment is corrupt at %i if %s (%#)", async (offset, cause, bytes) => {
  expect(await read(bytes)).toBe(`corrupt at ${offset}: ${cause}`);
});

test.each([
  [0, "the file ends within a length field", FRAME.subarray(0, 7)],
  [0, "the length field says 19 bytes, the file has 0 left", FRAME.subarray(0, 8)],
  [0, "the length field says 19 bytes, the file has 18 left", FRAME.subarray(0, 26)],
  [
    504,
    "the length field says 1211 bytes, the file has 88 left",
    longFrameAt(504).fill(0, 512).subarray(0, 600),
  ],
  [504, "the record header is invalid", longFrameAt(504).fill(0, 512, 1024)],
  [496, "the length field contradicts the record header", longFrameAt(496).fill(0, 512, 1024)],
  [488, "the checksum is", longFrameAt(488).fill(0, 1024, 1536)],
])(
  "only the last segment may be torn at %i, where another is corrupt with %j",
  async (offset, cause, bytes) => {
    expect(await read(bytes)).toBe(`torn at ${offset}`);
    expect(await read(bytes, { isLast: false })).toContain(`corrupt at ${offset}: ${cause}`);
  },
);

test.each([
  ["an invalid header", changed(longFrameAt(400).fill(0, 512), { 408: 9 })],
  ["a header with another length", changed(longFrameAt(400).fill(0, 512), { 417: 0x81 })],
  [
    "such a header that ends with its sector",
    join(longFrameAt(496).subarray(0, 496), hex("1800000000000000 0802 10818101 1a05"), Buffer.alloc(512)),
  ],
  ["a wrong checksum, if they cover no whole sector", longFrameAt(400).fill(0, 513, 1535)],
])("zeros in the data do not explain %s", async (_, bytes) => {
  expect(await read(bytes)).toMatch(/^corrupt at 4\d\d:/);
});

test("errors begin with etcd's words", async () => {
  for (const [bytes, what] of [
    [WRONG_CRC, "wal: crc mismatch"],
    [changed(FRAME, { 31: 1 }), "wal: corrupt record"],
  ] as const) {
    const { reader } = await readerOf(bytes);
    reader.next();
    await reader.fill();
    expect(() => reader.next()).toThrow(`${what}: in file '/segment' at position: 0: `);
  }
});

test.each([
  ["an entry", 2, "end"],
  ["a state", 3, "corrupt"],
  ["a snapshot", 5, "corrupt"],
])("a quick scan verifies only the checksums of states and snapshots: %s", async (_, type, outcome) => {
  expect(await read(changed(WRONG_CRC, { 9: type }), { checkAll: false })).toContain(`${outcome} at `);
});

describe("the window", () => {
  test("has 512 KiB, grows for a longer record, and never reaches beyond the file", async () => {
    const bytes = encodeRecords(
      [600_000, 1000].map((length) => ({ type: 2, data: Buffer.alloc(length - 20, 1) })),
    );
    const { file, reader } = await readerOf(bytes);
    const reads = vi.spyOn(file, "read");
    expect(await endOf(reader)).toBe("end at 601000");
    expect(reads.mock.calls).toEqual([
      [0, 512 * 1024],
      [0, 600_000],
      [600_000, 1000],
    ]);
  });

  test("cannot be filled from a file that has become shorter", async () => {
    expect(await read(FRAME, {}, 33)).toBe("corrupt at 0: the file became shorter while it was read");
  });
});
