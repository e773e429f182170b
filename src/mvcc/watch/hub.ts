// The watch hub, which delivers the store's changes to the watchers of all streams. `onEvents` is called once
// per revision and finds the watchers of the changed keys through an index. `flush` is called at the end of
// each event-loop iteration and queues one shared response for each group of watchers (fan-out.ts). The cost
// of a write therefore depends only on its own watchers, however many others exist and however slowly their
// clients read.
//
// Invariants:
// 1. Every watcher is either synced or lagging. For a synced watcher, every matching event up to the hub's
//    revision has been queued or is in its group, gathered or in a backlog. For a lagging watcher, every matching
//    event below its cursor has been queued, and the rest will be read from history (catch-up.ts).
// 2. Each watcher's responses are queued in revision order. Every operation that responds to a client or
//    reports a revision flushes first, or waits, so a progress notification never overtakes an event.
// 3. All of a watcher's events from one revision are in the same response.
// 4. A watcher whose cursor falls below the compaction revision is canceled with that reason. It never just
//    stops receiving events. A revision that is too large for the free memory counts as compacted.
//
// The hub is a pure state machine: the time and the store are passed in, and the server pulls output from the
// streams.

import type { FreeMemory } from "#base";
import { panic, type Random } from "#base";
import { GrowingClaim, UNLIMITED_MEMORY } from "../free-memory.js";
import type { EventSink } from "../ports.js";
import { CatchUp } from "./catch-up.js";
import type { EventBatch } from "./events.js";
import { FanOut, isLarge } from "./fan-out.js";
import { WatchHeader } from "./header.js";
import type { History } from "./history.js";
import {
  BUSY_STEP_PART,
  CATCH_UP_BYTES,
  CATCH_UP_RECORDS,
  CATCH_UP_RESPONSE_PART,
  FAN_OUT_STEP_RESPONSES,
  PROGRESS_INTERVAL_MS_MIN,
  QUEUE_BYTES_MAX,
  QUEUE_ENTRY_BYTES,
  QUEUE_RESPONSES_MAX,
  RESPONSE_BYTES_MAX,
  UNREAD_MS,
  UNREAD_QUEUES,
} from "./limits.js";
import type { Response } from "./response.js";
import type { BaseStream, Watcher } from "./watcher.js";
import { WatcherIndex } from "./watcher-index.js";

export interface WatchHubOptions {
  /** Used to balance the interval trees and to add jitter to progress notifications. */
  readonly random: Random;
  /** Responses to watchers that allow fragmentation are split to this size. */
  readonly fragmentBytes: number;
  readonly progressIntervalMs: number;
  readonly queueResponsesMax?: number;
  /** Lowers QUEUE_BYTES_MAX. */
  readonly queueBytesMax?: number;
  readonly responseBytesMax?: number;
  readonly stepResponses?: number;
  /** Grants the memory for the events of a large revision. By default, there is no limit. */
  readonly memory?: FreeMemory | undefined;
  /** The events of one revision need no claim up to this size. By default, the largest put with `prev_kv` fits. */
  readonly unclaimedBytes?: number;
  /** Called when watchers are canceled because memory was denied. It must not call the hub or the store. */
  readonly onTooLarge?: (revision: number) => void;
}

export class WatchHub implements EventSink {
  readonly header = new WatchHeader();
  readonly fragmentBytes: number;
  readonly queueResponsesMax: number;
  readonly queueBytesMax: number;
  readonly revisionClaim: GrowingClaim;
  /** The latest revision that the hub has seen, through `onEvents` or an installed snapshot. */
  revision: number;

  /**
   * Called before events are queued. The server uses it to cancel watchers whose clients have lost permission
   * to read the keys.
   */
  beforeDelivery: () => void = () => {};

  /** The number of events sent since startup, counted once per watcher. */
  eventsTotal = 0;

