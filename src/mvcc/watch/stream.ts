// One gRPC Watch stream, with its watchers and its queue of unsent responses. Output is pulled: the server
// calls `next` until its transport is full, so a client that does not read fills only its own queue. When
// that queue is full, the stream's watchers start to lag (see catch-up.ts). The queue stays in revision
// order, because everything that is later read from history is newer than what is already queued.

import { EMPTY_BYTES, type WireWriter } from "#base";
import { ErrCompacted } from "#proto";
import type { WatchHub } from "./hub.js";
import { ENCODE_STEP_BYTES } from "./limits.js";
import { NO_WATCH, Receiver, type WatchId } from "./queue.js";
import { canceledResponse, createdResponse, progressResponse, type Response } from "./response.js";
import { BaseStream, intervalOf, Watcher, type WatchSpec } from "./watcher.js";

/** etcd's messages for cancel_reason. They reject one watcher and do not fail the RPC. */
const REASON_EMPTY_RANGE = "mvcc: watcher range is empty";
const REASON_DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream";

/** The kind of all rejections by `refuseTwice`. */
const AT_LIMIT = "at a limit";

const WHOLE_STREAM = new Receiver(NO_WATCH, false);

export class WatchStream extends BaseStream {
  /**
   * The remainder of the message that `next` started to write. It may be shared with other streams and is
   * never modified.
   */
  body: Uint8Array = EMPTY_BYTES;
  /**
   * How many bytes are missing from the message that `next` started to write, because it is too large to be in
   * memory twice. Until that is 0, `nextPiece` must be called instead of `next`.
   */
  missingBytes = 0;
  private nextId: WatchId = 0n;
  /**
   * True once the client has chosen an ID itself. From then on, automatic IDs must be checked for collisions.
   */
  private hasForeignIds = false;
  /** The last rejection of each kind. */
  private rejections: Map<string, Response> | undefined = undefined;

  /**
   * @param onReady called when a stream that had no output gets some. It must not call `next` synchronously.
   */
  constructor(
    private readonly hub: WatchHub,
    onReady: () => void,
    nowMs: number,
  ) {
    super(onReady, nowMs, hub.progressPeriodMs(), hub.queueResponsesMax, hub.queueBytesMax);
    hub.streams.add(this);
  }

  /**
   * Adds a watcher and queues the "created" response. A rejected request also gets such a response, with
   * `canceled` set and ID -1.
   * @returns the watcher, or undefined if it was rejected or has already been canceled
   */
  create(spec: WatchSpec): Watcher | undefined {
    if (this.closed) return undefined;
    this.hub.flush();
    if (spec.startRevision < 0) return this.refuse(ErrCompacted.message);
    const interval = intervalOf(spec.key, spec.rangeEnd);
    if (interval.isEmpty) return this.refuse(REASON_EMPTY_RANGE);
    if (spec.watchId !== 0n && this.watchers.has(spec.watchId)) return this.refuse(REASON_DUPLICATE_ID);
    const current = this.hub.history.currentRevision;
    const cursor = spec.startRevision === 0 ? current + 1 : spec.startRevision;
    const watcher = new Watcher(this, this.chooseId(spec.watchId), interval, cursor, spec, current);
    this.watchers.set(watcher.id, watcher);
    this.push(watcher, createdResponse(current));
    this.hub.addWatcher(watcher);
    return watcher.group === undefined ? undefined : watcher;
  }

  /** Whether the watcher that has lagged longest still reads events from before its creation. */
  get isReplaying(): boolean {
    if (this.lagging.size === 0) return false;
    const [{ cursor, createdAt }] = this.lagging;
    return cursor <= createdAt;
  }

  /**
   * Rejects a create request by queueing a response with `created`, `canceled`, ID -1 and the reason. A client can
   * send requests much faster than it reads, so its unread rejections of one kind share their memory.
   * @param kind is the same for reasons that differ only in their figures. There must be few kinds.
   */
  refuse(reason: string, kind = reason): undefined {
    const revision = this.hub.history.currentRevision;
    const unread = this.unreadRejection(kind);
    const response = unread?.at(revision) ?? canceledResponse(revision, 0, reason, true);
    this.rejections ??= new Map();
    this.rejections.set(kind, response);
    this.push(WHOLE_STREAM, response);
    return undefined;
  }

  /**
   * Like `refuse`, and then cancels the ID -1 as compacted. Python's etcd3 takes every `created` for a success, and
   * reports no cancellation but that one. Clients that understand the first response ignore the second. It names
   * the watcher's own first revision, so that an application which resumes from there skips no event.
   *
   * Python's etcd3 awaits each response before its next request. A client that does not gets only the first.
   */
  refuseTwice(reason: string, startRevision: number): void {
    const current = this.hub.history.currentRevision;
    const isPipelined = this.unreadRejection(AT_LIMIT) !== undefined;
    this.refuse(reason, AT_LIMIT);
    if (!isPipelined)
      this.push(WHOLE_STREAM, canceledResponse(current, startRevision || current + 1, reason));
  }

  private unreadRejection(kind: string): Response | undefined {
    const last = this.rejections?.get(kind);
    return last !== undefined && last.holders > 0 ? last : undefined;
  }

  /**
   * Cancels a watcher at its client's request. If the ID is not in use, it returns false and sends no
   * response.
   */
  cancel(id: WatchId): boolean {
    this.hub.flush();
    const watcher = this.watchers.get(id);
    if (watcher === undefined) return false;
    this.hub.removeWatcher(watcher);
    this.end(watcher, canceledResponse(this.hub.history.currentRevision, 0));
    return true;
  }

