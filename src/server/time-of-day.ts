// Estimates the time of day for the timeline, from a wall clock that may be stepped and from the clocks of
// other members. It works with offsets from the monotonic clock, which change only when a clock is stepped.
//
// A step does not tell whether the clock was wrong before it or is wrong after it, and a late mark does less
// harm than an early one. So a step forward is followed at once, and a step back only after a while. But a
// step back that undoes a recent step forward is a correction, and is followed at once too.

import type { Clock } from "#base";
import type { ClockOffset } from "#peer";

/** How long a later clock is kept to after it was last seen, and how long a step forward can be undone. */
export const LATER_CLOCK_MS = 3_600_000;
/** A clock that was seen for less than an hour is kept to only for as long, but at least for this time. */
const LATER_CLOCK_MS_MIN = 10_000;
/** For this long after a step forward, nothing that lasts should be dated by it. */
export const DOUBT_MS = 60_000;
/** A smaller change is drift, or a delay between reading the two clocks. */
const STEP_MS = 1000;
const JITTER_MS = 10;

/** What has to be added to `Clock.now` to get milliseconds since 1970. */
export interface Offsets {
  /** By this member's wall clock, as it is now. */
  readonly wallMs: number;
  /** By the latest clock that is known. */
  readonly latestMs: number;
  /** The same without a step forward that can still be undone. */
  readonly establishedMs: number;
  readonly isInDoubt: boolean;
}

/**
 * Returns `ownMs`, or the later offset that the clocks of a majority have reached. So one clock that is behind
 * is overruled, and one that is ahead affects no other member.
 */
export function withMajority(ownMs: number, others: readonly ClockOffset[]): number {
  const all = [ownMs, ...others.map(({ minMs }) => minMs)];
  const majorityMs = all.sort((a, b) => a - b)[Math.floor(others.length / 2)];
  return majorityMs > ownMs + STEP_MS ? majorityMs : ownMs;
}

/**
 * Returns how far the own wall clock is certain to be ahead of a majority's. Just after a step forward that is
 * unknown, because all clocks may have made the step since they were probed.
 */
export function leadOverMajority({ wallMs, isInDoubt }: Offsets, others: readonly ClockOffset[]): number {
  const all = [wallMs, ...others.map(({ maxMs }) => maxMs)];
  const leadMs = wallMs - all.sort((a, b) => b - a)[Math.floor(others.length / 2)];
  return leadMs > STEP_MS && !isInDoubt ? leadMs : 0;
}

export class TimeOfDay {
  private own: { offsetMs: number; seenAtMs: number; readonly firstAtMs: number } | undefined;
  private other = { offsetMs: Number.NEGATIVE_INFINITY, seenAtMs: 0 };
  private steppedAtMs: number | undefined;

  constructor(private readonly clock: Pick<Clock, "now" | "wallTime">) {}

  /** Notes that another member's clock has already shown `timeMs`. It replaces the previous observation. */
  observe(timeMs: number): void {
    const nowMs = this.clock.now();
    this.other = { offsetMs: timeMs - nowMs, seenAtMs: nowMs };
  }

  /** Reads the wall clock. */
  offsets(): Offsets {
    const wallMs = this.clock.wallTime();
    const nowMs = this.clock.now();
    const { other } = this;
    const otherMs = nowMs - other.seenAtMs < LATER_CLOCK_MS ? other.offsetMs : Number.NEGATIVE_INFINITY;
    const establishedMs = Math.max(this.establish(wallMs - nowMs, nowMs), otherMs);
    const isInDoubt = this.steppedAtMs !== undefined && nowMs - this.steppedAtMs < DOUBT_MS;
    const latestMs = Math.max(establishedMs, wallMs - nowMs);
    return { wallMs: wallMs - nowMs, latestMs, establishedMs, isInDoubt };
  }

  /** Returns the established offset of this member's own clock, given a new reading. */
  private establish(offsetMs: number, nowMs: number): number {
    this.own ??= { offsetMs, seenAtMs: nowMs, firstAtMs: nowMs };
    const { own } = this;
    if (offsetMs > own.offsetMs + STEP_MS) {
      this.steppedAtMs ??= nowMs;
      if (nowMs - this.steppedAtMs < LATER_CLOCK_MS) return own.offsetMs;
    }
    this.steppedAtMs = undefined;
    const heldMs = Math.min(LATER_CLOCK_MS, Math.max(LATER_CLOCK_MS_MIN, own.seenAtMs - own.firstAtMs));
    if (offsetMs > own.offsetMs || nowMs - own.seenAtMs >= heldMs) own.offsetMs = offsetMs;
    if (offsetMs > own.offsetMs - JITTER_MS) own.seenAtMs = nowMs;
    return own.offsetMs;
  }
}
