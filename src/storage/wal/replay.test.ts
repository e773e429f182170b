// Tests the rules that the records of a WAL must follow, on segments that no member would write.

import { describe, expect, test } from "vitest";
import { utf8 } from "#base";
import { EntryType } from "#proto";
import { RecordEncoder, WalSnapshot } from "./record.js";
import { validSnapshots, verifyWal } from "./scan.js";
import {
  DIRECTORY,
  diskWithSegments,
  encodeRecords,
  entry,
  FIRST_HEAD,
  HEAD,
  SEGMENT_0,
  state,
  type TestRecord,
} from "./testkit.js";
import { Wal } from "./wal.js";

const [CRC, METADATA] = HEAD;
const FIFTH = new WalSnapshot(5, 2);

async function entriesOf(segments: Record<number, Uint8Array>, start?: WalSnapshot): Promise<string[]> {
  const { wal, contents } = await Wal.open(await diskWithSegments(segments), DIRECTORY, start, {
    segmentBytes: 4096,
  });
  await wal.close();
  return contents.entries.map(({ index, term }) => `${index}@${term}`);
}

const open = (records: TestRecord[], start?: WalSnapshot) => entriesOf({ 0: encodeRecords(records) }, start);

/** Matches the error for the last of these records. */
function faultAtEnd(records: TestRecord[], cause: string, what = "wal: corrupt record", kind = "corrupt") {
  const place = `in file '${SEGMENT_0}' at position: ${encodeRecords(records.slice(0, -1)).length}`;
  return { kind, message: expect.stringContaining(`${what}: ${place}: ${cause};`) };
}

test.each<[string, TestRecord[]]>([
  ["a record of type 2 stands at place 0 of its segment", [entry(1)]],
  ["a record of type 2 stands at place 1 of its segment", [CRC, entry(1)]],
  ["a record of type 4 stands at place 2 of its segment", [...HEAD, CRC]],
  ["a record of type 1 stands at place 2 of its segment", [...HEAD, METADATA]],
  ["a crc record with data", [{ type: 4, data: [1] }]],
  ["there is no record type 6", [...HEAD, { type: 6, data: [] }]],
  [
    "the data is not what its type says: unexpected field 4 in a state record",
    [...HEAD, { type: 3, data: [0x20, 1] }],
  ],
  [
    "the data is not what its type says: fields of a state record out of order",
    [...HEAD, { type: 3, data: [8, 1, 8, 1] }],
  ],
  [
    "the data is not what its type says: unexpected field 4 in a snapshot record",
    [...HEAD, { type: 5, data: [0x20, 1] }],
  ],
  ["an entry without term or index", [...HEAD, entry(1, 0)]],
  ["an entry without term or index", [...HEAD, entry(0, 1)]],
  ["a membership change without content", [...HEAD, entry(1, 1, 0, EntryType.ConfChange)]],
  [
    "entry 1 is replaced although the log is committed up to 1",
    [...HEAD, entry(1), state(1, 1), entry(1, 2)],
  ],
  ["a state without term", [...HEAD, state(0, 0)]],
  ["term or commit index go back from one state to the next", [...HEAD, state(2, 0), state(1, 0)]],
  ["term or commit index go back from one state to the next", [...HEAD, entry(1), state(1, 1), state(2, 0)]],
])("a WAL is rejected with %j (%#)", async (cause, records) => {
  await expect(open(records)).rejects.toMatchObject(faultAtEnd(records, cause));
});

test.each<[string, TestRecord[], WalSnapshot?]>([
  ["entry 3 follows entry 1", [entry(1), entry(3)]],
  ["entry 7 follows entry 1", [entry(1), entry(7, 2)], FIFTH],
  ["entry 6 follows 0 entries behind snapshot 0", [FIFTH, entry(6, 2)]],
])("a gap is rejected with etcd's message and %j", async (cause, added, start) => {
  const records = [...FIRST_HEAD, ...added];
  await expect(open(records, start)).rejects.toMatchObject(
    faultAtEnd(records, cause, "wal: slice bounds out of range"),
  );
});

test("an entry replaces the one with its index, and all later ones", async () => {
  expect(await open([...FIRST_HEAD, entry(1), entry(2), entry(3), entry(2, 2)])).toEqual(["1@1", "2@2"]);
});

describe("the snapshot at which a WAL is opened", () => {
  test("may have its record after the entry that follows it", async () => {
    expect(await open([...FIRST_HEAD, entry(1), entry(6, 2), FIFTH], FIFTH)).toEqual(["6@2"]);
  });

  test("must have the term of its record", async () => {
    const records = [...FIRST_HEAD, new WalSnapshot(5, 1)];
    const cause = "the log has snapshot 5 at term 1, wanted is term 2";
    await expect(open(records, FIFTH)).rejects.toMatchObject(
      faultAtEnd(records, cause, "wal: snapshot mismatch", "snapshot-mismatch"),
    );
  });

  test("must not be followed by an entry of an earlier term", async () => {
    const records = [...FIRST_HEAD, FIFTH, entry(6, 1)];
    const cause = "the entry behind snapshot 5 has term 1, the snapshot 2";
    await expect(open(records, FIFTH)).rejects.toMatchObject(faultAtEnd(records, cause));
  });
});

test("the entries that a snapshot from the leader has skipped are no gap for a verification", async () => {
  const disk = await diskWithSegments({ 0: encodeRecords([...FIRST_HEAD, FIFTH, entry(6, 2), state(2, 6)]) });
  expect(await verifyWal(disk, DIRECTORY, new WalSnapshot())).toEqual(state(2, 6));
  expect(await validSnapshots(disk, DIRECTORY)).toEqual([new WalSnapshot(), FIFTH]);
});

describe("segments", () => {
  /** Opens a WAL whose second segment has these records. */
  function openWithSecond(records: TestRecord[], continuesCrc = true): Promise<string[]> {
    const encoder = new RecordEncoder(0);
    const first = encodeRecords([...FIRST_HEAD, entry(1)], encoder);
    return entriesOf({ 0: first, 2: encodeRecords(records, continuesCrc ? encoder : undefined) });
  }

  test("one that has only its checksum and its metadata is complete", async () => {
    expect(await openWithSecond(HEAD)).toEqual(["1@1"]);
  });

  test.each<[string, string, string, TestRecord[], boolean]>([
    ["the segment ends before its metadata record", "corrupt", "wal: corrupt record", [CRC], true],
    [
      "the segment does not continue the checksum of the previous one",
      "corrupt",
      "wal: crc mismatch",
      HEAD,
      false,
    ],
    [
      "the metadata differs from that of the segment before",
      "metadata-conflict",
      "wal: conflicting metadata found",
      [CRC, { type: 1, data: utf8("another member") }],
      true,
    ],
  ])("a later one is rejected if %s", async (cause, kind, what, records, continuesCrc) => {
    const message = expect.stringMatching(`^${what}: `);
    await expect(openWithSecond(records, continuesCrc)).rejects.toMatchObject({
      kind,
      message,
      place: { cause },
    });
  });

  test("after a purge, the oldest one may have any checksum, and its name says where the log continues", async () => {
    const snapshotsWith = async (index: number) => {
      const records = [...HEAD, state(1, 9), entry(index)];
      return validSnapshots(
        await diskWithSegments({ 10: encodeRecords(records, new RecordEncoder(77)) }),
        DIRECTORY,
      );
    };
    expect(await snapshotsWith(10)).toEqual([]);
    await expect(snapshotsWith(11)).rejects.toThrow("entry 11 follows entry 9");
  });
});
