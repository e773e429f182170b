// Watch coalescing for the gRPC proxy: watchers of the same key range share one upstream watch, called a
// broadcast. Each broadcast has a position, the first revision that it has not delivered yet. A watcher can
// join any broadcast that is not ahead of it, and skips the events that it does not need. A watcher that
// starts in the past therefore gets its own broadcast at first. Once that has caught up with another one, its
// watchers move over and it is closed.
//
// A member ignores progress requests on a stream that has a watch whose start revision is still to come. All
// callers share the upstream stream, so a broadcast never asks for such a revision. It starts at the member's
// current one instead, and its watchers skip what they do not need.

import { type Client, EtcdError, WatchCanceledError, type WatchEvent, type Watcher } from "#client";
import { ErrCompacted, type ResponseHeader } from "#proto";

/** The events of one response, with a cache of their encodings that all watchers share. */
export class Update {
  readonly encoded = new Map<boolean, readonly Uint8Array[]>();

  constructor(
    readonly header: ResponseHeader,
    readonly events: readonly WatchEvent[],
  ) {}
}

export interface Listener {
  /** The first revision that this listener still needs. */
  readonly nextRevision: number;
  /** A revision that the cluster is known to have reached. */
  readonly knownRevision: number;
  /** Joins a broadcast again, starting at `nextRevision`. */
  join(): void;
  /** Reports that the cluster has created the watch of the broadcast that this listener has joined. */
  onEstablished(): void;
  onEvents(update: Update): void;
  /** Reports that there are no further events up to the header's revision. */
  onProgress(header: ResponseHeader): void;
  onFailed(error: EtcdError): void;
}

/**
 * What watchers must have in common to share a watch. The metadata includes the token, so different users
 * never share one.
 */
export interface Subject {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly metadata: Readonly<Record<string, string>>;
}

/** All broadcasts of one subject. */
export class Topic {
  private readonly broadcasts = new Set<Broadcast>();

  /** @param onUnused called when the last watcher has left */
  constructor(
    private readonly client: Client,
    private readonly subject: Subject,
    private readonly onUnused: () => void,
  ) {}

  /** The number of upstream watches. */
  get size(): number {
    return this.broadcasts.size;
  }

  join(listener: Listener): void {
    for (const broadcast of this.broadcasts) {
      if (broadcast.established && broadcast.nextRevision <= listener.nextRevision) {
        broadcast.listeners.add(listener);
        return listener.onEstablished();
      }
    }
    const { client, subject } = this;
    const broadcast = new Broadcast(client, subject, listener);
    this.broadcasts.add(broadcast);
    void broadcast.run(this);
  }

  leave(listener: Listener): void {
    for (const broadcast of this.broadcasts) {
      if (broadcast.listeners.delete(listener) && broadcast.listeners.size === 0) this.end(broadcast);
    }
  }

  /** Moves the watchers of `broadcast` to another broadcast that is not ahead of it, if there is one. */
  merge(broadcast: Broadcast): void {
    for (const other of this.broadcasts) {
      if (other === broadcast || !other.established || other.nextRevision > broadcast.nextRevision) continue;
      for (const listener of broadcast.listeners) other.listeners.add(listener);
      // Buffered responses are still delivered to this broadcast. Nobody needs them, because the other one
      // has the same events.
      broadcast.listeners.clear();
      return this.end(broadcast);
    }
  }

  end(broadcast: Broadcast): void {
    broadcast.watcher.close();
    if (this.broadcasts.delete(broadcast) && this.broadcasts.size === 0) this.onUnused();
  }
}

class Broadcast {
  readonly listeners: Set<Listener>;
  watcher: Watcher;
  /** The first revision that has not been delivered. */
  nextRevision: number;
  /** True once the cluster has created the watch, so that its position is known to be available. */
  established = false;
  /** Whether `watcher` starts at the member's current revision, and not at `nextRevision`. */
  private isFromNow: boolean;

  constructor(
    private readonly client: Client,
    private readonly subject: Subject,
    first: Listener,
  ) {
    this.listeners = new Set([first]);
    this.nextRevision = first.nextRevision;
    this.isFromNow = first.nextRevision > first.knownRevision;
    this.watcher = this.open();
  }

  private open(): Watcher {
    const { key, rangeEnd, metadata } = this.subject;
    return this.client.watch.create(key, {
      rangeEnd,
      metadata,
      startRevision: this.isFromNow ? 0 : this.nextRevision,
      prevKv: true,
      progressNotify: true,
      createdNotify: true,
      fragment: true,
    });
  }

  async run(topic: Topic): Promise<void> {
    try {
      for await (const { header, events, created } of this.watcher) {
        if (created && this.isFromNow && header.revision >= this.nextRevision) return this.goBack(topic);
        this.established = true;
        if (created) {
          if (this.isFromNow) this.nextRevision = header.revision + 1;
          for (const listener of this.listeners) listener.onEstablished();
          continue;
        }
        const last = events.length > 0 ? events[events.length - 1].kv.modRevision : header.revision;
        this.nextRevision = Math.max(this.nextRevision, last + 1);
        const update = new Update(header, events);
        for (const listener of [...this.listeners])
          if (events.length === 0) listener.onProgress(header);
          else listener.onEvents(update);
        topic.merge(this);
      }
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.fail(topic, error);
    }
  }

  /** The cluster has reached `nextRevision` in the meantime, so the watch from now on would miss it. */
  private goBack(topic: Topic): void {
    if (this.listeners.size === 0) return;
    this.watcher.close();
    this.isFromNow = false;
    this.watcher = this.open();
    void this.run(topic);
  }

  private fail(topic: Topic, error: EtcdError): void {
    const listeners = [...this.listeners];
    this.listeners.clear();
    topic.end(this);
    const compacted =
      error instanceof WatchCanceledError && error.row === ErrCompacted ? error.compactRevision : 0;
    for (const listener of listeners) {
      // Only the watchers that still need compacted events have failed. The others can rejoin.
      if (compacted > 0 && listener.nextRevision >= compacted) listener.join();
      else listener.onFailed(error);
    }
  }
}
