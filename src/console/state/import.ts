// Imports a file of `etcdctl export` in the web console. It first reads every key for a preview. The writes
// then compare with the revisions of that preview, so they replace only what the user has seen.
//
// Leases are treated as by `etcdctl import`. A key is written with the lease that it was exported with, or
// with none. It is left out if the cluster lacks that lease, because a lock would otherwise never expire. If it has
// the same value, it then counts as the same, because its owner has written it again.

import { type Bytes, single } from "../data/bytes.js";
import type { Entry } from "../data/entries.js";
import { leaseName, spell } from "../data/names.js";
import { changeQuietly, type TxnResponse } from "./api.js";
import { ApiError, isKind, SIZE_LIMIT } from "./errors.js";
import { readLease } from "./leases.js";
import { rangeEach } from "./reads.js";
import { type Load, writes } from "./resource.js";
import { hasValue, type Put, putOf, unchanged } from "./writes.js";

/** The limits of one transaction. By default, members allow 128 operations and 1.5 MiB. */
const BATCH_KEYS = 100;
const BATCH_BYTES = 500_000;
const REQUEST_BYTES = 1.5 * 2 ** 20;

export interface Planned extends Put {
  /** The lease that the key is written with. */
  readonly lease: string | undefined;
  readonly effect: "created" | "changed" | "same" | "left out";
}

export interface Imported {
  readonly written: number;
  /** The keys that have changed or lost their lease since the preview, and were left alone. */
  readonly skipped: readonly Put[];
}

/** The preview is complete when it is as long as `entries`. */
export function previewing(entries: readonly Entry[]): Load<readonly Planned[]> {
  return async ({ signal, show }) => {
    const plan: Planned[] = [];
    const compare = async (batch: readonly Entry[]): Promise<void> => {
      const responses = await rangeEach(
        batch.map(({ key }) => single(key)),
        {},
        signal,
      );
      const planned = batch.map(({ key, value, lease }, i): Planned => {
        const seen = responses[i].kvs?.[0];
        return plannedOf({ key, value, seen }, lease);
      });
      const leftOut = await withoutLease(
        planned.filter(({ effect }) => effect !== "same"),
        signal,
      );
      for (const one of planned) {
        const effect = hasValue(one.seen, one.value) ? "same" : "left out";
        plan.push(leftOut.includes(one) ? { ...one, effect } : one);
      }
      show([...plan]);
    };
    for (const batch of batchesOf(entries))
      await namingRejected(batch, compare, (one) => keyDenial("read", one));
    return plan;
  };
}

/** Whether members reject the key unless their --max-request-bytes is raised, which the page cannot find out. */
export function isOversized({ key, value }: Entry): boolean {
  return 3 * key.length + value.length > REQUEST_BYTES;
}

/** What `etcdctl import --permanent` would do with a key. One that still has its exported lease or value keeps its lease. */
export function permanent(planned: Planned): Planned {
  const { seen, value, lease } = planned;
  if (lease === undefined || lease === seen?.lease) return planned;
  return hasValue(seen, value) ? { ...planned, effect: "same" } : plannedOf(planned, undefined);
}

function plannedOf({ key, value, seen }: Put, lease: string | undefined): Planned {
  if (seen === undefined) return { key, value, seen, lease, effect: "created" };
  const isSame = hasValue(seen, value) && seen.lease === lease;
  return { key, value, seen, lease, effect: isSame ? "same" : "changed" };
}

/** @param report is called after each transaction, so the caller knows what was written if a later one fails */
export async function importAll(
  puts: readonly Planned[],
  signal: AbortSignal,
  report: (imported: Imported) => void,
): Promise<void> {
  const skipped: Put[] = [];
  let written = 0;
  const write = async (batch: readonly Planned[]): Promise<void> => {
    signal.throwIfAborted();
    const { succeeded, responses = [] } = await changeQuietly<TxnResponse>("kv/txn", {
      compare: batch.map(unchanged),
      success: batch.map((one) => putOf(one, one.lease ?? "0")),
      failure: batch.map(({ key }) => ({ request_range: { key: btoa(key) } })),
    });
    const found = responses.map(({ response_range }) => response_range?.kvs?.[0]);
    // If the response to an earlier attempt was lost, its keys have the file's values already.
    const isOpen = (one: Planned, i: number): boolean =>
      plannedOf({ ...one, seen: found[i] }, one.lease).effect !== "same";
    const open = succeeded ? [] : batch.filter(isOpen);
    const rest = open.filter((one) => found[batch.indexOf(one)]?.mod_revision === one.seen?.mod_revision);
    written += batch.length - open.length;
    skipped.push(...open.filter((one) => !rest.includes(one)));
    report({ written, skipped: [...skipped] });
    if (rest.length > 0) await write(rest);
  };
  try {
    for (const batch of batchesOf(puts)) {
      const expired = await withoutLease(batch, signal);
      skipped.push(...expired);
      await namingRejected(
        batch.filter((one) => !expired.includes(one)),
        write,
        writeDenial,
      );
    }
  } finally {
    writes.value++;
  }
}

/** The keys whose lease the cluster lacks. */
async function withoutLease(batch: readonly Planned[], signal: AbortSignal): Promise<Planned[]> {
  const ids = new Set(batch.flatMap(({ lease }) => lease ?? []));
  const leases = await Promise.all([...ids].map((id) => readLease(id, signal, false)));
  return batch.filter(({ lease }) => leases.some(({ id, leftSeconds }) => id === lease && leftSeconds < 0));
}

/** A denial or a size limit does not say which key it is about. So such a batch is sent again key by key. */
async function namingRejected<T extends Entry>(
  batch: readonly T[],
  send: (batch: readonly T[]) => Promise<void>,
  explain: (denied: T) => string | Promise<string>,
): Promise<void> {
  try {
    await send(batch);
  } catch (error) {
    if (!isKind(error, "denied", "oversized")) throw error;
    if (batch.length === 1 && isKind(error, "oversized"))
      throw new ApiError("oversized", `The value of ${spell(batch[0].key)} is too large. ${SIZE_LIMIT}`);
    if (batch.length === 1) throw new ApiError("denied", await explain(batch[0]));
    for (const one of batch) await namingRejected([one], send, explain);
  }
}

function keyDenial(verb: string, { key }: Entry): string {
  return `Your roles do not allow you to ${verb} ${spell(key)}. Remove its line from the file, or ask a user with the root role for the permission.`;
}

/** A put with a lease also needs the permission to write the lease's other keys. */
async function writeDenial(denied: Planned): Promise<string> {
  if (denied.lease === undefined || !(await mayWrite(denied.key))) return keyDenial("write", denied);
  return `${spell(denied.key)} cannot be attached to the lease ${leaseName(denied.lease)}, because that has a key which your roles do not allow you to write. Remove the lease from the key's line in the file, or ask a user with the root role for the permission.`;
}

/** Writes nothing: a transaction without a comparison never takes its failure branch, but both are authorized. */
async function mayWrite(key: Bytes): Promise<boolean> {
  try {
    await changeQuietly("kv/txn", { failure: [{ request_put: { key: btoa(key) } }] });
    return true;
  } catch (error) {
    if (isKind(error, "denied")) return false;
    throw error;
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
