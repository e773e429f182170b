// Multiplexes many watches over one gRPC stream, and resumes them when the stream breaks.
//
// Creation. The server responds to create requests in order, so each response belongs to the oldest pending
// request. Watch ids cannot be used for matching, because a rejected request gets the id -1.
//
// Resuming. Each watch records the first revision that it has not delivered. After a transient failure
// (Unavailable, Internal, a rejected token, or a learner), the stream is reopened on any endpoint and every
// watch is recreated from that revision. The fragments of an incomplete response are dropped, because they
// will arrive again. Any other status fails all watches. If the cluster is unreachable, only the watches that
// were never established fail, and the others wait indefinitely.
//
// Restored clusters. A cluster that was restored from a backup, or has lost its data, restarts at an older
// revision. A watch would silently miss all events until the cluster reached its revision again, so it is
// canceled instead, as after a compaction.
//
// Probes. Behind an HTTP/2 proxy, only a response on the stream itself shows that its member is alive. So a quiet
// stream that carries a view or a mirror asks for a watcher at a negative revision, which the member rejects before it
// looks at the token. Older versions of etcd check the token, and then reject the watcher's empty range. A gRPC proxy
// rejects a negative revision by itself, which proves nothing about the cluster. It then gets probes of only the empty range.
//
// A probe that is denied for an expired token has served its purpose, and the stream stays, because its watches may be
// impossible to recreate. The login may fail, and etcd's gRPC proxy creates all watches with the token of its first caller.
//
// Slow readers. A watch with too many unread responses pauses the stream if it is the only watch on it.
// Otherwise pausing would block the other watches, and could deadlock a reader that is waiting for one of
// them, for example for a lock. So the slow watch is canceled on the server, and recreated from its revision
// once its reader has caught up.

import { fromBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { type Backoff, backoffMs, Ring } from "#base";
import { ErrCompacted, ErrFutureRev, ErrNoLeader, messageBytes, rpcpb, StatusCode } from "#proto";
import { type Caller, pathOf } from "./caller.js";
import type { CallOptions } from "./config.js";
import { EtcdError, errorOf, rowOf, WatchCanceledError } from "./errors.js";
import { isAtLimit } from "./failure-kinds.js";
import type { LinkStream } from "./link-stream.js";
import { eventOf, headerOf, type WatchEvent } from "./messages.js";
import type { CallFailure, StreamObserver } from "./transport.js";
import type { Watcher } from "./watcher.js";

const PATH = pathOf(rpcpb.Watch.method.watch);
const REOPENING: Backoff = { firstMs: 10, maxMs: 100 };
/**
 * How many consecutive streams may be rejected, for their token or by an unsuitable member, before watches
 * fail.
 */
const REJECTIONS_MAX = 5;
const NO_ID = -1n;

class Entry {
  id = NO_ID;
  /** The first revision that has not been delivered. 0 means the one after the watch is created. */
  nextRevision: bigint;
  /** True once a server has created the watch. */
  established = false;
  /** True if the next creation is not reported, because the reader knows of an earlier one. */
  isAnnounced = false;
  /** True while the watch is canceled on the server because its reader has fallen behind. */
  isSuspended = false;
  fragments: WatchEvent[] = [];

  constructor(readonly watcher: Watcher) {
    this.nextRevision = watcher.request.startRevision;
  }
}

type StreamOptions = Pick<CallOptions, "requireLeader" | "metadata">;

/** The latest revision that any watch of the client has seen. */
export interface Seen {
  revision: number;
}

export class WatchStream implements StreamObserver {
  private readonly entries = new Map<Watcher, Entry>();
  private readonly byId = new Map<bigint, Entry>();
  /** The create requests that have no response yet, in the order in which they were sent. */
  private readonly pending = new Ring<Entry | "probe">();
  /**
   * Watches that have resumed on a member whose revision is behind theirs, while `compareHistory` checks why.
   */
  private readonly ahead = new Set<Entry>();
  private stream: LinkStream | undefined;
  /** Cancels a stream that is still being opened, because waiting for a server keeps the process alive. */
  private opening: AbortController | undefined;
  /** True while the stream is paused because its only watch has too many unread responses. */
  private paused = false;
  private reopenings = 0;
  /** The `resends` of the previous stream. */
  private resends = 0;
  private rejections = 0;
  /** It becomes 0 once a proxy has responded to a probe. */
  private probeRevision = -1n;
  private progressWanted = false;
  private closed = false;

  /** @param onUnused called when the last watch has ended; later watches get a new stream */
  constructor(
    private readonly caller: Caller,
    private readonly options: StreamOptions,
    private readonly seen: Seen,
    private readonly onUnused: () => void,
  ) {}

  add(watcher: Watcher): void {
    if (this.paused) for (const other of this.entries.values()) this.suspend(other);
    const entry = new Entry(watcher);
    this.entries.set(watcher, entry);
    if (this.stream !== undefined) this.sendCreate(entry);
    else void this.open();
  }

  remove(watcher: Watcher): void {
    const entry = this.entries.get(watcher);
    if (entry === undefined) return;
    this.forget(entry);
    if (entry.id !== NO_ID) this.sendCancel(entry.id);
    if (this.entries.size === 0) this.stop();
  }

  isServed(watcher: Watcher): boolean {
    return (this.entries.get(watcher)?.id ?? NO_ID) !== NO_ID && this.stream?.isStuck !== true;
  }

  requestProgress(): void {
    if (this.stream === undefined) {
      this.progressWanted = true;
      void this.open();
      return;
    }
    this.send({ case: "progressRequest", value: {} });
  }

  /** Called when a watch's reader has consumed its backlog, so that delivery can resume. */
  drained(watcher: Watcher): void {
    if (this.paused) this.resume();
    const entry = this.entries.get(watcher);
    if (entry?.isSuspended !== true) return;
    entry.isSuspended = false;
    // If there is no stream, the next one creates all watches when it opens.
    if (this.stream !== undefined) this.sendCreate(entry);
  }

  /** Ends all watches without an error. */
  close(): void {
    this.closed = true;
    this.finishAll(undefined);
    this.stop();
  }

  onMessage(message: Uint8Array): void {
    this.reopenings = 0;
    const response = fromBinary(rpcpb.WatchResponseSchema, message);
    const isOfProbe = response.created && this.pending.peek() === "probe";
    if (response.canceled && !isOfProbe && this.isRetryableRejection(response.cancelReason))
      return this.restart();
    if (response.created) return this.onCreated(response);
    // The response to a progress request applies to every watch on the stream.
    if (response.watchId === NO_ID && !response.canceled) {
      for (const entry of this.entries.values()) if (entry.id !== NO_ID) this.onEvents(entry, response);
      return;
    }
    const entry = this.byId.get(response.watchId);
    if (entry === undefined) return;
    if (response.canceled) this.onCanceled(entry, response);
    else this.onEvents(entry, response);
  }

  onEnd(failure: CallFailure | undefined): void {
    if (failure !== undefined && isAtLimit(failure)) return this.onLimitReached(failure);
    this.disconnect();
    if (this.entries.size === 0) return;
    if (failure !== undefined && !this.isTransient(failure)) return this.finishAll(errorOf(failure));
    this.reopenLater();
  }

  /**
   * At a limit, the server rejects a stream's only watch by ending the stream. The watches that it has not created
   * get the same error as on a stream that goes on. Suspended ones are not affected.
   */
  private onLimitReached(failure: CallFailure): void {
    this.disconnect();
    for (const entry of this.entries.values()) {
      if (entry.isSuspended) continue;
      this.forget(entry);
      entry.watcher.finish(new WatchCanceledError(StatusCode.Unknown, errorOf(failure).status, 0));
    }
    if (this.entries.size === 0) this.stop();
    else this.reopenLater();
  }

  private onCreated(response: rpcpb.WatchResponse): void {
    const entry = this.pending.shift();
    if (entry === undefined) return;
    if (entry === "probe") this.onProgress();
    if (entry === "probe" && !response.header?.memberId) this.probeRevision = 0n;
    if (entry === "probe" || !this.entries.has(entry.watcher)) {
      // The watch was closed before the server created it, or the server has accepted a probe.
      if (!response.canceled) this.sendCancel(response.watchId);
      return;
    }
    if (response.canceled) return this.onCanceled(entry, response);
    this.rejections = 0;
    entry.id = response.watchId;
    this.byId.set(entry.id, entry);
    const header = headerOf(response.header);
    if (entry.nextRevision === 0n) entry.nextRevision = BigInt(header.revision) + 1n;
    if (header.revision < this.seen.revision) this.checkIfAhead(entry, header.revision);
    else this.seen.revision = header.revision;
    const notifies = !entry.isAnnounced && entry.watcher.options.createdNotify === true;
    entry.established = true;
    entry.isAnnounced = true;
    if (notifies) entry.watcher.deliver({ header, events: [], created: true, progress: false });
  }

  private onEvents(entry: Entry, response: rpcpb.WatchResponse): void {
    const events = response.events.map(eventOf);
    if (response.fragment) {
      for (const event of events) entry.fragments.push(event);
      return;
    }
    const whole = entry.fragments.length === 0 ? events : entry.fragments.concat(events);
    entry.fragments = [];
    this.onProgress();
    const header = headerOf(response.header);
    this.seen.revision = Math.max(this.seen.revision, header.revision);
    const last = whole.length > 0 ? whole[whole.length - 1].kv.modRevision : header.revision;
    if (BigInt(last) + 1n > entry.nextRevision) entry.nextRevision = BigInt(last) + 1n;
    entry.watcher.deliver({ header, events: whole, created: false, progress: whole.length === 0 });
    if (!entry.watcher.isCongested || this.paused) return;
    if (this.entries.size > 1) return this.suspend(entry);
    this.paused = true;
    this.stream?.pause();
  }

  private onProgress(): void {
    if (this.stream !== undefined) this.stream.resends = 0;
  }

  /** Returns false if the stream has no monitored watch. The probe names its prefix, which the user may read. */
  private probe(): boolean {
    const watcher = [...this.entries.keys()].find(({ isMonitored }) => isMonitored);
    if (watcher === undefined) return false;
    // A range end of "\0" would mean all keys.
    const key = Buffer.concat([watcher.request.key, Uint8Array.of(0)]);
    this.pending.push("probe");
    this.send({ case: "createRequest", value: { key, rangeEnd: key, startRevision: this.probeRevision } });
    return true;
  }

  /** Cancels a watch on the server until its reader has caught up. */
  private suspend(entry: Entry): void {
    this.sendCancel(entry.id);
    this.byId.delete(entry.id);
    entry.id = NO_ID;
    entry.fragments = [];
    entry.isSuspended = true;
    if (this.paused) this.resume();
  }

  private resume(): void {
    this.paused = false;
    this.stream?.resume();
  }

  private onCanceled(entry: Entry, response: rpcpb.WatchResponse): void {
    this.forget(entry);
    entry.watcher.finish(cancelError(response));
    if (this.entries.size === 0) this.stop();
  }

  private checkIfAhead(entry: Entry, revision: number): void {
    if (entry.nextRevision <= revision + 1) return;
    this.ahead.add(entry);
    if (this.ahead.size === 1) void this.compareHistory(entry.watcher.request);
  }

  /**
   * Uses a linearizable read to find out whether the member is merely lagging, or the whole cluster has gone
   * back to an older revision.
   */
  private async compareHistory({ key, rangeEnd }: rpcpb.WatchCreateRequest): Promise<void> {
    const { caller, options, ahead, seen } = this;
    const before = seen.revision;
    const request = { key, rangeEnd, limit: 1n, keysOnly: true };
    try {
      const { header } = await caller.call(rpcpb.KV.method.range, request, options);
      const { revision } = headerOf(header);
      if (revision < before) for (const entry of ahead) this.cancelRolledBack(entry, revision);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      // Reopening the stream repeats the check.
      if (error.retryable && this.stream !== undefined) this.restart();
    } finally {
      ahead.clear();
    }
  }

  /** Cancels a watch whose revision was lost when the cluster went back to `revision`. */
  private cancelRolledBack(entry: Entry, revision: number): void {
    if (!this.entries.has(entry.watcher) || entry.nextRevision <= revision + 1) return;
    const { code, message } = ErrFutureRev;
    entry.watcher.finish(new WatchCanceledError(code, message, revision + 1, ErrFutureRev));
    this.remove(entry.watcher);
  }

  private forget(entry: Entry): void {
    this.entries.delete(entry.watcher);
    if (entry.id !== NO_ID) this.byId.delete(entry.id);
  }

  private async open(): Promise<void> {
    if (this.opening !== undefined || this.closed || this.stream !== undefined) return;
    if (this.entries.size === 0 && !this.progressWanted) return;
    this.opening = new AbortController();
    try {
      const { signal } = this.opening;
      const stream = await this.caller.stream(PATH, this, { ...this.options, signal });
      // If the stream has already ended, `onEnd` has scheduled the next one.
      if (this.closed || stream.isEnded) return stream.cancel();
      this.stream = stream;
      stream.resends = this.resends;
      if (this.caller.config.silentAfterMs > 0) stream.probe = () => this.probe();
    } catch (error) {
      return this.onOpenFailed(error);
    } finally {
      this.opening = undefined;
    }
    for (const entry of this.entries.values()) if (!entry.isSuspended) this.sendCreate(entry);
    if (this.progressWanted) {
      this.progressWanted = false;
      this.requestProgress();
    }
    if (this.entries.size === 0) this.stop();
  }

  private onOpenFailed(error: unknown): void {
    if (!(error instanceof EtcdError)) return this.finishAll(error as Error);
    if (!error.retryable) return this.finishAll(error);
    for (const entry of [...this.entries.values()]) {
      if (entry.established) continue;
      this.forget(entry);
      entry.watcher.finish(error);
    }
    if (this.entries.size > 0) this.reopenLater();
  }

  private reopenLater(): void {
    setTimeout(() => void this.open(), backoffMs(REOPENING, this.reopenings++));
  }

  /** Replaces the stream with a new one, which may have a new token or go to another member. */
  private restart(): void {
    this.stream?.cancel();
    this.disconnect();
    this.reopenLater();
  }

  /** Resets the state of the lost stream, and keeps the watches. */
  private disconnect(): void {
    this.resends = this.stream?.resends ?? this.resends;
    this.stream = undefined;
    this.paused = false;
    this.byId.clear();
    this.pending.clear();
    for (const entry of this.entries.values()) {
      entry.id = NO_ID;
      entry.fragments = [];
      if (entry.watcher.isMonitored || entry.watcher.reportsResumption) entry.isAnnounced = false;
    }
  }

  /** Whether a new stream may succeed where this one failed. */
  private isTransient(failure: CallFailure): boolean {
    if (this.isRetryableRejection(failure.detail)) return true;
    if (rowOf(failure.detail) === ErrNoLeader) return false;
    return failure.code === StatusCode.Unavailable || failure.code === StatusCode.Internal;
  }

  private isRetryableRejection(text: string): boolean {
    if (this.rejections >= REJECTIONS_MAX) return false;
    const { caller } = this;
    const reason = plainReason(text);
    if (!caller.isForOthers(reason) && !caller.credentials.isRefusal(reason)) return false;
    this.rejections++;
    return true;
  }

  private sendCreate(entry: Entry): void {
    this.pending.push(entry);
    const value = { ...entry.watcher.request, startRevision: entry.nextRevision };
    this.send({ case: "createRequest", value });
  }

  private sendCancel(watchId: bigint): void {
    this.send({ case: "cancelRequest", value: { watchId } });
  }

  private send(requestUnion: MessageInitShape<typeof rpcpb.WatchRequestSchema>["requestUnion"]): void {
    this.stream?.send(messageBytes(rpcpb.WatchRequestSchema, { requestUnion }));
  }

  private finishAll(error: Error | undefined): void {
    const watchers = [...this.entries.keys()];
    this.entries.clear();
    this.byId.clear();
    this.pending.clear();
    for (const watcher of watchers) watcher.finish(error);
    this.onUnused();
  }

  /** Closes the stream after its last watch has ended. */
  private stop(): void {
    this.onUnused();
    this.opening?.abort();
    this.stream?.cancel();
    this.stream = undefined;
    this.pending.clear();
    this.paused = false;
  }
}

/** Strips the `rpc error: ...` prefix that some cancel reasons have. */
function plainReason(reason: string): string {
  return /^rpc error: code = \w+ desc = (.*)$/s.exec(reason)?.[1] ?? reason;
}

function cancelError(response: rpcpb.WatchResponse): WatchCanceledError {
  const header = response.created ? undefined : headerOf(response.header);
  const compacted = Number(response.compactRevision);
  const reason = response.cancelReason;
  // As in etcd's Go client, a cancellation without a reason means that the start revision is not available.
  const plain = compacted !== 0 ? ErrCompacted : reason === "" ? ErrFutureRev : undefined;
  const row = plain ?? rowOf(plainReason(reason));
  return new WatchCanceledError(
    row?.code ?? StatusCode.Unknown,
    row?.message ?? reason,
    compacted,
    row,
    header,
  );
}
