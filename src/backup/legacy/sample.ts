// Tells from a few records whether a full backup without a history ID can be an earlier state of a member's data.

import { compareBytes, readUint64BE, utf8Text } from "#base";
import type { Backend } from "#proto";
import { HISTORY_KEY, parseHistory } from "#server";
import { openDatabaseFile } from "#storage";

/** The oldest records are compared, because they are the likeliest to have outlived the compactions since. */
const SAMPLE_BYTES = 256 * 1024;
/** The key of a record is its main revision, an underscore, and its sub revision. */
const SUB_OFFSET = 9;

export interface Sample {
  readonly revision: number;
  readonly historyId: string | undefined;
  readonly records: readonly { readonly main: number; readonly sub: number; readonly value: Uint8Array }[];
}

/** A member's state, which must have been confirmed after the backup was listed. */
export interface OwnData {
  readonly revision: number;
  readonly compactedRevision: number;
  /** Its history and the ancestors. */
  readonly historyIds: readonly string[];
  readonly backend: Pick<Backend, "readRevision">;
}

/** Reads synchronously, so a member calls it in a worker thread. */
export function sampleOf(path: string): Sample {
  const file = openDatabaseFile(path);
  try {
    let historyId: string | undefined;
    file.scan("meta", (key, value) => {
      if (utf8Text(key) === HISTORY_KEY) historyId = parseHistory(value)?.id;
    });
    const records: Sample["records"][number][] = [];
    let bytes = 0;
    for (const { bucket, key, value } of file.records()) {
      if (bucket !== "key") continue;
      records.push({ main: readUint64BE(key), sub: readUint64BE(key.subarray(SUB_OFFSET)), value });
      bytes += key.length + value.length;
      if (bytes >= SAMPLE_BYTES) break;
    }
    return { revision: file.lastRevision(), historyId, records };
  } finally {
    file.close();
  }
}

/** Whether the backup has anything that the member has never had. */
export function contradicts({ revision, historyId, records }: Sample, own: OwnData): boolean {
  if (revision > own.revision || (historyId !== undefined && !own.historyIds.includes(historyId)))
    return true;
  return records.some(({ main, sub, value }) => {
    const record = own.backend.readRevision(main, sub);
    return record === undefined ? main > own.compactedRevision : compareBytes(record, value) !== 0;
  });
}