  /** True between the steps of `onEventsInSteps`, while the groups have only a part of the next revision. */
  isGathering = false;
  /** The streams whose progress requests wait for the end of that, or for a step of the backlogs. */
  readonly progressRequests = new Set<{ reportProgress(): boolean }>();
  /** The watchers that have become synced meanwhile. They have missed a part, and must read it from history. */
  private readonly latecomers = new Set<Watcher>();

  readonly streams = new Set<BaseStream>();
  readonly catchUp: CatchUp;
  readonly fanOut: FanOut;
  private readonly index: WatcherIndex;
  private readonly random: Random;
  private readonly progressIntervalMs: number;
  private nextUnreadMs = 0;
  private nextProgressMs = Number.POSITIVE_INFINITY;

  constructor(
    readonly history: History,
    options: WatchHubOptions,
  ) {
    this.revision = history.currentRevision;
    this.fragmentBytes = options.fragmentBytes;
    this.queueResponsesMax = options.queueResponsesMax ?? QUEUE_RESPONSES_MAX;
    this.queueBytesMax = Math.min(options.queueBytesMax ?? QUEUE_BYTES_MAX, QUEUE_BYTES_MAX);
    const { memory = UNLIMITED_MEMORY, unclaimedBytes = 2 * options.fragmentBytes } = options;
    const createClaim = (): GrowingClaim => new GrowingClaim(memory, unclaimedBytes);
    this.revisionClaim = createClaim();
    this.progressIntervalMs = Math.max(PROGRESS_INTERVAL_MS_MIN, options.progressIntervalMs);
    this.random = options.random;
    this.index = new WatcherIndex(options.random);
    this.catchUp = new CatchUp(
      history,
      this.index,
      Math.min(CATCH_UP_BYTES, this.queueBytesMax / 2),
      this.queueBytesMax * CATCH_UP_RESPONSE_PART,
      this.fragmentBytes,
      createClaim,
      options.onTooLarge,
    );
    const responseBytesMax = options.responseBytesMax ?? RESPONSE_BYTES_MAX;
    const stepResponses = options.stepResponses ?? FAN_OUT_STEP_RESPONSES;
    this.fanOut = new FanOut(this, this.catchUp, this.index, responseBytesMax, stepResponses, createClaim());
  }

  get watchers(): number {
    return this.index.counts.synced + this.slowWatchers;
  }

  /** The number of events that are queued but not yet sent, counted once per watcher. */
  get pendingEvents(): number {
    let events = 0;
    for (const stream of this.streams) events += stream.pendingEvents;
    return events;
  }

  /** The number of lagging watchers, whether their client is slow or they started at a past revision. */
  get slowWatchers(): number {
    return this.index.counts.lagging;
  }

  /** False if there are no synced watchers. Lagging watchers read their events from history instead. */
  get wantsEvents(): boolean {
    return this.index.counts.synced > 0;
  }

  /**
   * Receives the changes of one revision. Call it once per revision, in ascending order, after the store has
   * applied the revision. The batch may be empty if `wantsEvents` was false.
   */
  onEvents(batch: EventBatch): void {
    this.begin(batch);
    for (let next = 0; this.isGathering;) next = this.gather(batch, next);
  }

  /**
   * Like `onEvents`, but yields between the steps of a large revision. The streams may be used in between, and
   * see nothing of it. The store publishes the revision right after the last step, or abandons it by `return`.
   */
  *onEventsInSteps(batch: EventBatch): Generator<void> {
    this.begin(batch);
    try {
      for (let next = this.gather(batch, 0); this.isGathering; next = this.gather(batch, next)) yield;
    } finally {
      if (this.isGathering) {
        this.fanOut.discard(batch.revision);
        this.endGathering();
        this.serveProgressRequests();
      }
    }
  }

  private begin({ revision, events }: EventBatch): void {
    if (revision <= this.revision || this.isGathering) {
      panic("watch hub was told of a revision out of turn", { revision, current: this.revision });
    }
    if (isLarge(events)) this.flush();
    this.isGathering = true;
  }

