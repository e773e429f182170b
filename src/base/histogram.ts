// A histogram for metrics that is cheap enough for hot paths: an observation is one short loop and a few
// stores. It also tracks the median of the latest observations, as an estimate of the current latency.

/** Bucket bounds `start * factor^i` for i in [0, count). */
export function exponentialBounds(start: number, factor: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => start * factor ** i);
}

/** The number of observations that `recent` considers. */
const RECENT = 9;

export class Histogram {
  /**
   * The number of observations in each bucket (not cumulative). The last bucket is for values above every
   * bound.
   */
  readonly counts: Float64Array;
  sum = 0;
  count = 0;
  private readonly last = new Float64Array(RECENT);

  constructor(readonly bounds: readonly number[]) {
    this.counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    const bounds = this.bounds;
    let i = 0;
    while (i < bounds.length && value > bounds[i]) i++;
    this.counts[i]++;
    this.last[this.count % RECENT] = value;
    this.sum += value;
    this.count++;
  }

  /** The median of the last nine observations, or 0 until there are nine. */
  get recent(): number {
    return this.count < RECENT ? 0 : this.last.toSorted()[RECENT >> 1];
  }
}
