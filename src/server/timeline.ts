// Remembers when this member applied which index and revision. Raft entries carry no time, so this is what
// turns a time into a revision, for the archive and for clients. It samples on the server's tick, which costs
// a write nothing. It is kept in memory only, and older marks are thinned out so that its size is bounded.
//
// A mark may be late, but should never be early: a restore or undo to a time must not include a write made
// after it. So marks follow the latest clock that is plausible (time-of-day.ts).
//
// Readers also take a mark for the cluster's state at its time. That is wrong while a member catches up, so the
// samples of such a member only measure the archive's lag, and give no marks. Its next mark is flagged
// as late, because the entries before it may have been committed long ago.

import type { Clock } from "#base";
import type { ClockOffset } from "#peer";
import { leadOverMajority, type Offsets, TimeOfDay, withMajority } from "./time-of-day.js";

/** By `timeMs`, in milliseconds since 1970, the entries up to `index` were applied and led to `revision`. */
export interface Mark {
  readonly index: number;
  readonly revision: number;
  readonly timeMs: number;
  /** Set if the member was catching up, so that the entries since the previous mark may be much older. */
  readonly isLate?: true;
}

/** With constant writes, at least the last 100 seconds keep a mark for every tick. */
export const MARKS_MAX = 4096;
/** A process that was paused for this long needs about as long again to learn what it has missed. */
const STALL_MS = 1000;

interface Sample {
  readonly index: number;
  readonly revision: number;
  /** By `Clock.now`. */
  readonly atMs: number;
  /** The least that has to be added to `atMs` to get the time of day. */
  readonly offsetMs: number;
  readonly isBehind: boolean;
}

export class Timeline {
  private samples: Sample[] = [];
  private readonly timeOfDay: TimeOfDay;
  private markedAtMs = Number.POSITIVE_INFINITY;
  private resumedAtMs = Number.NEGATIVE_INFINITY;

  /**
   * @param applied returns undefined while a snapshot is installed, when index and revision may disagree
   * @param mayBeBehind whether the applied state may be much older than the cluster's. It is told whether the
   * process has just resumed from a pause.
   * @param tickMs the interval of `onTick`
   * @param otherClocks returns the offsets of the other members' wall clocks from `Clock.now`
   */
  constructor(
    private readonly applied: () => Omit<Mark, "timeMs"> | undefined,
    private readonly clock: Pick<Clock, "now" | "wallTime">,
    private readonly mayBeBehind: (wasPaused: boolean) => boolean = () => false,
    private readonly tickMs = 0,
    private readonly otherClocks: () => readonly ClockOffset[] = () => [],
  ) {
    this.timeOfDay = new TimeOfDay(clock);
  }

  onTick(): void {
    this.mark();
  }

  /** Notes that the member starts on old data, which is like resuming from a pause. */
  onRestart(): void {
    this.markedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Records the present state, and returns it with the present time. */
  mark(): Mark | undefined {
    const { latestMs, establishedMs } = this.offsets();
    const atMs = this.clock.now();
    if (atMs - this.markedAtMs > this.tickMs + STALL_MS) this.resumedAtMs = atMs;
    this.markedAtMs = atMs;
    const applied = this.applied();
    if (applied === undefined) return undefined;
    const { index, revision } = applied;
    const [last, isBehind] = [this.samples.at(-1), this.mayBeBehind(atMs - this.resumedAtMs < STALL_MS)];
    if (index !== last?.index || (last.isBehind && !isBehind)) {
      if (this.samples.length >= MARKS_MAX) this.thin();
      this.samples.push({ index, revision, atMs, offsetMs: establishedMs, isBehind });
    }
    return { index, revision, timeMs: Math.ceil(atMs + withMajority(latestMs, this.otherClocks())) };
  }

  /**
   * The time of day, in milliseconds since 1970. It must not be late, so it ignores a step forward that may
   * yet be taken back, and other members that are ahead, whose probes notice a correction only after seconds.
   */
  now(): number {
    const { isInDoubt, establishedMs, latestMs } = this.offsets();
    return Math.ceil(this.clock.now() + (isInDoubt ? establishedMs : latestMs));
  }

  /** Whether this member's wall clock was stepped forward a moment ago. */
  get isClockInDoubt(): boolean {
    return this.timeOfDay.offsets().isInDoubt;
  }

  /** Notes that another member's clock has already shown `timeMs`. */
  observe(timeMs: number): void {
    this.timeOfDay.observe(timeMs);
  }

  /** Returns the marks with an index above `index`, oldest first. */
  marksAfter(index: number): Mark[] {
    const own = this.offsets();
    const latestMs = withMajority(own.latestMs, this.otherClocks());
    return this.samples.flatMap((sample, i, all): Mark | [] => {
      if (sample.index <= index || sample.isBehind) return [];
      // If the clock has been stepped forward since, it was probably behind when the sample was taken.
      const timeMs = Math.ceil(sample.atMs + Math.max(sample.offsetMs - own.leadMs, latestMs));
      const mark = { index: sample.index, revision: sample.revision, timeMs };
      return all[i - 1]?.isBehind ? { ...mark, isLate: true } : mark;
    });
  }

  /** How long ago the entry after `index` was applied; undefined if no mark has it yet. */
  ageAfter(index: number): number | undefined {
    const sample = this.samples[this.samples.findLastIndex((sample) => sample.index <= index) + 1];
    return sample === undefined ? undefined : this.clock.now() - sample.atMs;
  }

  /** Returns the own offsets, with the lead over the majority's clocks subtracted from `latestMs`. */
  private offsets(): Offsets & { readonly leadMs: number } {
    const own = this.timeOfDay.offsets();
    const leadMs = leadOverMajority(own, this.otherClocks());
    return { ...own, latestMs: own.latestMs - leadMs, leadMs };
  }

  /**
   * Drops a quarter of the samples: those whose loss leaves the shortest interval in relation to its age. It
   * never drops two neighbours, the oldest sample, or one of the newest quarter.
   */
  private thin(): void {
    const { samples } = this;
    const nowMs = this.clock.now();
    const loss = (i: number): number =>
      (samples[i + 1].atMs - samples[i - 1].atMs) / (nowMs - samples[i].atMs + 1);
    const candidates = Array.from({ length: (MARKS_MAX * 3) / 8 }, (_, i) => 2 * i + 1);
    const dropped = new Set(candidates.sort((a, b) => loss(a) - loss(b)).slice(0, MARKS_MAX / 4));
    this.samples = samples.filter((_, i) => !dropped.has(i));
  }
}
