// Reads the keys of a snapshot file, or of a copy of a member's database, as they were at one revision. It
// replays the stored history up to that revision, so that `etcdctl diff` can compare a backup without
// restoring it.

import { createHash, randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadIdentities, withSnapshotFile } from "#backup";
import {
  ExitCode,
  ExitError,
  errorCode,
  errorText,
  latin1Bytes,
  latin1Text,
  orExit,
  readUint64BE,
} from "#base";
import { checkSnapshotHash, compactedRevisionOf, revisionOf } from "#offline";
import { decodeKeyValue, ErrCompacted, ErrFutureRev, isTombstoneKey } from "#proto";
import { type DatabaseFile, openDatabaseFile } from "#storage";

/** A key without its prefix, and the SHA-256 of its value, which keeps large values out of memory. */
export interface KeySum {
  readonly key: Uint8Array;
  readonly sum: Uint8Array;
}

export function sumOf(value: Uint8Array): Uint8Array {
  return createHash("sha256").update(value).digest();
}

/**
 * Returns the keys under `prefix`, sorted.
 * @param source a file or an S3 URL, which may be compressed and encrypted
 * @param revision 0 for the latest one
 * @throws ExitError if the file is corrupt, or the revision is compacted or in the future
 */
export function keysInSnapshot(
  source: string,
  prefix: Uint8Array,
  revision: number,
  identityFiles: readonly string[],
): Promise<KeySum[]> {
  const copy = join(tmpdir(), `etcd-diff-${randomUUID()}.db`);
  const read = (path: string): KeySum[] => keysInFile(path, prefix, revision);
  return orExit(ExitCode.IO, async () =>
    withSnapshotFile(source, copy, read, await loadIdentities(identityFiles)),
  );
}

function keysInFile(path: string, prefix: Uint8Array, revision: number): KeySum[] {
  const file = opened(path);
  try {
    if (revision > 0 && revision < compactedRevisionOf(file)) throw rejected(path, ErrCompacted.message);
    if (revision > Math.max(1, revisionOf(file))) throw rejected(path, ErrFutureRev.message);
    const start = latin1Text(prefix);
    const sums = new Map<string, Uint8Array>();
    for (const { bucket, key: name, value } of file.records()) {
      if (bucket !== "key") continue;
      if (revision > 0 && readUint64BE(name) > revision) break;
      const record = decodeKeyValue(value);
      const key = latin1Text(record.key);
      // The record that --bump-revision appends has no key.
      if (key === "" || !key.startsWith(start)) continue;
      if (isTombstoneKey(name)) sums.delete(key);
      else sums.set(key, sumOf(record.value));
    }
    // Latin-1 strings sort in the order of their bytes.
    const keys = [...sums.keys()].sort();
    return keys.map((key) => ({ key: latin1Bytes(key.slice(start.length)), sum: sums.get(key)! }));
  } finally {
    file.close();
  }
}

function opened(path: string): DatabaseFile {
  try {
    checkSnapshotHash(path);
    return openDatabaseFile(path);
  } catch (error) {
    if (errorCode(error) !== undefined) throw error; // A system error already names the file.
    throw rejected(path, errorText(error));
  }
}

function rejected(path: string, reason: string): ExitError {
  return new ExitError(ExitCode.IO, `${path}: ${reason.replace(/^etcdserver: /, "")}`);
}
