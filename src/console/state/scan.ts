// Scans any number of keys page by page, for the web console's queries that no index can serve, such as a search
// for a substring. A scan that was stopped, or has failed, continues where it was.

import type { Range } from "../data/bytes.js";
import type { KeyValue } from "./api.js";
import { turn } from "./pace.js";
import { headerOf, range, rangeEach } from "./reads.js";
import type { Loading } from "./resource.js";

/** Keys per request. A scan starts with few, and then adapts their number to PAGE_BYTES. */
const KEYS_FIRST = 16;
const KEYS_MAX = 10_000;
const GROWTH = 8;
const PAGE_BYTES = 2_000_000;

export interface Progress {
  readonly done: number;
  readonly total: number;
  readonly revision: number;
  readonly isDone: boolean;
}

/**
 * Reads all keys at one revision. @param onPage gets each key once
 * @returns the `load` function of a resource
 */
export function scanning(
  ranges: readonly Range[],
  hasValues: boolean,
  onPage: (page: readonly KeyValue[]) => void,
): (loading: Omit<Loading<Progress>, "previous">) => Promise<Progress> {
  const left = [...ranges];
  let limit = hasValues ? KEYS_FIRST : KEYS_MAX / GROWTH;
  let progress: Progress | undefined;
  return async ({ signal, show }) => {
    progress ??= await begin(ranges, signal);
    while (left.length > 0) {
      const request = { limit, keys_only: !hasValues, revision: progress.revision };
      const { kvs = [], more } = await range(left[0], request, signal);
      signal.throwIfAborted();
      if (more === true) left[0] = { ...left[0], start: `${atob(kvs.at(-1)!.key)}\0` };
      else left.shift();
      onPage(kvs);
      progress = { ...progress, done: progress.done + kvs.length };
      if (left.length === 0) break;
      show(progress);
      const bytes = kvs.reduce((sum, kv) => sum + sizeOf(kv), 1);
      limit = Math.max(1, Math.min(Math.floor((kvs.length * PAGE_BYTES) / bytes), GROWTH * limit, KEYS_MAX));
      await turn(signal);
    }
    return { ...progress, isDone: true };
  };
}

async function begin(ranges: readonly Range[], signal: AbortSignal): Promise<Progress> {
  const revision = ranges.length === 0 ? 0 : Number((await headerOf(ranges[0], signal)).revision);
  const counts = await rangeEach(ranges, { count_only: true, revision }, signal);
  return {
    done: 0,
    total: counts.reduce((sum, { count = 0 }) => sum + Number(count), 0),
    revision,
    isDone: false,
  };
}

/** The bytes of a key and its value. */
export function sizeOf({ key, value = "" }: KeyValue): number {
  const decoded = (base64: string): number =>
    (base64.length / 4) * 3 - (base64.slice(-2).split("=").length - 1);
  return decoded(key) + decoded(value);
}
