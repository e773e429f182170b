// Sends past events from the database to lagging watchers, which started at an old revision or whose clients
// read slowly. Once a watcher reaches the current revision, it is "synced" and gets new events directly.
//
// The work is done in slices, so that it does not delay other requests. The caller says which stream is
// next. A slice starts at the oldest cursor (next revision to send) among that stream's watchers, reads a
// limited section of the log once, and serves every lagging watcher, on any stream, whose cursor lies in that
// section. Cursors that advance at the same rate would never meet, so a stream gives every other turn to the
// oldest cursor of all, which takes along the watchers that it reaches. Watchers that resume together therefore
// read their history about twice. A stream whose queue is full is skipped until its client reads.
//
// Slices and responses always end on a revision boundary. Watchers that get the same events share their
// responses, which are encoded only once.
//
// One revision can have millions of events, so a slice that takes more than twice its budget is suspended, and
// the next step continues it. Watchers that arrive meanwhile have missed events, and wait for the next slice.
//
// The memory of a large revision is claimed while it is read, and the slice is suspended while garbage is in the
// way. If a claim is denied, the revision is too large to send. Its watchers would resume at it after every
// reconnect, and exhaust the memory of one member after the other. They are canceled as if it had been
// compacted, because clients respond to that by reading the current keys.

import { slotsOf } from "#base";
import type { GrowingClaim } from "../free-memory.js";
import { keyOfRecord } from "../record.js";
import { areSame, eventBytes, SharedEvent, segmentsOf } from "./events.js";
import type { History } from "./history.js";
import {
  CATCH_UP_IDLE_PART,
  CATCH_UP_REVISIONS,
  CATCH_UP_VISITS,
  CATCH_UP_WATCHER_MATCHES,
  MATCH_BYTES,
  MATCHES_PER_RECORD,
} from "./limits.js";
import { canceledResponse, eventResponse, type Response } from "./response.js";
import { type BaseStream, VARIANTS, type Watcher, type WatcherGroup } from "./watcher.js";
import type { WatcherIndex } from "./watcher-index.js";

/** What one watcher gets from one slice. */
interface Batch {
  readonly isWhole: boolean;
  readonly events: readonly SharedEvent[];
  readonly responses: readonly Response[];
}

export class CatchUp {
  /** How many watchers the last step has found events for. */
  served = 0;
  /** The streams that have lagging watchers and space in their queue. */
  private readonly streams = new Set<BaseStream>();

  // The state of the slice being read.
  private readonly events: SharedEvent[] = [];
  private readonly touched: Watcher[] = [];
  /** The most recent responses for each watcher variant, so that they can be shared. */
  private readonly batches: (Batch | undefined)[] = slotsOf(VARIANTS, undefined);
  /** The list that the current event has begun for each variant in the current group. */
  private readonly begun: (SharedEvent[] | undefined)[] = slotsOf(VARIANTS, undefined);
  /** The rest of a suspended slice, and the watchers that take no part in it. */
  private suspended: Generator<void> | undefined = undefined;
  private readonly latecomers = new Set<Watcher>();
  /** The records that this step may still read, and the sub revision at which it has stopped. */
  private stepRecordsLeft = 0;
  private nextSub: number | undefined = undefined;
  /** The hub's revision. */
  private revision = 0;
  private from = 0;
  private through = 0;
  private atRevision = 0;
  private recordsLeft = 0;
  /** How many records a slice without events leaves unread. */
  private idleSpare = 0;
  private bytesLeft = 0;
  private revisionsLeft = 0;
  /** The groups that the records read so far were found in. Routing visits at least as many watchers. */
  private groupsFound = 0;
  /** Those groups, as long as all events have had the same ones. Routing then needs no second lookup. */
  private commonGroups: readonly WatcherGroup[] | undefined = undefined;
  /** The memory of one revision's events while they are read, and of their matches while they are routed. */
  private readonly eventsClaim: GrowingClaim;
  /** The memory of their previous values, without which only the watchers with `prev_kv` are canceled. */
  private readonly prevClaim: GrowingClaim;
  /** The last revision that was reported as too large. */
  private reported = 0;
  private readonly visitRecord = this.onRecord.bind(this);

  constructor(
    private readonly history: History,
    private readonly index: WatcherIndex,
    /** The bytes that one slice reads from history. */
    private readonly sliceBytes: number,
    private readonly responseBytesMax: number,
    private readonly fragmentBytes: number,
    createClaim: () => GrowingClaim,
    private readonly onTooLarge: (revision: number) => void = () => {},
  ) {
    this.eventsClaim = createClaim();
    this.prevClaim = createClaim();
  }

