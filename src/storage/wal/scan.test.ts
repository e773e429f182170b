// Tests what each way of reading a whole WAL verifies, and the errors for a WAL that is not there.

import { describe, expect, test } from "vitest";
import type { Disk } from "#base";
import { MemoryDisk } from "../disk/memory-disk.js";
import { trackOpenFiles } from "../testkit.js";
import { metadataOfWal } from "./metadata.js";
import { RecordEncoder, WalSnapshot } from "./record.js";
import { endOfTornWrite, validSnapshots, verifyWal } from "./scan.js";
import {
  DIRECTORY,
  diskWithSegments,
  encodeRecords,
  entry,
  FIRST_HEAD,
  HEAD,
  METADATA,
  SEGMENT_0,
  state,
} from "./testkit.js";
import { Wal } from "./wal.js";
import { walkWal } from "./walk.js";

const SEGMENT_1 = `${DIRECTORY}/0000000000000001-0000000000000002.wal`;
const REMEDY =
  "the log of this member cannot be trusted: in a cluster remove the member and add it again with an empty data directory, a single member is restored from a snapshot (etcdutl snapshot restore)";

const open = (disk: Disk) =>
  Wal.open(disk, DIRECTORY, undefined, { segmentBytes: 4096 }).then(({ wal }) => wal.close());
const verify = (disk: Disk) => verifyWal(disk, DIRECTORY, new WalSnapshot());
const walk = (disk: Disk) => walkWal(disk, DIRECTORY, () => {});
const snapshots = (disk: Disk) => validSnapshots(disk, DIRECTORY);

/** Each segment has an entry whose data includes the byte at offset 150. */
function twoSegments() {
  const encoder = new RecordEncoder(0);
  return diskWithSegments({
    0: encodeRecords([...FIRST_HEAD, entry(1, 1, 200)], encoder),
    2: encodeRecords([...HEAD, new WalSnapshot(1, 1), entry(2, 1, 200), state(1, 2)], encoder),
  });
}

test.each<[string, (disk: Disk) => Promise<unknown>]>([
  ["opening", open],
  ["a verification", verify],
  ["a walk", walk],
])("%s verifies the entries of all segments, and leaves no file open", async (_, read) => {
  const disk = await twoSegments();
  const openFiles = trackOpenFiles(disk);
  await read(disk);
  disk.corrupt(SEGMENT_0, 150, 1);
  await expect(read(disk)).rejects.toThrow("wal: crc mismatch");
  expect(openFiles()).toEqual([]);
});

test("the search for snapshots verifies only the entries of the last segment, which alone can be torn", async () => {
  const disk = await twoSegments();
  disk.corrupt(SEGMENT_0, 150, 1);
  expect(await snapshots(disk)).toEqual([new WalSnapshot(), new WalSnapshot(1, 1)]);
  disk.corrupt(SEGMENT_1, 150, 1);
  await expect(snapshots(disk)).rejects.toThrow("wal: crc mismatch");
});

test.each<[string, string, string, (disk: Disk) => Promise<unknown>]>([
  ["not-found", "wal: file not found", "there is no segment", () => snapshots(new MemoryDisk())],
  ["not-found", "wal: file not found", "there is no segment", () => open(new MemoryDisk())],
  ["exists", "wal: file exists", "there is a log already", (disk) => Wal.create(disk, DIRECTORY, METADATA)],
  [
    "snapshot-not-found",
    "wal: snapshot not found",
    "no record of snapshot 7 at term 3",
    (disk) => verifyWal(disk, DIRECTORY, new WalSnapshot(7, 3)),
  ],
])(
  "an error of the kind %s names the directory, the cause and the remedy (%#)",
  async (kind, what, cause, call) => {
    const message = `${what}: in file '${DIRECTORY}': ${cause}; ${REMEDY}`;
    await expect(call(await twoSegments())).rejects.toMatchObject({ name: "WalError", kind, message });
  },
);

describe("a walk", () => {
  test("may begin with any checksum, and says where a torn record begins", async () => {
    const records = encodeRecords([...HEAD, entry(1)], new RecordEncoder(77));
    const disk = await diskWithSegments({ 0: records.subarray(0, -8) });
    expect(await walk(disk)).toEqual({ file: SEGMENT_0, offset: 56, torn: true });
  });

  test("has no end without a segment", async () => {
    expect(await walk(new MemoryDisk())).toBeUndefined();
  });
});

describe("the metadata", () => {
  const metadataOf = async (segments: Record<number, Uint8Array>) =>
    metadataOfWal(await diskWithSegments(segments), DIRECTORY);

  test("comes from the newest segment, and is undefined without one", async () => {
    expect(await metadataOf({ 0: Buffer.of(1), 2: encodeRecords(HEAD, new RecordEncoder(77)) })).toEqual(
      METADATA,
    );
    expect(await metadataOf({})).toBeUndefined();
  });

  test.each([
    ["ends before it", encodeRecords(HEAD).subarray(0, 16), "the segment does not begin with its metadata"],
    ["ends within it", encodeRecords(HEAD).subarray(0, 48), "the segment does not begin with its metadata"],
    [
      "has an entry first",
      encodeRecords([HEAD[0], entry(1)]),
      "the segment does not begin with its metadata",
    ],
    ["has a changed byte in it", encodeRecords(HEAD).fill(1, 40, 41), "wal: crc mismatch"],
  ])("is not taken from a segment that %s", async (_, bytes, error) => {
    await expect(metadataOf({ 0: bytes })).rejects.toThrow(error);
  });
});

describe("the bytes after the last valid record", () => {
  const OFFSET = 1000;

  async function endWith(tail: Uint8Array, at = OFFSET): Promise<number> {
    const file = await new MemoryDisk().open("/segment", "w+");
    await file.write(0, Buffer.alloc(OFFSET, 1));
    await file.write(at, tail);
    await file.truncate(300_000);
    return endOfTornWrite(file, { offset: OFFSET, fileBytes: 300_000, crc: 0, torn: false }, state(1, 0));
  }

  test.each([
    [[0, 0], OFFSET, OFFSET],
    [[1, 0, 1], OFFSET, OFFSET + 3],
    [[1], 299_999, 300_000],
  ])("end after the last one that is not zero: %j at %i", async (tail, at, end) => {
    expect(await endWith(Uint8Array.from(tail), at)).toBe(end);
  });

  test("are corruption if they include a later write, even one that ends in a zero", async () => {
    const first = [entry(1), state(1, 0)];
    const cause = `the record is damaged and was synced, because a later write follows at ${OFFSET + encodeRecords(first).length}`;
    await expect(endWith(encodeRecords([...first, state(2, 0)]))).rejects.toMatchObject({
      kind: "corrupt",
      message: `wal: corrupt record: in file '/segment' at position: ${OFFSET}: ${cause}; ${REMEDY}`,
    });
  });
});