  /** Gathers one step of the batch, from event `start` on. Returns where to continue if `isGathering` remains. */
  private gather(batch: EventBatch, start: number): number {
    const { fanOut } = this;
    const { length } = batch.events;
    let next: number | undefined = length;
    if (this.wantsEvents) next = batch.isPartial === true ? undefined : fanOut.gather(batch, start);
    if (next !== undefined && next < length) return next;
    this.revision = batch.revision;
    if (next === undefined) {
      // Catch-up finds out which watchers are affected by a revision that is too large.
      fanOut.discard(batch.revision);
      this.isGathering = false;
      this.flush();
      this.requeueFrom(batch.revision);
    }
    this.endGathering();
    // If large revisions follow each other, `deliverStep` may never run between them.
    if (start > 0) this.serveProgressRequests();
    if (fanOut.isFull || isLarge(batch.events)) this.flush();
    return length;
  }

  private endGathering(): void {
    const { catchUp, latecomers } = this;
    this.isGathering = false;
    if (latecomers.size === 0) return;
    for (const late of latecomers) if (late.synced && late.cursor <= this.revision) catchUp.add(late);
    latecomers.clear();
  }

  /** While there are backlogs, it serves only one stream, because that can take a whole step. */
  private serveProgressRequests(): void {
    for (const stream of this.progressRequests) {
      this.progressRequests.delete(stream);
      this.flush();
      stream.reportProgress();
      if (this.fanOut.backlogs.size > 0) return;
    }
  }

  private addSynced(watcher: Watcher): void {
    this.index.place(watcher, "synced");
    if (this.isGathering) this.latecomers.add(watcher);
  }

  /**
   * Queues the events that `onEvents` has gathered. Call it at the end of each event-loop iteration, before
   * pulling from the streams.
   */
  flush(): void {
    this.beforeDelivery();
    if (!this.isGathering) this.fanOut.flush();
  }

  /** Whether `deliverStep` has work to do. */
  get hasBacklog(): boolean {
    return this.fanOut.backlogs.size + this.progressRequests.size > 0;
  }

  /**
   * Queues some of the events that had too many watchers for `flush`. Call it once per event-loop iteration.
   * @param isBusy whether earlier responses still wait to be sent
   */
  deliverStep(isBusy: boolean): void {
    this.flush();
    this.fanOut.step(isBusy ? BUSY_STEP_PART : 1);
    if (!this.isGathering) this.serveProgressRequests();
  }

  /**
   * Frees the events that are queued for blocked streams. Their watchers catch up from history when their
   * clients read again.
   * @param sinceMs spares the streams that have been blocked only after this time
   * @param keptBytes spares streams whose queues together take at most this much. A shared response counts once.
   *   Without it, the backlogs are freed too.
   */
  releaseUnread(sinceMs = Number.POSITIVE_INFINITY, keptBytes = 0): void {
    if (keptBytes === 0) this.fanOut.dropBacklogs();
    let bytesLeft = keptBytes;
    const kept = new Set<Response>();
    for (const stream of this.streams) {
      if (stream.isRewound || stream.blockedSinceMs === undefined || stream.blockedSinceMs > sinceMs)
        continue;
      const own = stream.queuedWithout(kept);
      let bytes = stream.queued * QUEUE_ENTRY_BYTES;
      for (const { cost } of own) bytes += cost;
      if (bytes > bytesLeft) {
        this.rewind(stream);
        continue;
      }
      bytesLeft -= bytes;
      for (const response of own) kept.add(response);
    }
  }

  private rewind(stream: BaseStream): void {
    this.catchUp.pause(stream);
    for (const [watcher, cursor] of stream.rewind(this.history.compactedRevision)) {
      if (watcher.group === undefined) continue; // It was canceled.
      if (!watcher.synced) this.catchUp.release(watcher);
      watcher.cursor = cursor;
      this.catchUp.add(watcher);
    }
  }

