// Reads keys for the web console, linearizably if possible. Without a leader it falls back to serializable
// reads, and the page warns that the data may be stale.

import { type Bytes, type Range, rangeFields, single } from "../data/bytes.js";
import {
  call,
  type Header,
  type KeyValue,
  OPERATIONS_MAX,
  type RangeResponse,
  type TxnResponse,
} from "./api.js";
import { areReadsLocal, hasFallenBack } from "./cluster.js";
import { isKind } from "./errors.js";

/** How long reads stay serializable after a linearizable one has failed. */
const LOCAL_MS = 30_000;

/** @param send sends the request, as a serializable one if its argument is true */
async function read<T>(send: (serializable: boolean) => Promise<T>): Promise<T> {
  if (areReadsLocal.peek()) return send(true);
  try {
    return await send(false);
  } catch (error) {
    if (!isKind(error, "unavailable")) throw error;
    const response = await send(true);
    hasFallenBack.value = true;
    setTimeout(() => (hasFallenBack.value = false), LOCAL_MS);
    return response;
  }
}

export function range(
  keys: Range,
  more: object,
  signal: AbortSignal,
  bytesMax?: number,
): Promise<RangeResponse> {
  return read((serializable) =>
    call("kv/range", { ...rangeFields(keys), ...more, serializable }, { signal, bytesMax }),
  );
}

/** @param revision 0 means the current one */
export function getKey(key: Bytes, revision: number, signal: AbortSignal): Promise<RangeResponse> {
  return range(single(key), { revision }, signal);
}

/**
 * Whether a version that the page has seen is missing from the cluster's history, as after a restore.
 * @param header that of a current response
 */
export async function isLost(seen: KeyValue, header: Header, signal: AbortSignal): Promise<boolean> {
  const { key, value, mod_revision } = seen;
  if (Number(header.revision) < Number(mod_revision)) return true;
  try {
    const kv = (await getKey(atob(key), Number(mod_revision), signal)).kvs?.[0];
    return kv?.mod_revision !== mod_revision || kv.value !== value;
  } catch (error) {
    if (isKind(error, "compacted")) return false;
    throw error;
  }
}

/** The cluster's current revision. @param keys any range that the user may read */
export async function headerOf(keys: Range, signal: AbortSignal): Promise<Header> {
  return (await range(single(keys.start), { count_only: true }, signal)).header;
}

/** Reads many ranges with few requests. */
export async function rangeEach(
  ranges: readonly Range[],
  more: object,
  signal: AbortSignal,
): Promise<RangeResponse[]> {
  const results: RangeResponse[] = [];
  for (let at = 0; at < ranges.length; at += OPERATIONS_MAX) {
    const { responses = [] } = await read((serializable) => {
      const part = ranges.slice(at, at + OPERATIONS_MAX);
      const success = part.map((keys) => ({
        request_range: { ...rangeFields(keys), ...more, serializable },
      }));
      return call<TxnResponse>("kv/txn", { success }, { signal });
    });
    results.push(...responses.map(({ response_range }) => response_range!));
  }
  return results;
}

export async function countKeys(ranges: readonly Range[], signal: AbortSignal): Promise<number[]> {
  return (await rangeEach(ranges, { count_only: true }, signal)).map(({ count = 0 }) => Number(count));
}
