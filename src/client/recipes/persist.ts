// The retry loop of the client's long-running features. Locks, cached views, service registrations and queue
// workers have to survive outages of any length, so they retry transient errors with jittered exponential
// backoff until their signal is aborted.

import { setTimeout as sleep } from "node:timers/promises";
import { backoffMs, errorText } from "#base";
import { canceled, EtcdError, isOutOfSpace, UnreachableError } from "../errors.js";
import { warnOnce } from "../warn-once.js";
import { shareSignal, within } from "../within.js";

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 2000;
const TIDY_MS = 500;

/**
 * Retries `work` until it succeeds or fails permanently, however long an outage lasts. A client that has
 * never reached its cluster and is refused probably has a wrong endpoint, so the second such failure in a row is
 * final. With `callTimeoutMs` it causes only a warning, because such applications rely on waiting at their start.
 * @param mayRetry whether another attempt may succeed after this error
 * @param onRetry called with every error that is followed by a retry
 * @throws EtcdError Canceled if `signal` is aborted
 */
export async function persist<T>(
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
  mayRetry: (error: unknown) => boolean = isTransient,
  onRetry?: (error: Error) => void,
): Promise<T> {
  let last: Error | undefined;
  for (let retries = 0; ; retries++) {
    if (signal?.aborted) throw canceled(signal, last?.message);
    try {
      return await work();
    } catch (error) {
      if (!mayRetry(error) || signal?.aborted || (isUnreached(last) && isUnreached(error))) throw error;
      if (onRetry === undefined && isUnreached(last?.cause) && isUnreached((error as Error).cause))
        warnOnce(
          "ETCD_UNREACHABLE",
          `${errorText(last?.cause)}. The client keeps trying. Check its endpoints.`,
        );
      last = error as Error;
    }
    onRetry?.(last);
    await pause(backoffMs({ firstMs: PAUSE_MS_MIN, maxMs: PAUSE_MS_MAX }, retries), signal);
  }
}

function isUnreached(error: unknown): boolean {
  return error instanceof UnreachableError && !error.isOutage;
}

/**
 * Sleeps for `ms` with 50 % jitter, so that clients do not retry in lockstep. Returns early if `signal` is
 * aborted.
 */
export async function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  shareSignal(signal);
  // The sleep rejects only when the signal is aborted.
  await sleep(ms * (0.5 + Math.random()), undefined, { signal }).catch(() => {});
}

/**
 * Waits briefly for the removal of a call's keys, because the process may exit as soon as the call returns.
 * It does not wait through an outage, and it ignores a failure, because the keys also expire with their
 * lease.
 * @param over if given, it waits until this signal is aborted instead
 */
export async function tidied(removal: Promise<unknown>, over?: AbortSignal): Promise<void> {
  await within(removal, over === undefined ? performance.now() + TIDY_MS : undefined, over).catch(() => {});
}

export function isTransient(error: unknown): boolean {
  return error instanceof EtcdError && error.retryable;
}

/**
 * Like `isTransient`, for loops that run as long as the application does. They also wait out a full database or prefix.
 */
export function isTransientOrNoSpace(error: unknown): boolean {
  return isTransient(error) || (error instanceof EtcdError && isOutOfSpace(error));
}