  /**
   * Takes a new or synced watcher whose cursor is at or below the hub's revision, or cancels it if the cursor
   * has been compacted.
   */
  add(watcher: Watcher): void {
    const { stream } = watcher;
    this.index.place(watcher, "lagging");
    stream.lagging.add(watcher);
    if (this.suspended !== undefined) this.latecomers.add(watcher);
    if (!this.endIfCompacted(watcher) && !stream.catchingUp && stream.isDrained) this.resume(stream);
  }

  /** Stops serving a watcher, but leaves it in the index. */
  release(watcher: Watcher): void {
    const { stream } = watcher;
    stream.lagging.delete(watcher);
    this.latecomers.delete(watcher);
    watcher.pending = undefined;
    if (stream.lagging.size === 0) this.pause(stream);
  }

  /**
   * Cancels a watcher whose next events have been compacted, and returns true if it did. Responses that are
   * already queued are still sent first. As in etcd, the header of the cancellation has no revision.
   */
  endIfCompacted(watcher: Watcher): boolean {
    const compacted = this.history.compactedRevision;
    if (watcher.cursor >= compacted) return false;
    this.end(watcher, compacted);
    return true;
  }

  private end(watcher: Watcher, compactRevision: number): void {
    this.release(watcher);
    this.index.remove(watcher);
    watcher.stream.end(watcher, canceledResponse(0, compactRevision));
  }

  /** Resumes catch-up for a stream whose queue has space again. */
  resume(stream: BaseStream): void {
    if (this.suspended !== undefined) for (const watcher of stream.lagging) this.latecomers.add(watcher);
    stream.catchingUp = true;
    this.streams.add(stream);
    stream.onCatchingUp();
  }

  /**
   * Processes one slice, or a part of it. Returns the watchers that have reached `revision`, the hub's
   * revision, and have been released.
   */
  step(records: number, revision: number, stream: BaseStream): readonly Watcher[] {
    this.served = 0;
    for (const watcher of stream.lagging) this.endIfCompacted(watcher);
    if (!stream.catchingUp) return [];
    if (this.suspended !== undefined && this.from < this.history.compactedRevision) this.abandon();
    this.revision = revision;
    const slice = this.suspended ?? this.slice(this.nextStart(stream), records);
    this.suspended = undefined;
    if (slice.next().done) return this.advance();
    this.suspended = slice;
    if (this.streams.size === 0) this.abandon();
    return [];
  }

  private nextStart(stream: BaseStream): number {
    const { compactedRevision } = this.history;
    let oldest = Number.POSITIVE_INFINITY;
    for (const { lagging } of stream.isTurnOfOldest ? this.streams : [stream])
      for (const { cursor } of lagging) if (cursor >= compactedRevision) oldest = Math.min(oldest, cursor);
    stream.isTurnOfOldest = !stream.isTurnOfOldest;
    return oldest;
  }

  private *slice(from: number, records: number): Generator<void> {
    this.from = from;
    yield* this.read(records);
    const isLong = this.groupsFound > 2 * CATCH_UP_VISITS;
    if (isLong) yield;
    yield* this.route(records);
    if (isLong) yield;
  }

  /** Drops a suspended slice. No cursor has moved yet, so no event is lost. */
  private abandon(): void {
    for (const watcher of this.touched) watcher.pending = undefined;
    this.touched.length = 0;
    this.events.length = 0;
    this.commonGroups = undefined;
    this.latecomers.clear();
    this.suspended = undefined;
  }

  /** Skips a stream until `resume`. */
  pause(stream: BaseStream): void {
    stream.catchingUp = false;
    this.streams.delete(stream);
    if (this.suspended === undefined) return;
    // Its watchers will miss the rest of the suspended slice.
    for (const watcher of stream.lagging) watcher.pending = undefined;
    if (this.streams.size === 0) this.abandon();
  }

