// Reads keys for the web console, linearizably if possible. Without a leader it falls back to serializable
// reads, and the page warns that the data may be stale.

import { ApiError, call, type RangeResponse } from "./api.js";
import { type Bytes, type Range, rangeFields } from "./bytes.js";
import { cluster } from "./cluster.js";

/** How long reads stay serializable after a linearizable one has failed. */
const LOCAL_MS = 30_000;
let localUntilMs = 0;

/** Whether reads are currently serializable, and may therefore be stale. */
export function areReadsLocal(): boolean {
  return cluster.hasLeader === false || Date.now() < localUntilMs;
}

/** @param send sends the request, as a serializable one if its argument is true */
async function read<T>(send: (serializable: boolean) => Promise<T>): Promise<T> {
  if (areReadsLocal()) return send(true);
  try {
    return await send(false);
  } catch (error) {
    if (!(error instanceof ApiError) || !error.isTransient) throw error;
    const response = await send(true);
    localUntilMs = Date.now() + LOCAL_MS;
    cluster.dispatchEvent(new Event("change"));
    return response;
  }
}

export function range(keys: Range, more: object = {}, signal?: AbortSignal): Promise<RangeResponse> {
  return read((serializable) => call("kv/range", { ...rangeFields(keys), ...more, serializable }, signal));
}

/** @param revision 0 means the current one */
export function getKey(key: Bytes, revision = 0, signal?: AbortSignal): Promise<RangeResponse> {
  return read((serializable) => call("kv/range", { key: btoa(key), revision, serializable }, signal));
}

/** Counts the keys in up to 128 ranges, all at the same revision. */
export async function countKeys(ranges: readonly Range[], signal: AbortSignal): Promise<number[]> {
  type Counts = { readonly responses: readonly { readonly response_range: { readonly count?: string } }[] };
  const { responses } = await read((serializable) => {
    const success = ranges.map((keys) => ({
      request_range: { ...rangeFields(keys), count_only: true, serializable },
    }));
    return call<Counts>("kv/txn", { success }, signal);
  });
  return responses.map(({ response_range }) => Number(response_range.count ?? 0));
}
