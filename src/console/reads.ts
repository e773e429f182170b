// Reads of keys, confirmed by a leader. Without one the member answers from what it has stored, and the page
// says so.

import { ApiError, call, type RangeResponse } from "./api.js";
import { type Bytes, type Range, rangeFields } from "./bytes.js";
import { cluster } from "./cluster.js";

/** After a read that only the member itself could answer, until the leader is asked again. */
const LOCAL_MS = 30_000;
let localUntilMs = 0;

/** Whether reads are answered without a leader, and may be old. */
export function areReadsLocal(): boolean {
  return cluster.hasLeader === false || Date.now() < localUntilMs;
}

/** @param send gets whether a member answers alone */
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

/** @param revision 0: now */
export function getKey(key: Bytes, revision = 0, signal?: AbortSignal): Promise<RangeResponse> {
  return read((serializable) => call("kv/range", { key: btoa(key), revision, serializable }, signal));
}

/** How many keys each of at most 128 ranges has, at one revision. */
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
