// Encodes and decodes a segment: consecutive committed entries, and the times by which they were applied
// (docs/formats/archive.md).
//
//   0     8  "etcdarc" and the version of the format, "1"
//   8     4  n, big-endian
//   12    n  a protobuf message: path (1), previous (2), entries (3), marks (4)
//   12+n  4  the CRC-32C of everything before it, big-endian

import { createHash } from "node:crypto";
import { crc32c, utf8Text, WireReader, WireWriter } from "#base";
import { decodeEntry, type Entry, encodeEntry, entrySize } from "#proto";
import type { Mark } from "#server";
import type { SegmentFile } from "./names.js";

const MAGIC = "etcdarc";
const VERSION = "1";
const HEADER_BYTES = 12;
const CRC_BYTES = 4;

export interface Segment {
  /** The path under which it was written, without the suffixes of compression and encryption. */
  readonly path: string;
  /** The `entryChecksum` of the entry before the first one. */
  readonly previous: string;
  readonly entries: readonly Entry[];
  /** In the order of their indexes, each of which is that of an entry in this segment. */
  readonly marks: readonly Mark[];
}

/** A file of the archive cannot be used. The message names the file, the cause and the remedy. */
export class ArchiveError extends Error {
  override readonly name = "ArchiveError";

  constructor(path: string, cause: string) {
    super(
      `archive file ${path} ${cause}. Replace it with an intact copy, or choose an earlier restore point`,
    );
  }
}

/** Identifies an entry across clusters: a request contains an ID that its proposer has made unique. */
export function entryChecksum({ term, index, type, data }: Entry): string {
  return createHash("sha256").update(`${term} ${index} ${type} `).update(data).digest("hex").slice(0, 16);
}

export function encodeSegment({ path, previous, entries, marks }: Segment): Uint8Array {
  const out = new WireWriter(entries.reduce((sum, { data }) => sum + data.length + 32, 4096));
  out.raw(Buffer.from(`${MAGIC}${VERSION}\0\0\0\0`));
  out.byte(0x0a);
  out.string(path);
  out.byte(0x12);
  out.string(previous);
  for (const entry of entries) {
    out.field(0x1a, entrySize(entry));
    encodeEntry(out, entry);
  }
  const inner = new WireWriter(64);
  for (const { index, revision, timeMs, isLate } of marks) {
    inner.reset();
    inner.field(0x08, index);
    inner.field(0x10, revision);
    inner.field(0x18, timeMs);
    if (isLate) inner.field(0x20, 1);
    out.byte(0x22);
    out.bytes(inner.view());
  }
  const end = out.length;
  out.raw(new Uint8Array(CRC_BYTES));
  out.buf.writeUInt32BE(end - HEADER_BYTES, 8);
  out.buf.writeUInt32BE(crc32c(0, out.buf, 0, end), end);
  return out.view();
}

/**
 * @param content decrypted and decompressed. The data of the entries are views into it.
 * @throws ArchiveError if the file is truncated or corrupt, or was written under another name
 */
export function decodeSegment(content: Uint8Array, { path }: Pick<SegmentFile, "path">): Segment {
  const segment = { path: "", previous: "", entries: [] as Entry[], marks: [] as Mark[] };
  const reader = new WireReader(content, HEADER_BYTES, checkedEnd(content, path));
  for (let tag = reader.tag(); tag > 0; tag = reader.tag()) {
    if (tag === 0x0a) segment.path = utf8Text(reader.bytes());
    else if (tag === 0x12) segment.previous = utf8Text(reader.bytes());
    else if (tag === 0x1a) segment.entries.push(decodeEntry(reader.bytes()));
    else if (tag === 0x22) segment.marks.push(decodeMark(reader.bytes()));
    else reader.skip(tag);
  }
  if (segment.path !== path.replace(/(?<=\.seg)(\.[a-z]+)*$/, ""))
    throw new ArchiveError(path, `does not belong here: it was written as ${segment.path}`);
  return segment;
}

/**
 * Checks that a segment continues the log of the one before it in a `chainFrom`. The two may overlap.
 * @throws ArchiveError
 */
export function checkContinues(segment: Segment, before: SegmentFile): void {
  if (checksumAt(segment, before.last) !== before.checksum)
    throw new ArchiveError(
      segment.path,
      `does not continue ${before.path}: it is from another cluster's log`,
    );
}

/** @param index that of an entry in the segment, or of the one before its first */
export function checksumAt({ entries, previous }: Segment, index: number): string {
  const entry = entries[index - entries[0].index];
  return entry === undefined ? previous : entryChecksum(entry);
}

/** Verifies the frame, and returns where the message ends. */
function checkedEnd(content: Uint8Array, path: string): number {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const start = bytes.toString("latin1", 0, MAGIC.length);
  if (!MAGIC.startsWith(start)) {
    const isConverted = !/\.seg(?:\.gz)?(?:\.age)?$/.test(path);
    const problem = isConverted
      ? "is in an unknown format: convert it back"
      : "is not a segment of an archive";
    throw new ArchiveError(path, problem);
  }
  if (bytes.length < HEADER_BYTES) throw new ArchiveError(path, `is truncated to ${bytes.length} bytes`);
  if (bytes.toString("latin1", MAGIC.length, 8) !== VERSION)
    throw new ArchiveError(path, "has an unknown format version: it is corrupt, or from a newer release");
  const end = HEADER_BYTES + bytes.readUInt32BE(8);
  if (bytes.length < end + CRC_BYTES)
    throw new ArchiveError(path, `is truncated to ${bytes.length} of ${end + CRC_BYTES} bytes`);
  if (bytes.length > end + CRC_BYTES || crc32c(0, bytes, 0, end) !== bytes.readUInt32BE(end))
    throw new ArchiveError(path, "is corrupt: its checksum does not match");
  return end;
}

function decodeMark(bytes: Uint8Array): Mark {
  const mark = { index: 0, revision: 0, timeMs: 0 };
  let isLate = false;
  const reader = new WireReader(bytes, 0, bytes.length);
  for (let tag = reader.tag(); tag > 0; tag = reader.tag()) {
    if (tag === 0x08) mark.index = reader.uint64();
    else if (tag === 0x10) mark.revision = reader.uint64();
    else if (tag === 0x18) mark.timeMs = reader.uint64();
    else if (tag === 0x20) isLate = reader.uint64() !== 0;
    else reader.skip(tag);
  }
  return isLate ? { ...mark, isLate } : mark;
}
