// A restored cluster uses revisions again for other writes, and no header shows reliably that this has happened.
// So after an interruption, a view or a mirror checks that the cluster still has the keys that it knows.
//
// That takes no listing, because a restore loses the end of the history. If the newest known write is still there,
// so are all earlier ones. A later put then shows as a newer key, and a later deletion in the number of keys.

import { crc32c } from "#base";
import type { KeyValue, ResponseHeader } from "#proto";
import type { BaseClient } from "../base-client.js";
import { type PageOptions, readerOf } from "./pages.js";

/** A larger value is compared only by its revision, or reconnections could fill a slow link for good. */
const VALUE_BYTES_MAX = 16 * 1024;

/** Identifies the write that has given a key its value. */
export interface Fingerprint {
  readonly revision: number;
  readonly bytes: number;
  readonly checksum: number;
}

/** What a view or a mirror knows of the keys under a prefix. */
interface KnownKeys {
  readonly prefix: Uint8Array;
  readonly known: ReadonlyMap<string, Fingerprint>;
  /** Returns the key that has this name in `known`. */
  keyOf(name: string): Uint8Array;
}

export function fingerprintOf({ modRevision, value }: KeyValue): Fingerprint {
  return { revision: modRevision, bytes: value.length, checksum: crc32c(0, value) };
}

export function isSameWrite(known: Fingerprint | undefined, kv: KeyValue, keysOnly = false): boolean {
  return known?.revision === kv.modRevision && (keysOnly || known.checksum === crc32c(0, kv.value));
}

/** Returns the header of a response if the cluster has the known keys at `options.revision`, or else undefined. */
export async function headerIfSame(
  client: BaseClient,
  { prefix, known, keyOf }: KnownKeys,
  options: PageOptions,
): Promise<ResponseHeader | undefined> {
  const read = readerOf(client, options);
  const [name, newest] = newestOf(known) ?? [];
  const keysOnly = (newest?.bytes ?? 0) > VALUE_BYTES_MAX;
  // The filter makes the member scan the keys, so it is left out where no key can be newer.
  const newer =
    newest === undefined || newest.revision === options.revision
      ? { countOnly: true }
      : { minModRevision: newest.revision + 1, limit: 1, keysOnly: true };
  const [all, one] = await Promise.all([
    read(prefix, { prefix: true, ...newer }),
    name === undefined ? undefined : read(keyOf(name), { keysOnly }),
  ]);
  const hasNewest = one === undefined || one.kvs.some((kv) => isSameWrite(newest, kv, keysOnly));
  return hasNewest && all.kvs.length === 0 && all.count === known.size ? all.header : undefined;
}

function newestOf(known: KnownKeys["known"]): [string, Fingerprint] | undefined {
  let newest: [string, Fingerprint] | undefined;
  for (const entry of known) if (entry[1].revision > (newest?.[1].revision ?? 0)) newest = entry;
  return newest;
}