  /**
   * Reads the log starting at `from`, and copies the records that any lagging watcher is interested in. Sets
   * `through` to the last revision that was read completely.
   */
  private *read(records: number): Generator<void> {
    this.events.length = 0;
    this.atRevision = 0;
    this.recordsLeft = records;
    this.idleSpare = Math.floor(records * (1 - CATCH_UP_IDLE_PART));
    this.bytesLeft = this.sliceBytes;
    this.revisionsLeft = CATCH_UP_REVISIONS;
    this.groupsFound = 0;
    this.through = this.revision;
    for (let main = this.from, sub = 0; ; main = this.atRevision) {
      this.stepRecordsLeft = 2 * records;
      this.history.readEventsFrom(main, this.visitRecord, sub);
      if (this.nextSub === undefined) return;
      sub = this.nextSub;
      this.nextSub = undefined;
      yield;
    }
  }

  private onRecord(main: number, sub: number, tombstone: boolean, kv: Uint8Array): boolean {
    if (main !== this.atRevision && !this.enterRevision(main)) return false;
    const claimed = this.eventsClaim.renew();
    if (this.stepRecordsLeft-- <= 0 || claimed === "unmeasured") {
      // A large revision gets a slice of its own, so that watchers with different cursors share its events.
      if (sub === 0 || !this.endsSliceBefore(main)) this.nextSub = sub;
      return false;
    }
    this.recordsLeft--;
    this.bytesLeft -= kv.length;
    const groups = this.index.groupsOf(keyOfRecord(kv), false);
    if (groups.length === 0) return true;
    this.groupsFound += groups.length;
    this.stepRecordsLeft -= Math.floor(groups.length / MATCHES_PER_RECORD);
    if (claimed === "denied") {
      if (this.endsSliceBefore(main)) return false;
      for (const watcher of groups.flatMap(({ watchers }) => watchers))
        if (this.concerns(main, tombstone, watcher)) this.endAsTooLarge(watcher, main);
      return true;
    }
    this.eventsClaim.use(eventBytes(kv));
    if (this.events.length === 0) this.commonGroups = groups.slice();
    else if (this.commonGroups !== undefined && !areSame(this.commonGroups, groups))
      this.commonGroups = undefined;
    this.events.push(new SharedEvent(main, tombstone, kv));
    return true;
  }

  /** Leaves `main` to the next slice if this one has earlier events, which must precede a cancellation. */
  private endsSliceBefore(main: number): boolean {
    const { events } = this;
    if (events.length === 0 || events[0].revision === main) return false;
    events.length = events.findLastIndex(({ revision }) => revision < main) + 1;
    this.through = main - 1;
    return true;
  }

  /** Returns true if revision `main` still fits into this slice. */
  private enterRevision(main: number): boolean {
    if (main > this.through) return false;
    const found = this.events.length;
    if (found > 0 && this.events[found - 1].revision === this.atRevision) this.revisionsLeft--;
    const spare = found === 0 ? this.idleSpare : 0;
    const isFull = this.recordsLeft <= spare || this.bytesLeft <= 0 || this.revisionsLeft <= 0;
    const matchesMax = Math.max(CATCH_UP_VISITS, CATCH_UP_WATCHER_MATCHES * this.index.counts.lagging);
    if (isFull || this.groupsFound > matchesMax) {
      this.through = main - 1;
      return false;
    }
    this.atRevision = main;
    this.eventsClaim.reset();
    return true;
  }

  /** Assigns the events to their watchers. Lowers `through` if that would be too much work for one slice. */
  private *route(records: number): Generator<void> {
    const { events, eventsClaim, prevClaim } = this;
    let visits = 0;
    let prevBytes = 0;
    let began = { i: 0, visits, prevBytes };
    for (let i = 0; i < events.length; i++) {
      const event = events[i];
      if (i === 0 || event.revision !== events[i - 1].revision) {
        if (visits > Math.max(CATCH_UP_VISITS, this.groupsFound) || prevBytes > this.sliceBytes) {
          this.through = event.revision - 1;
          break;
        }
        eventsClaim.reset();
        prevClaim.reset();
      }
      if (
        i - began.i >= 2 * records ||
        visits - began.visits > 2 * CATCH_UP_VISITS ||
        prevBytes - began.prevBytes > 2 * this.sliceBytes
      ) {
        began = { i, visits, prevBytes };
        yield;
      }
      while (eventsClaim.renew() === "unmeasured" || prevClaim.renew() === "unmeasured") yield;
      const lacksAll = eventsClaim.renew() === "denied";
      const lacksPrev = prevClaim.renew() === "denied";
      if ((lacksAll || lacksPrev) && this.endsSliceBefore(event.revision)) {
        this.takeBack(event.revision);
        break;
      }
      for (const group of this.commonGroups ?? this.index.groupsOf(event.key, false)) {
        const touched = this.touched.length;
        visits += group.watchers.length;
        // Canceling a watcher changes its group.
        const mayCancel = lacksAll || (lacksPrev && group.prevWatchers > 0);
        for (const watcher of mayCancel ? [...group.watchers] : group.watchers) {
          if (!this.concerns(event.revision, event.isDelete, watcher)) continue;
          if (lacksAll || (lacksPrev && watcher.prevKv)) this.endAsTooLarge(watcher, event.revision);
          else prevBytes += this.gather(event, watcher);
        }
        if (this.touched.length > touched) this.begun.fill(undefined);
      }
    }
    events.length = 0;
    this.commonGroups = undefined;
  }

