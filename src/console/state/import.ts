// Imports a file of `etcdctl export` in the web console. It first reads every key for a preview. The writes
// then compare with the revisions of that preview, so they replace only what the user has seen.

import { single } from "../data/bytes.js";
import type { Entry } from "../data/entries.js";
import { changeQuietly, type TxnResponse } from "./api.js";
import { turn } from "./pace.js";
import { rangeEach } from "./reads.js";
import { type Load, writes } from "./resource.js";
import { hasValue, type Put, putOf, unchanged } from "./writes.js";

/** The limits of one transaction. By default, members allow 128 operations and 1.5 MiB. */
const BATCH_KEYS = 100;
const BATCH_BYTES = 500_000;

export interface Planned extends Put {
  readonly effect: "created" | "changed" | "same";
}

export interface Imported {
  readonly written: number;
  /** The keys that have changed since the preview, and were left alone. */
  readonly skipped: readonly Put[];
}

/** The preview is complete when it is as long as `entries`. */
export function previewing(entries: readonly Entry[]): Load<readonly Planned[]> {
  return async ({ signal, show }) => {
    const plan: Planned[] = [];
    for (const batch of batchesOf(entries)) {
      await turn(signal);
      const responses = await rangeEach(
        batch.map(({ key }) => single(key)),
        {},
        signal,
      );
      for (const [i, entry] of batch.entries()) {
        const seen = responses[i].kvs?.[0];
        const effect = seen === undefined ? "created" : hasValue(seen, entry.value) ? "same" : "changed";
        plan.push({ ...entry, seen, effect });
      }
      show([...plan]);
    }
    return plan;
  };
}

/** @param report is called after each transaction, so the caller knows what was written if a later one fails */
export async function importAll(
  puts: readonly Put[],
  signal: AbortSignal,
  report: (imported: Imported) => void,
): Promise<void> {
  const skipped: Put[] = [];
  let written = 0;
  const write = async (batch: readonly Put[]): Promise<void> => {
    await turn(signal);
    signal.throwIfAborted();
    const { succeeded, responses = [] } = await changeQuietly<TxnResponse>("kv/txn", {
      compare: batch.map(unchanged),
      success: batch.map((one) => putOf(one)),
      failure: batch.map(({ key }) => ({ request_range: { key: btoa(key), keys_only: true } })),
    });
    const revisions = responses.map(({ response_range }) => response_range?.kvs?.[0].mod_revision);
    const rest = succeeded ? [] : batch.filter(({ seen }, i) => revisions[i] === seen?.mod_revision);
    if (succeeded) written += batch.length;
    else skipped.push(...batch.filter((one) => !rest.includes(one)));
    report({ written, skipped: [...skipped] });
    if (rest.length > 0) await write(rest);
  };
  try {
    for (const batch of batchesOf(puts)) await write(batch);
  } finally {
    writes.value++;
  }
}

function* batchesOf<T extends Entry>(entries: readonly T[]): Generator<T[]> {
  let [batch, bytes]: [T[], number] = [[], 0];
  for (const entry of entries) {
    // A transaction has each key three times.
    const size = 3 * entry.key.length + entry.value.length;
    if (batch.length === BATCH_KEYS || (batch.length > 0 && bytes + size > BATCH_BYTES)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(entry);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
