// Counts the watchers of one stream for its client. A client that reconnects creates all its watchers again, while
// the old ones may still count, and it does not retry a rejected one. So at a cap, the stream's requests wait
// until each connection of the client has shown that it is alive, or has been closed.

import { type Clock, copyBytes } from "#base";
import { type Consumer, costOf, HELD_BYTES } from "#fairness";
import type { WatchStream } from "#mvcc";
import type { RpcError } from "#proto";
import { WATCH_DELAY_COST_MAX, WATCH_DELAY_POLL_MS } from "../limits.js";
import type { ClientResources } from "./resources.js";

interface Owner {
  readonly stream: WatchStream;
  readonly isClosed: boolean;
  onMessage(message: Uint8Array): void;
}

export class WatcherAdmission {
  /** What the ledger has of this stream. */
  private count = 0;
  private bytes = 0;
  /** The requests so far, and the mean size of their keys. */
  private asked = 0;
  private keyBytes = 0;
  private readonly openedMs: number;
  private delayed: Uint8Array[] | undefined = undefined;
  /** What may still wait. A stream waits only once. */
  private delayCost = WATCH_DELAY_COST_MAX;

  constructor(
    private readonly resources: ClientResources,
    private readonly consumer: Consumer,
    private readonly owner: Owner,
    private readonly clock: Clock,
  ) {
    this.openedMs = clock.now();
  }

  /** Returns an error if the client may not add a watcher. */
  ask(keyBytes: number): RpcError | undefined {
    this.keyBytes += (keyBytes - this.keyBytes) / ++this.asked;
    return this.resources.rejection(this.consumer, "watchers", this.count);
  }

  recount(): void {
    const count = this.owner.isClosed ? 0 : this.owner.stream.watchers.size;
    if (count === this.count) return;
    // The index of the watchers has a second copy of each key.
    const bytes = count * (HELD_BYTES.watchers + 2 * Math.ceil(this.keyBytes));
    this.resources.ledger.add(this.consumer, "watchers", count - this.count, bytes - this.bytes);
    this.count = count;
    this.bytes = bytes;
  }

  /** Returns true if it has taken over a request, which it then passes to the owner in order. */
  delays(message: Uint8Array, isCreate: boolean): boolean {
    const isFirst = this.delayed === undefined;
    if (isFirst && !(isCreate && this.mayWait)) return false;
    this.delayed ??= [];
    this.delayed.push(copyBytes(message));
    this.delayCost -= costOf(message.length);
    if (isFirst || this.delayCost <= 0) this.poll();
    return true;
  }

  private get mayWait(): boolean {
    return this.delayCost > 0 && this.resources.ledger.scarcity(this.consumer, "watchers") === "cap";
  }

  private poll(): void {
    const { clock, delayed = [], resources, owner } = this;
    if (
      this.mayWait &&
      !owner.isClosed &&
      resources.tracker.probe(this.consumer, clock.now() - this.openedMs)
    )
      return void clock.setTimer(WATCH_DELAY_POLL_MS, () => this.poll());
    this.delayed = undefined;
    this.delayCost = 0;
    for (const message of delayed) owner.onMessage(message);
  }
}