  /** Releases unread events, and sends the progress notifications that are due. Most calls are cheap. */
  tick(nowMs: number): void {
    this.fanOut.tick();
    if (nowMs >= this.nextUnreadMs) {
      this.nextUnreadMs = nowMs + UNREAD_MS;
      this.releaseUnread(nowMs - UNREAD_MS, UNREAD_QUEUES * this.queueBytesMax);
    }
    if (nowMs < this.nextProgressMs || this.isGathering) return;
    this.flush();
    let next = Number.POSITIVE_INFINITY;
    for (const stream of this.streams) {
      if (stream.progressWatchers.size === 0) continue;
      if (nowMs >= stream.nextProgressMs) {
        stream.nextProgressMs = nowMs + stream.progressPeriodMs;
        stream.tickProgress(this.revision);
      }
      next = Math.min(next, stream.nextProgressMs);
    }
    this.nextProgressMs = next;
  }

  /**
   * Reads one slice of history for a stream that is catching up, and for the others that need it.
   * @param records the approximate number of revision log records to read
   * @returns true if there is more to do for the stream right away
   */
  syncStep(stream: BaseStream, records = CATCH_UP_RECORDS): boolean {
    this.flush();
    for (const watcher of this.catchUp.step(records, this.revision, stream)) this.addSynced(watcher);
    return stream.catchingUp;
  }

  /**
   * Cancels the watchers whose next events have been compacted, including those on streams with a full queue.
   * Call it after every compaction.
   */
  compacted(): void {
    for (const stream of this.streams) {
      for (const watcher of stream.lagging) this.catchUp.endIfCompacted(watcher);
    }
  }

  /**
   * Makes every watcher catch up from history. Call it after a snapshot was installed, because the hub never
   * saw the changes that the snapshot contains.
   */
  requeueAll(): void {
    this.flush();
    const before = this.revision;
    const current = this.history.currentRevision;
    if (current < before) panic("snapshot is older than what watchers have seen", { current, before });
    this.revision = current;
    this.requeueFrom(before + 1);
    this.compacted();
  }

  private requeueFrom(revision: number): void {
    this.fanOut.dropBacklogs();
    for (const stream of this.streams) {
      for (const watcher of stream.watchers.values()) {
        if (!watcher.synced) continue;
        watcher.cursor = Math.max(watcher.cursor, revision);
        if (watcher.cursor <= this.revision) this.catchUp.add(watcher);
      }
    }
  }

  /**
   * Returns a short, deterministic description of the streams, in order of creation, with their watchers and
   * cursors.
   */
  describe(): string {
    let text = `revision=${this.revision} watchers=${this.watchers} slow=${this.slowWatchers} pending=${this.pendingEvents}`;
    for (const stream of this.streams) {
      text += `\nstream queued=${stream.queued} bytes=${stream.queuedBytes}`;
      for (const watcher of stream.watchers.values()) text += `\n  ${watcher.describe()}`;
    }
    return text;
  }

  // The methods below are for use by the streams.

  /** Returns the interval between a stream's progress notifications, with up to 10 % jitter. */
  progressPeriodMs(): number {
    return this.progressIntervalMs + this.random.float() * (this.progressIntervalMs / 10);
  }

  addWatcher(watcher: Watcher): void {
    const { stream } = watcher;
    if (watcher.progressNotify) {
      stream.progressWatchers.add(watcher);
      this.nextProgressMs = Math.min(this.nextProgressMs, stream.nextProgressMs);
    }
    if (watcher.cursor > this.revision) this.addSynced(watcher);
    else this.catchUp.add(watcher);
  }

  removeWatcher(watcher: Watcher): void {
    if (!watcher.synced) this.catchUp.release(watcher);
    this.index.remove(watcher);
  }
}
