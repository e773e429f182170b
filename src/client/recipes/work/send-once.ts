// Sends a work queue's transaction in a single attempt with a timeout. Retrying is left to the caller, which
// must know whether an earlier attempt may have taken effect. The client's automatic retries would hide that.

import { backoffMs } from "#base";
import { StatusCode } from "#proto";
import type { BaseClient } from "../../base-client.js";
import type { CallOptions } from "../../config.js";
import { EtcdError } from "../../errors.js";
import type { TxnResponse } from "../../kv-messages.js";
import type { Txn } from "../../txn.js";
import { onAbort } from "../../within.js";

/** Longer than the client needs to detect a frozen member, so the next attempt goes to another one. */
const FIRST_TIMEOUT_MS = 3000;
const TIMEOUT_MS_MAX = 60_000;

/**
 * Makes one attempt, and abandons it if no response arrives in time.
 * @param failures earlier attempts that failed; each doubles the time, in case the cluster is only slow
 * @throws EtcdError a retryable one means that the transaction may have taken effect, or still may
 */
export async function sendOnce(
  client: BaseClient,
  txn: Txn,
  options: CallOptions,
  failures: number,
): Promise<TxnResponse> {
  const attempt = new AbortController();
  const stopListening = onAbort(options.signal, () => attempt.abort(options.signal?.reason));
  const timer = setTimeout(
    () => attempt.abort(),
    backoffMs({ firstMs: FIRST_TIMEOUT_MS, maxMs: TIMEOUT_MS_MAX }, failures),
  );
  try {
    return await client.kv.txn(txn, { ...options, repeatable: false, signal: attempt.signal });
  } catch (error) {
    if (!attempt.signal.aborted || options.signal?.aborted) throw error;
    throw new EtcdError(StatusCode.Unavailable, "etcdclient: no response from the cluster");
  } finally {
    clearTimeout(timer);
    stopListening();
  }
}
