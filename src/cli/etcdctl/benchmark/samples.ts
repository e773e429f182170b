// Collects the raw measurements of a benchmark: the latency and completion time of each request, and a count
// of the errors. summary.ts computes the statistics from them.

import { EtcdError } from "#client";

export class Samples {
  /** The latency of each request, in milliseconds. */
  readonly durations: number[] = [];
  /** When each request completed, in milliseconds since the first one started. */
  readonly ends: number[] = [];
  /** The number of failed requests, by error message. */
  readonly errors = new Map<string, number>();
  private beganAt = Number.NaN;

  constructor(
    /** The heading of their summary. */
    readonly name: string,
  ) {}

  /** Runs and times one request. A failed request is counted as an error, and its latency is not recorded. */
  async measure(request: () => Promise<unknown>): Promise<void> {
    const begin = performance.now();
    try {
      await request();
      this.add(begin);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.errors.set(error.text, (this.errors.get(error.text) ?? 0) + 1);
    }
  }

  /**
   * Records a request that has just completed.
   * @param begin when it started, on the clock of `performance.now()`
   */
  add(begin: number): void {
    if (Number.isNaN(this.beganAt)) this.beganAt = begin;
    const end = performance.now();
    this.durations.push(end - begin);
    this.ends.push(end - this.beganAt);
  }
}
