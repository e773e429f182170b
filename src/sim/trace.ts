// The trace of a simulated run: a hash over all of its events and, on request, readable lines that describe
// them. Two runs of one seed must have the same hash. Otherwise the product or the simulation depends on
// something other than the seed.

/** Number of lines kept. The oldest ones are dropped. */
const LINES_MAX = 400_000;

export interface TraceLine {
  readonly time: number;
  readonly text: string;
}

export class Trace {
  private high = 0x9e3779b9;
  private low = 0x7f4a7c15;
  private kept: TraceLine[] = [];

  constructor(
    /** True if lines are kept. Check it before composing a text. */
    readonly isVerbose: boolean,
  ) {}

  /** Adds numbers to the hash. Fractions count with a precision of 1/1024. */
  mix(a: number, b: number): void {
    this.low = Math.imul(this.low ^ Math.floor(a * 1024), 0x85ebca6b);
    this.low ^= this.low >>> 15;
    this.high = Math.imul(this.high ^ b ^ this.low, 0xc2b2ae35);
    this.high ^= this.high >>> 13;
  }

  say(time: number, text: string): void {
    if (!this.isVerbose) return;
    this.kept.push({ time, text });
    if (this.kept.length > LINES_MAX) this.kept = this.kept.slice(LINES_MAX / 2);
  }

  get lines(): readonly TraceLine[] {
    return this.kept;
  }

  /** 16 hex digits. */
  get hash(): string {
    return hex8(this.high) + hex8(this.low);
  }
}

function hex8(value: number): string {
  return (value >>> 0).toString(16).padStart(8, "0");
}
