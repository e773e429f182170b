// Exponential backoff. The caller counts its failures, and adds jitter if many clients may fail together.

export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
  /** The factor between two delays. The default is 2. */
  readonly growth?: number;
}

/** @param retries how many delays have been waited since the last success */
export function backoffMs({ firstMs, maxMs, growth = 2 }: Backoff, retries: number): number {
  return Math.min(firstMs * growth ** retries, maxMs);
}
