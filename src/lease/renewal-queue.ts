// The renewals of one keepalive stream that have not begun. The Go client repeats a request every 500 ms until it
// has a response, so a queue that served each of them would only grow once it had fallen behind. One renewal
// therefore serves the requests for its lease that have arrived before it began.

import { Ring } from "#base";
import type { LeaseId } from "#proto";

/** Each request gets a response, so this bounds what one renewal sends. */
const MERGED_MAX = 16;
/** About the memory of one waiting renewal. */
const RENEWAL_BYTES = 128;

export interface Renewal {
  readonly id: LeaseId;
  requests: number;
}

export class RenewalQueue {
  private readonly renewals = new Ring<Renewal>();
  /** The newest renewal of each lease. Most streams never have two waiting, and do without it. */
  private newest: Map<LeaseId, Renewal> | undefined = undefined;

  get length(): number {
    return this.renewals.length;
  }

  get bytes(): number {
    return this.length * RENEWAL_BYTES;
  }

  /** Adds the requests to a waiting renewal of their lease, and returns false if none can take them. */
  merge({ id, requests }: Renewal): boolean {
    const waiting = this.newest?.get(id);
    if (waiting === undefined || waiting.requests + requests > MERGED_MAX) return false;
    waiting.requests += requests;
    return true;
  }

  push(renewal: Renewal): void {
    if (this.merge(renewal)) return;
    if (this.length > 0) this.newest ??= new Map();
    this.newest?.set(renewal.id, renewal);
    this.renewals.push(renewal);
  }

  shift(): Renewal | undefined {
    const renewal = this.renewals.shift();
    if (renewal === undefined || this.length === 0) this.newest = undefined;
    else if (this.newest?.get(renewal.id) === renewal) this.newest.delete(renewal.id);
    return renewal;
  }

  clear(): void {
    this.renewals.clear();
    this.newest = undefined;
  }
}
