// Reads and writes the two compaction markers in the `meta` bucket, under etcd's names: the revision of the
// last requested compaction, and that of the last finished one. Both are encoded like the revision keys in
// the `key` bucket.
//
// The first marker is written before anything is deleted, and the second after the last delete. A member that
// stops in between resumes the compaction at its next start.

import { panic, readUint64BE, utf8 } from "#base";
import { type Backend, writeRevisionKey } from "#proto";

export const SCHEDULED_COMPACTION = utf8("scheduledCompactRev");
export const FINISHED_COMPACTION = utf8("finishedCompactRev");
const MARK_BYTES = 17;

/** Returns the revision in a marker, or -1 if the marker was never written. */
export function readMark(backend: Backend, name: Uint8Array): number {
  const mark = backend.get("meta", name);
  if (mark === undefined) return -1;
  if (mark.length !== MARK_BYTES) panic("compaction mark of the wrong size", { bytes: mark.length });
  return readUint64BE(mark);
}

export function writeMark(backend: Backend, name: Uint8Array, revision: number): void {
  const mark = new Uint8Array(MARK_BYTES);
  writeRevisionKey(mark, revision, 0, false);
  backend.put("meta", name, mark);
}
