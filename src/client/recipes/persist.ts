// Work that outlasts outages.

import { setTimeout as sleep } from "node:timers/promises";
import { ErrNoSpace } from "#proto";
import { canceled, EtcdError, UnreachableError } from "../errors.js";
import { shareSignal, within } from "../within.js";

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 2000;
const TIDY_MS = 500;

/**
 * Repeats `work` until it succeeds or fails for good. It waits through an outage of any length. A client that has never reached its cluster
 * probably has a wrong endpoint, so the second failure of that kind is final.
 * @param mayPass whether another try may succeed after this error
 * @param onRetry called with every error that another try follows
 * @throws EtcdError Canceled when `signal` is aborted
 */
export async function persist<T>(
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
  mayPass: (error: unknown) => boolean = isPassing,
  onRetry?: (error: Error) => void,
): Promise<T> {
  let last: Error | undefined;
  for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    if (signal?.aborted) throw canceled(signal, last?.message);
    try {
      return await work();
    } catch (error) {
      if (!mayPass(error) || signal?.aborted || (isUnreached(last) && isUnreached(error))) throw error;
      last = error as Error;
    }
    onRetry?.(last);
    await pause(pauseMs, signal);
  }
}

function isUnreached(error: unknown): boolean {
  return error instanceof UnreachableError && !error.isOutage;
}

/** Waits for about `ms`, so that many programs do not come back at the same moment. Ends early when `signal` is aborted. */
export async function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  shareSignal(signal);
  // Only the signal makes it fail.
  await sleep(ms * (0.5 + Math.random()), undefined, { signal }).catch(() => {});
}

/**
 * Waits until what a call has left at the cluster is removed, but not through an outage. A program may exit as soon as its call has ended.
 * A failure is ignored: what is left also ends with its lease.
 */
export async function tidied(removal: Promise<unknown>): Promise<void> {
  await within(removal, performance.now() + TIDY_MS, undefined).catch(() => {});
}

export function isPassing(error: unknown): boolean {
  return error instanceof EtcdError && error.retryable;
}

/** As `isPassing`, for loops that run as long as the application does: they also wait out a NOSPACE alarm. */
export function isPassingOrNoSpace(error: unknown): boolean {
  return isPassing(error) || (error instanceof EtcdError && error.row === ErrNoSpace);
}
