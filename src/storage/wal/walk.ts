// Iterates over the raw records of a WAL. Checksums are verified, but not whether the records are consistent
// with each other. This is for the dump tool, and for tests that compare bytes.

import type { Disk } from "#base";
import { listSegments } from "./names.js";
import { RecordType } from "./record.js";
import { scanSegments } from "./scan.js";
import type { SegmentReader } from "./segment-reader.js";

export interface WalkedRecord {
  readonly file: string;
  /** The offset of the record's length field in the file. */
  readonly offset: number;
  /** Length field, record and padding. */
  readonly frameBytes: number;
  readonly type: number;
  readonly crc: number;
  /** A view, valid during the call. */
  readonly data: Uint8Array;
}

/** Where a walk ended: the last segment, the offset after its last valid record, and whether that is torn. */
export interface WalkEnd {
  readonly file: string;
  readonly offset: number;
  readonly torn: boolean;
}

/** Visits every record of every segment in `directory`. Throws WalError at the first corrupt one. */
export async function walkWal(
  disk: Disk,
  directory: string,
  visit: (record: WalkedRecord) => void,
): Promise<WalkEnd | undefined> {
  const segments = await listSegments(disk, directory);
  const last = segments.at(-1);
  if (last === undefined) return undefined;
  const accept = (reader: SegmentReader): void => {
    const { path: file, recordOffset: offset, head, window } = reader;
    const { type, crc, dataStart, dataEnd } = head;
    const data = window.subarray(dataStart, dataEnd);
    visit({ file, offset, frameBytes: reader.offset - offset, type, crc, data });
    if (type === RecordType.Crc) reader.crc = crc;
  };
  const { offset, torn } = await scanSegments(disk, directory, segments, { accept }, true);
  return { file: `${directory}/${last.name}`, offset, torn };
}
