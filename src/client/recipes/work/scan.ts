// Lists the keys of a long range, such as a large work queue, page by page. etcd counts every key of a range
// whatever the limit is, so pages of a fixed size cost quadratic time. These pages grow with the number of
// keys that remain.

import { successorOf } from "#base";
import type { BaseClient } from "../../base-client.js";
import type { BytesLike } from "../../check.js";
import type { GetResponse } from "../../kv-messages.js";

/** Keys of the first page, which is short so that work on it begins soon. */
const PAGE_KEYS_MIN = 256;
/** About 2 MB of keys. */
const PAGE_KEYS_MAX = 25_000;

/** How many of `count` remaining keys to read at a time. */
export function pageKeys(count: number): number {
  return Math.min(Math.max(Math.ceil(count / 4), PAGE_KEYS_MIN), PAGE_KEYS_MAX);
}

/** Yields at least one page, without values. Without `options.revision`, each page shows the latest revision. */
export async function* scan(
  client: BaseClient,
  { start, end }: { readonly start: BytesLike; readonly end: BytesLike },
  { signal, revision }: { readonly signal: AbortSignal | undefined; readonly revision?: number },
): AsyncGenerator<GetResponse, void> {
  for (let [key, limit] = [start, PAGE_KEYS_MIN]; ;) {
    const page = await client.kv.get(key, { rangeEnd: end, keysOnly: true, limit, revision, signal });
    yield page;
    if (!page.more) return;
    key = successorOf(page.kvs[page.kvs.length - 1].key);
    limit = pageKeys(page.count);
  }
}
