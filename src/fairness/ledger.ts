// Counts what each client holds until it lets go: connections, watchers and leases. It decides whether a client
// may add one, so that a leak hurts only the client that has it.
//
// While memory or file descriptors are short, a client may grow only as long as it holds less than is left. So
// the heaviest is rejected first, and a further leak takes at most half of the rest. Network switches share
// their buffers by this rule, which is known as dynamic thresholds.

import { assert } from "#base";
import { ClientTable } from "./account.js";
import type { Caps, HeldKind } from "./client-limit.js";
import { DESCRIPTORS_RESERVED, HELD_BYTES, LIGHT_CLIENT_BYTES, LIGHT_SHARE_RATIO } from "./limits.js";

/** Why a client may not hold more. */
export type Scarcity = "cap" | "memory" | "file descriptors";

class Tally {
  connections = 0;
  watchers = 0;
  leases = 0;
  bytes = 0;

  get isIdle(): boolean {
    return this.bytes === 0;
  }
}

/** What one client holds through one connection. Its leases outlive the connection. */
export class Share extends Tally {
  constructor(
    readonly client: string,
    readonly caps: Caps,
  ) {
    super();
  }
}

export class Ledger {
  /** The connections for which there are file descriptors. */
  connectionsMax = Number.POSITIVE_INFINITY;
  /**
   * Set while memory is short. `bytes` should stay below `bytesMax`. Up to `sparedBytes` something else fills the
   * memory, and a rejection would gain nothing.
   */
  shortage: { readonly bytesMax: number; readonly sparedBytes: number } | undefined = undefined;
  /** The closed streams whose watchers no longer count, but are still being freed. */
  releases = 0;
  readonly total = new Tally();
  readonly clients = new ClientTable(() => new Tally());

  /** @param leases all leases, including those that were granted by other members or before a restart */
  constructor(private readonly leases: { readonly size: number }) {}

  /** The estimated memory of all that is held. */
  get bytes(): number {
    return this.total.bytes + Math.max(0, this.leases.size - this.total.leases) * HELD_BYTES.leases;
  }

  /** @param count negative for what is given back, as is `bytes` */
  add(share: Share, kind: HeldKind, count: number, bytes = count * HELD_BYTES[kind]): void {
    for (const tally of [share, this.clients.rowOf(share.client), this.total]) {
      tally[kind] += count;
      tally.bytes += bytes;
    }
    assert(share[kind] >= 0 && share.bytes >= 0, "what a client holds is given back once");
  }

  /** Returns why the client may not add one of this kind, or undefined if it may. */
  scarcity(share: Share, kind: HeldKind): Scarcity | undefined {
    const count = this.clients.rowOf(share.client)[kind];
    if (count >= (share.caps[kind] ?? Number.POSITIVE_INFINITY)) return "cap";
    if (kind === "connections") {
      const left = this.connectionsMax - this.total.connections;
      const reserve = Math.min(this.connectionsMax / 4, DESCRIPTORS_RESERVED);
      if (left <= Math.min(count, reserve)) return "file descriptors";
    }
    // Applications that share a user or an address differ only in their connections.
    const isLight = kind !== "connections" && share.bytes * LIGHT_SHARE_RATIO < this.leftBytes;
    return !isLight && this.isHeavy(share) ? "memory" : undefined;
  }

  /** Whether memory is short, and the client holds more than is left. */
  isHeavy({ client }: Share): boolean {
    return this.clients.rowOf(client).bytes >= Math.max(this.leftBytes, LIGHT_CLIENT_BYTES);
  }

  private get leftBytes(): number {
    const { bytes, shortage } = this;
    if (shortage === undefined || bytes <= shortage.sparedBytes) return Number.POSITIVE_INFINITY;
    return shortage.bytesMax - bytes;
  }
}
