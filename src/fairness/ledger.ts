// Counts what each client holds until it lets go: connections, watchers and leases. It decides whether a client
// may add one. A holding is what one client has of one kind, and only the holding that is too large stops growing.

import { assert } from "#base";
import { ClientTable } from "./account.js";
import type { Caps, HeldKind } from "./client-limit.js";
import { DESCRIPTORS_RESERVED, HELD_BYTES, LIGHT_COUNTS } from "./limits.js";

/** Why a client may not hold more. */
export type Scarcity = "cap" | "memory" | "file descriptors";

const KINDS = Object.keys(HELD_BYTES) as HeldKind[];

class Tally {
  connections = 0;
  watchers = 0;
  leases = 0;
  readonly bytes = { connections: 0, watchers: 0, leases: 0 };

  get isIdle(): boolean {
    return this.connections + this.watchers + this.leases === 0;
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
  /** The connections for which there are file descriptors, and the open ones, including those of no client. */
  connectionsMax = Number.POSITIVE_INFINITY;
  connections = 0;
  /** Set while memory is short. A holding of `bytesMax` may grow only on light connections, or not at all. */
  shortage: { readonly bytesMax: number; readonly isCritical: boolean } | undefined = undefined;
  /** The clients that have tried to grow during that shortage. The others may be large, but do not leak. */
  readonly rejectedClients = new Set<string>();
  /** The closed streams whose watchers no longer count, but are still being freed. */
  releases = 0;
  readonly total = new Tally();
  readonly clients = new ClientTable(() => new Tally());

  /** @param leases all leases, including those that were granted by other members or before a restart */
  constructor(private readonly leases: { readonly size: number }) {}

  /** The estimated part of the heap that watchers and leases take. */
  get heapBytes(): number {
    return this.total.bytes.watchers + this.leases.size * HELD_BYTES.leases;
  }

  /** Finds the largest holding. The leases of unknown clients are one too, so that no other is blamed for them. */
  largest(): { kind: HeldKind; bytes: number } {
    let kind: HeldKind = "leases";
    let bytes = (this.leases.size - this.total.leases) * HELD_BYTES.leases;
    for (const row of this.clients.rows.values())
      for (const other of KINDS) if (row.bytes[other] > bytes) [kind, bytes] = [other, row.bytes[other]];
    return { kind, bytes };
  }

  /** @param count negative for what is given back, as is `bytes` */
  add(share: Share, kind: HeldKind, count: number, bytes = count * HELD_BYTES[kind]): void {
    for (const tally of [share, this.clients.rowOf(share.client), this.total]) {
      tally[kind] += count;
      tally.bytes[kind] += bytes;
    }
    assert(share[kind] >= 0, "what a client holds is given back once");
  }

  /** Returns why the client may not add one of this kind, or undefined if it may. */
  scarcity(share: Share, kind: HeldKind): Scarcity | undefined {
    const { shortage } = this;
    const row = this.clients.rowOf(share.client);
    if (row[kind] >= (share.caps[kind] ?? Number.POSITIVE_INFINITY)) return "cap";
    if (kind === "connections" && this.lacksDescriptors(row.connections, 1)) return "file descriptors";
    if (shortage === undefined || row.bytes[kind] < shortage.bytesMax) return undefined;
    // Applications that share a user or an address differ only in their connections.
    return shortage.isCritical || share[kind] >= LIGHT_COUNTS[kind] ? "memory" : undefined;
  }

  /** The same for `count` connections without a call. They may be any user's, so they are stopped last. */
  lastScarcity(count: number): Scarcity | undefined {
    const { shortage } = this;
    if (this.lacksDescriptors(count, 0.5)) return "file descriptors";
    return shortage?.isCritical && count * HELD_BYTES.connections >= shortage.bytesMax ? "memory" : undefined;
  }

  private lacksDescriptors(count: number, partOfReserve: number): boolean {
    const reserve = partOfReserve * Math.min(this.connectionsMax / 4, DESCRIPTORS_RESERVED);
    return this.connectionsMax - this.connections < Math.min(count, reserve);
  }
}
