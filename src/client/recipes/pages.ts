// Reads all keys under a prefix in pages, so that no single response gets too large. Every page is read at
// the revision of the first one, so together they are a consistent snapshot of the prefix.

import { successorOf } from "#base";
import { ErrCompacted, type KeyValue, type ResponseHeader, StatusCode } from "#proto";
import type { BaseClient } from "../base-client.js";
import type { CallOptions } from "../config.js";
import { EtcdError, UnreachableError } from "../errors.js";
import type { GetResponse } from "../kv-messages.js";
import { type GetOptions, OPEN_END, prefixEnd } from "../range.js";
import { isTransient, persist } from "./persist.js";

/** The number of keys per page. */
const PAGE_KEYS = 1000;

export interface Page {
  readonly kvs: readonly KeyValue[];
  /** The revision at which all pages are read. */
  readonly revision: number;
  /** The header of the response. */
  readonly header: ResponseHeader;
}

export interface PageOptions extends Pick<CallOptions, "signal"> {
  /** The revision at which all pages are read. Default: the current one when the first page is read. */
  readonly revision?: number | undefined;
  /** The time that a page gets at first. Default: the client's `callTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Waits through outages, and gives a page that has timed out more time, because it may just be large. */
  readonly retries?: {
    /** Called with every error that is followed by a retry. */
    readonly onRetry: ((error: Error) => void) | undefined;
  };
}

/** Reads and concatenates all pages. It starts over if the revision is compacted in the meantime. */
export async function wholeOf(client: BaseClient, prefix: Uint8Array, options: PageOptions): Promise<Page> {
  for (;;) {
    const pages: Page[] = [];
    try {
      for await (const page of pagesOf(client, prefix, options)) pages.push(page);
      return { ...pages[0], kvs: pages.flatMap(({ kvs }) => kvs) };
    } catch (error) {
      if (!(error instanceof EtcdError) || error.row !== ErrCompacted) throw error;
    }
  }
}

/**
 * Yields the keys under `prefix` in at least one page, at the option `revision` or else at the current one.
 */
export async function* pagesOf(
  client: BaseClient,
  prefix: Uint8Array,
  options: PageOptions = {},
): AsyncGenerator<Page, void> {
  const rangeEnd = prefix.length === 0 ? OPEN_END : prefixEnd(prefix);
  let key = prefix.length === 0 ? OPEN_END : prefix;
  let { revision } = options;
  const read = readerOf(client, options);
  for (;;) {
    const page = await read(key, { rangeEnd, limit: PAGE_KEYS, revision });
    revision ??= page.header.revision;
    yield { kvs: page.kvs, revision, header: page.header };
    if (!page.more) return;
    key = successorOf(page.kvs[page.kvs.length - 1].key);
  }
}

/** Returns a function like `client.kv.get` that applies the options, including their `retries`. */
export function readerOf(
  client: BaseClient,
  { retries, timeoutMs, ...options }: PageOptions,
): (key: Uint8Array, range: GetOptions) => Promise<GetResponse> {
  return (key, range) => {
    const read = async (): Promise<GetResponse> => {
      const began = performance.now();
      try {
        return await client.kv.get(key, { ...options, ...range, timeoutMs });
      } catch (error) {
        if (isTooSlow(error)) timeoutMs = 2 * (performance.now() - began);
        throw error;
      }
    };
    return retries ? persist(options.signal, read, isTransient, retries.onRetry) : read();
  };
}

/** Whether a call has timed out although it had a connection. */
function isTooSlow(error: unknown): boolean {
  if (!(error instanceof EtcdError) || error.code !== StatusCode.DeadlineExceeded) return false;
  return !(error.cause instanceof UnreachableError);
}
