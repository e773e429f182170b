// The keys in a snapshot file, or in a copy of a member's database, as they were at one revision.

import { createHash } from "node:crypto";
import { errorCode, errorText, readUint64BE } from "#base";
import { checkSnapshotHash } from "#offline";
import { decodeKeyValue, ErrCompacted, ErrFutureRev, isTombstoneKey } from "#proto";
import { type DatabaseFile, openDatabaseFile } from "#storage";
import { ExitCode, ExitError } from "../command/command.js";

/** A key without its prefix. The value is represented by its sum, so that any number of keys fits into memory. */
export interface KeySum {
  readonly key: Uint8Array;
  readonly sum: Uint8Array;
}

export function sumOf(value: Uint8Array): Uint8Array {
  return createHash("sha256").update(value).digest();
}

/**
 * @param revision 0: the latest one
 * @returns the keys in order
 * Throws ExitError when the file is damaged, or does not have that revision any more, or not yet.
 */
export function keysInSnapshot(path: string, prefix: Uint8Array, revision: number): KeySum[] {
  const file = opened(path);
  try {
    if (revision > 0 && revision < compactedIn(file)) throw refused(path, ErrCompacted.message);
    const sums = new Map<string, Uint8Array>();
    let latest = 1;
    for (const { bucket, key: name, value } of file.records()) {
      if (bucket !== "key") continue;
      latest = readUint64BE(name);
      if (revision > 0 && latest > revision) break;
      const record = decodeKeyValue(value);
      const key = Buffer.from(record.key);
      if (!key.subarray(0, prefix.length).equals(prefix)) continue;
      if (isTombstoneKey(name)) sums.delete(key.toString("latin1"));
      else sums.set(key.toString("latin1"), sumOf(record.value));
    }
    if (revision > latest) throw refused(path, ErrFutureRev.message);
    // Strings of one-byte characters are in the order of their bytes.
    return [...sums.keys()].sort().map((key) => ({
      key: Buffer.from(key, "latin1").subarray(prefix.length),
      sum: sums.get(key)!,
    }));
  } finally {
    file.close();
  }
}

function opened(path: string): DatabaseFile {
  try {
    checkSnapshotHash(path);
    return openDatabaseFile(path);
  } catch (error) {
    if (errorCode(error) !== undefined) throw error; // of the system, which names the file
    throw refused(path, errorText(error));
  }
}

function refused(path: string, reason: string): ExitError {
  return new ExitError(ExitCode.IO, `${path}: ${reason.replace(/^etcdserver: /, "")}`);
}

/** Reads below this revision would miss what a compaction has deleted. */
function compactedIn(file: DatabaseFile): number {
  let compacted = 0;
  file.scan("meta", (name, value) => {
    if (/^(?:scheduled|finished)CompactRev$/.test(Buffer.from(name).toString()))
      compacted = Math.max(compacted, readUint64BE(value));
  });
  return compacted;
}
