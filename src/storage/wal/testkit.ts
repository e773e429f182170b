// Helpers for the WAL's tests: they write a small sample WAL or any sequence of records, and compare the
// entries that are read back.

import { type Disk, equalBytes, utf8 } from "#base";
import { ConfState, Entry, EntryType, HardState } from "#proto";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { withFile } from "../disk/whole-file.js";
import { segmentName } from "./names.js";
import { FRAME_HEADER_BYTES, RecordEncoder, RecordType, WalSnapshot } from "./record.js";
import { Wal } from "./wal.js";
import type { WalContents, WalOptions } from "./wal-start.js";

export const DIRECTORY = "/data/member/wal";
export const SEGMENT_0 = `${DIRECTORY}/0000000000000000-0000000000000000.wal`;
export const METADATA = utf8("node 8e9e05c52164694d");
export const VOTER = 0x8e9e05c52164694dn;

export function entry(index: number, term = 1, size = 20, type: EntryType = EntryType.Normal): Entry {
  const data = new Uint8Array(size);
  for (let i = 0; i < size; i++) data[i] = 1 + ((index * 31 + i * 7) % 255);
  return new Entry(term, index, type, data);
}

/** A log in two segments: the second has a snapshot record, entries of several sizes, and states. */
export async function writeSmallLog(disk: Disk, options: WalOptions): Promise<WalContents> {
  const wal = await Wal.create(disk, DIRECTORY, METADATA, options);
  const entries: Entry[] = [];
  let hardState = new HardState(1, 0n, 0);
  const save = async (next: HardState, added: Entry[]): Promise<void> => {
    hardState = next;
    entries.push(...added);
    await wal.save(next, added);
  };
  await save(new HardState(1, 0n, 1), [entry(1, 1, 40, EntryType.ConfChange)]);
  await save(new HardState(2, VOTER, 1), [entry(2, 2, 0)]);
  await save(new HardState(2, VOTER, 2), [entry(3, 2, 400), entry(4, 2, 500)]);
  await wal.saveSnapshot(new WalSnapshot(2, 2, new ConfState([VOTER])));
  await save(new HardState(2, VOTER, 4), [entry(5, 2, 33), entry(6, 3, 700)]);
  await save(new HardState(3, 0n, 4), [entry(7, 3, 0)]);
  await save(new HardState(3, 0n, 6), [entry(8, 3, 90)]);
  await wal.close();
  return { metadata: METADATA, hardState, entries };
}

export function sameEntry(a: Entry, b: Entry): boolean {
  return a.index === b.index && a.term === b.term && a.type === b.type && equalBytes(a.data, b.data);
}

/** Whether `part` is the first part of `whole`. */
export function isPrefix(part: readonly Entry[], whole: readonly Entry[]): boolean {
  return part.length <= whole.length && part.every((e, i) => sameEntry(e, whole[i]));
}

export const state = (term: number, commit: number): HardState => new HardState(term, VOTER, commit);

/** The last form allows any type with any data. */
export type TestRecord = Entry | HardState | WalSnapshot | { type: number; data: ArrayLike<number> };

/** The records with which every segment begins, and those of the first segment. */
export const HEAD: TestRecord[] = [
  { type: RecordType.Crc, data: [] },
  { type: RecordType.Metadata, data: METADATA },
];
export const FIRST_HEAD: TestRecord[] = [...HEAD, new WalSnapshot()];

/** @param encoder continues the checksum of the records that it has encoded before */
export function encodeRecords(records: readonly TestRecord[], encoder = new RecordEncoder(0)): Buffer {
  const { out } = encoder;
  out.reset();
  for (const record of records) {
    const at = out.length;
    if (record instanceof Entry) encoder.entry(record);
    else if (record instanceof HardState) encoder.state(record);
    else if (record instanceof WalSnapshot) encoder.snapshot(record);
    else {
      encoder.metadata(new Uint8Array(record.data));
      // The checksum does not cover the type.
      out.buf[at + FRAME_HEADER_BYTES + 1] = record.type;
    }
  }
  return Buffer.from(out.view());
}

/** @param segments the content of each segment by its first index */
export async function diskWithSegments(segments: Readonly<Record<number, Uint8Array>>): Promise<FaultyDisk> {
  const disk = new FaultyDisk();
  await disk.makeDirectory(DIRECTORY);
  for (const [sequence, [index, bytes]] of Object.entries(segments).entries())
    await withFile(disk, `${DIRECTORY}/${segmentName(sequence, Number(index))}`, "w+", (file) =>
      file.write(0, bytes),
    );
  return disk;
}