  /** Removes the newest revision from the watchers' lists, because it has been routed only in part. */
  private takeBack(revision: number): void {
    for (const watcher of this.touched) {
      while (watcher.pending?.at(-1)?.revision === revision) watcher.pending.pop();
      if (watcher.pending?.length === 0) watcher.pending = undefined;
    }
  }

  private concerns(revision: number, isDelete: boolean, watcher: Watcher): boolean {
    return (
      watcher.stream.catchingUp &&
      watcher.cursor >= this.from &&
      watcher.cursor <= revision &&
      watcher.wants(isDelete) &&
      !this.latecomers.has(watcher)
    );
  }

  /**
   * Watchers of one group and variant that begin with the same event get the same later ones, so they share a
   * list. Returns the bytes of the previous value, if this watcher is the first that needs it.
   */
  private gather(event: SharedEvent, watcher: Watcher): number {
    const { pending, variant } = watcher;
    if (pending === undefined) {
      this.touched.push(watcher);
      this.begun[variant] ??= [event];
      watcher.pending = this.begun[variant];
    } else if (pending[pending.length - 1] !== event) {
      pending.push(event);
      this.eventsClaim.use(MATCH_BYTES);
    }
    const prevBytes = watcher.prevKv ? event.resolvePrev(this.history) : 0;
    this.prevClaim.use(prevBytes);
    return prevBytes;
  }

  private endAsTooLarge(watcher: Watcher, revision: number): void {
    this.end(watcher, revision + 1);
    if (revision !== this.reported) this.onTooLarge(revision);
    this.reported = revision;
  }

  /**
   * Advances the cursors of all served watchers past the slice, and returns those that have reached the hub's
   * revision.
   */
  private advance(): readonly Watcher[] {
    const arrived: Watcher[] = [];
    this.served = this.touched.length;
    this.flush(arrived);
    for (const stream of this.streams) {
      for (const watcher of stream.lagging) {
        if (this.latecomers.has(watcher)) continue;
        if (watcher.cursor >= this.from && watcher.cursor <= this.through) this.moveOn(watcher, arrived);
      }
      if (!stream.hasRoom) this.pause(stream);
    }
    this.latecomers.clear();
    for (const watcher of arrived) this.release(watcher);
    return arrived;
  }

  /**
   * Queues the gathered events. A stream that has filled up in the meantime drops out of this slice, and its
   * watchers keep their cursors.
   */
  private flush(arrived: Watcher[]): void {
    for (const watcher of this.touched) {
      if (watcher.pending === undefined) continue; // It was canceled or paused.
      const events = watcher.takePending();
      const { stream } = watcher;
      if (!stream.hasRoom) {
        this.pause(stream);
        continue;
      }
      watcher.idle = false;
      for (const response of this.responsesOf(watcher, events)) stream.push(watcher, response);
      this.moveOn(watcher, arrived);
    }
    this.touched.length = 0;
    this.batches.fill(undefined);
  }

  private responsesOf(
    { variant, prevKv, fragment }: Watcher,
    events: readonly SharedEvent[],
  ): readonly Response[] {
    // Fragments that are small enough split the batch as etcd does.
    const isWhole = fragment && this.fragmentBytes <= this.responseBytesMax;
    const last = this.batches[variant];
    if (last?.isWhole === isWhole && areSame(last.events, events)) return last.responses;
    const responses = (isWhole ? [events] : segmentsOf(events, this.responseBytesMax)).map((segment) =>
      eventResponse(this.history.currentRevision, segment, prevKv),
    );
    this.batches[variant] = { isWhole, events, responses };
    return responses;
  }

  private moveOn(watcher: Watcher, arrived: Watcher[]): void {
    watcher.cursor = this.through + 1;
    if (watcher.cursor > this.revision) arrived.push(watcher);
  }
}