  /**
   * Cancels a watcher whose client has lost permission to read its keys. Events that were gathered for it in
   * this event-loop iteration are dropped.
   */
  revoke(watcher: Watcher, reason: string): void {
    this.hub.removeWatcher(watcher);
    this.end(watcher, canceledResponse(this.hub.history.currentRevision, 0, reason));
  }

  /**
   * Queues a progress notification for the whole stream, and returns true, if every watcher is synced and
   * none starts at a future revision. Otherwise it does nothing, as in etcd, and the client has to ask again.
   * During a large revision or a backlog, the requests of a stream are merged, and wait for their turn.
   */
  requestProgress(): boolean {
    this.hub.flush();
    if (!this.hub.isGathering && !this.hub.hasBacklog) return this.reportProgress();
    this.hub.progressRequests.add(this);
    return false;
  }

  /** A backlog may never end, so the stream's watchers get its events ahead of the others. Flush first. */
  reportProgress(): boolean {
    const revision = this.hub.revision;
    this.hub.fanOut.serveFirst(this.watchers.values());
    if (this.watchers.size === 0 || this.lagging.size > 0) return false;
    for (const { startRevision } of this.watchers.values()) if (startRevision > revision) return false;
    this.push(WHOLE_STREAM, progressResponse(revision));
    return true;
  }

  /** The size of the next response without its header, or 0 if there is none or it may be fragmented. */
  get wholeBytes(): number {
    const response = this.queue.first;
    return response === undefined || this.queue.firstReceiver?.fragment ? 0 : response.size;
  }

  /** Encodes a part of the next response if that is large. Returns true until `next` has little left to do. */
  prepareStep(): boolean {
    const response = this.queue.first;
    if (response?.isLarge !== true || this.queue.firstReceiver?.fragment) return false;
    return !this.needsPieces(response) && response.encodeStep();
  }

  /** A smaller response is encoded once for all its receivers, which takes less time and a second copy. */
  private needsPieces(response: Response): boolean {
    return response.isLarge && response.size > this.hub.queueBytesMax;
  }

  /**
   * Dequeues the next WatchResponse. Its first part is appended to `out`, and the remainder is left in
   * `body`, or to `nextPiece`.
   * @returns false if the queue is empty. `onReady` is then called when there is output again.
   */
  next(out: WireWriter): boolean {
    this.body = EMPTY_BYTES;
    const response = this.queue.first;
    const receiver = this.queue.firstReceiver;
    if (response === undefined || receiver === undefined) {
      this.announced = false;
      this.onRead();
      return false;
    }
    const sent = receiver.fragment
      ? this.nextFragment(receiver, response, out)
      : this.whole(receiver, response, out);
    this.onSent(sent);
    return true;
  }

  /** Appends some of the `missingBytes` to `out`. The response stays in the queue until the last of them. */
  nextPiece(out: WireWriter): void {
    this.onSent(this.writePiece(this.queue.first!, out));
  }

  private writePiece({ events, withPrev }: Response, out: WireWriter): number {
    const [start, before] = [this.fragmentStart, out.length];
    let end = start;
    while (end < events.length && out.length - before < ENCODE_STEP_BYTES) events[end++].write(out, withPrev);
    this.missingBytes -= out.length - before;
    this.fragmentStart = end < events.length ? end : 0;
    if (end === events.length) this.queue.drop();
    return end - start;
  }

  private onSent(events: number): void {
    this.pendingEvents -= events;
    this.hub.eventsTotal += events;
    this.onRead();
  }

  private onRead(): void {
    this.isRewound = false;
    if (this.lagging.size > 0 && !this.catchingUp && this.isDrained) this.hub.catchUp.resume(this);
  }

  /** Removes all watchers and discards the queue. The stream produces no more output. */
  close(): void {
    if (this.closed) return;
    for (const watcher of this.watchers.values()) this.hub.removeWatcher(watcher);
    this.watchers.clear();
    while (this.queue.length > 0) this.queue.drop();
    this.closed = true;
    this.hub.streams.delete(this);
  }

  private chooseId(wanted: WatchId): WatchId {
    if (wanted !== 0n) {
      this.hasForeignIds = true;
      return wanted;
    }
    while (this.hasForeignIds && this.watchers.has(this.nextId)) this.nextId++;
    return this.nextId++;
  }

  private whole(receiver: Receiver, response: Response, out: WireWriter): number {
    this.hub.header.write(out, response.revision);
    receiver.writeId(out);
    out.raw(response.control);
    if (this.needsPieces(response)) {
      this.missingBytes = response.size;
      return this.writePiece(response, out);
    }
    const events = response.events;
    if (response.receivers > 1 || response.isLarge) this.body = response.body;
    else for (let i = 0; i < events.length; i++) events[i].write(out, response.withPrev);
    this.queue.drop();
    return events.length;
  }

  /**
   * Writes the next fragment of a response, splitting it between events if it is too large. Every part except
   * the last has `fragment` set.
   */
  private nextFragment(receiver: Receiver, response: Response, out: WireWriter): number {
    const { events, withPrev } = response;
    const start = this.fragmentStart;
    let room = this.hub.fragmentBytes - this.hub.header.size(response.revision) - receiver.idSize;
    if (events.length < 2 || (start === 0 && response.size < room))
      return this.whole(receiver, response, out);
    room -= 2;
    let end = start;
    while (end < events.length) {
      room -= events[end].size(withPrev);
      if (end > start && room <= 0) break;
      end++;
    }
    this.hub.header.write(out, response.revision);
    receiver.writeId(out);
    const more = end < events.length;
    out.boolField(0x38, more);
    for (let i = start; i < end; i++) events[i].write(out, withPrev);
    this.fragmentStart = more ? end : 0;
    if (!more) this.queue.drop();
    return end - start;
  }
}
