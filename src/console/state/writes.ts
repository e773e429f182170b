// The web console's writes of keys. Each is a transaction that compares the revision that the user saw, so it
// never replaces or deletes anything else.

import type { Bytes } from "../data/bytes.js";
import { change, type KeyValue, type TxnResponse } from "./api.js";

export interface Put {
  readonly key: Bytes;
  readonly value: Bytes;
  /** The state that the user saw; undefined if the key did not exist. */
  readonly seen: KeyValue | undefined;
}

export interface Outcome {
  /** Whether the key has the value now. If not, then nothing was written. */
  readonly isSaved: boolean;
  readonly current: KeyValue | undefined;
}

/** @param ttlSeconds attaches the key to a new lease. Without it, an existing key keeps its lease. */
export async function put(write: Put, ttlSeconds?: number): Promise<Outcome> {
  const lease = ttlSeconds && (await change<{ ID: string }>("lease/grant", { TTL: ttlSeconds })).ID;
  const read = { request_range: { key: btoa(write.key) } };
  const request = {
    compare: [unchanged(write)],
    success: [putOf(write, lease || undefined), read],
    failure: [read],
  };
  const { succeeded = false, responses = [] } = await change<TxnResponse>("kv/txn", request);
  const current = responses.at(-1)?.response_range?.kvs?.[0];
  if (lease && !succeeded) await change("lease/revoke", { ID: lease });
  // If the response to an earlier attempt was lost, the key already is as the user wants it.
  const isAlike = hasValue(current, write.value) && (!lease || current?.lease !== undefined);
  return { isSaved: succeeded || isAlike, current };
}

/** @throws Error if the key is no longer as the user saw it */
export async function remove(seen: KeyValue): Promise<void> {
  const { key } = seen;
  const { succeeded, responses = [] } = await change<TxnResponse>("kv/txn", {
    compare: [unchanged({ key: atob(key), seen })],
    success: [{ request_delete_range: { key } }],
    failure: [{ request_range: { key, keys_only: true } }],
  });
  if (!succeeded && responses[0].response_range?.kvs !== undefined)
    throw new Error("The key has just been changed, so it was not deleted.");
}

export function hasValue(kv: KeyValue | undefined, value: Bytes): boolean {
  return kv !== undefined && atob(kv.value ?? "") === value;
}

export function unchanged({ key, seen }: Omit<Put, "value">): object {
  return { key: btoa(key), target: "MOD", result: "EQUAL", mod_revision: seen?.mod_revision ?? "0" };
}

export function putOf({ key, value, seen }: Put, lease?: string): object {
  const ignore_lease = seen !== undefined && lease === undefined;
  return { request_put: { key: btoa(key), value: btoa(value), lease, ignore_lease } };
}
