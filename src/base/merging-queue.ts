// A queue in which waiting requests for the same thing are merged, so that they are served together. The Go client
// repeats a lease renewal every 500 ms until it has a response, so a queue that served each request by itself
// would only grow once it had fallen behind.

import { Ring } from "./ring.js";

/** Each request gets a response, so this bounds what one entry sends. */
const MERGED_MAX = 16;
/** About the memory of one entry. */
const ENTRY_BYTES = 128;

export interface Merged<Id> {
  readonly id: Id;
  requests: number;
}

export class MergingQueue<Id> {
  private readonly entries = new Ring<Merged<Id>>();
  /** The newest entry for each ID. Most queues never hold two entries, and do without it. */
  private newest: Map<Id, Merged<Id>> | undefined = undefined;

  get length(): number {
    return this.entries.length;
  }

  get bytes(): number {
    return this.length * ENTRY_BYTES;
  }

  /** Adds the requests to a waiting entry with their ID, and returns false if none can take them. */
  merge({ id, requests }: Merged<Id>): boolean {
    const waiting = this.newest?.get(id);
    if (waiting === undefined || waiting.requests + requests > MERGED_MAX) return false;
    waiting.requests += requests;
    return true;
  }

  push(entry: Merged<Id>): void {
    if (this.merge(entry)) return;
    if (this.length > 0) this.newest ??= new Map();
    this.newest?.set(entry.id, entry);
    this.entries.push(entry);
  }

  shift(): Merged<Id> | undefined {
    const entry = this.entries.shift();
    if (entry === undefined || this.length === 0) this.newest = undefined;
    else if (this.newest?.get(entry.id) === entry) this.newest.delete(entry.id);
    return entry;
  }

  clear(): void {
    this.entries.clear();
    this.newest = undefined;
  }
}
