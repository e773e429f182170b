// Counts what each client holds until it lets go: connections, watchers, leases and streams. It decides whether a
// client may add one. During a shortage of memory, what matters is not how much a client holds, but how much it has
// added since the shortage began. So a large but steady client goes on, and one that leaks is stopped.

import { assert } from "#base";
import { ClientTable } from "./account.js";
import type { Caps, HeldKind } from "./client-limit.js";
import { DESCRIPTORS_RESERVED, HELD_BYTES, LIGHT_COUNTS } from "./limits.js";
import type { MemoryGauge } from "./memory-gauge.js";
import { LEVELS, rejectionLevel } from "./pressure.js";

/** Why a client may not hold more. */
export type Scarcity = "cap" | "memory" | "file descriptors";

/** What one client holds. */
class Tally {
  connections = 0;
  watchers = 0;
  leases = 0;
  streams = 0;
  readonly bytes = { connections: 0, watchers: 0, leases: 0, streams: 0 };
  /** The shortage in which this row was last used, and what the client held when that began. */
  fullSinceMs: number | undefined = undefined;
  readonly bytesBefore = { ...this.bytes };

  get isIdle(): boolean {
    return this.connections + this.watchers + this.leases + this.streams === 0;
  }
}

/** A client, as the ledger counts it. */
export class Consumer {
  constructor(
    readonly client: string,
    readonly caps: Caps,
  ) {}
}

export class Ledger {
  /** The connections for which there are file descriptors, and the open ones, including those of no client. */
  connectionsMax = Number.POSITIVE_INFINITY;
  connections = 0;
  private readonly clients = new ClientTable(() => new Tally());

  constructor(private readonly memory: Pick<MemoryGauge, "pressure">) {}

  heldBy(client: string): Readonly<Record<HeldKind, number>> {
    const { connections, watchers, leases, streams } = this.clients.rowOf(client);
    return { connections, watchers, leases, streams };
  }

  /** @param count negative for what is given back, as is `bytes` */
  add(consumer: Consumer, kind: HeldKind, count: number, bytes = count * HELD_BYTES[kind]): void {
    const row = this.rowOf(consumer);
    row[kind] += count;
    row.bytes[kind] += bytes;
    assert(row[kind] >= 0, "what a client holds is given back once");
  }

  /**
   * Returns why the client may not add one of this kind, or undefined if it may.
   * @param besideCount how many the application that asks has already: the watchers of its stream, or the leases or
   *   streams of its connection. Applications that share a user, an address or a proxy differ only in that.
   */
  scarcity(consumer: Consumer, kind: HeldKind, besideCount = 0): Scarcity | undefined {
    const row = this.rowOf(consumer);
    if (row[kind] >= (consumer.caps[kind] ?? Number.POSITIVE_INFINITY)) return "cap";
    if (kind === "connections" && this.lacksDescriptors(row.connections, 1)) return "file descriptors";
    const level = rejectionLevel(this.memory.pressure);
    if (level === undefined || row.bytes[kind] - row.bytesBefore[kind] < LEVELS[level].growthBytes)
      return undefined;
    return level === "full" && besideCount < LIGHT_COUNTS[kind] ? undefined : "memory";
  }

  /** The same for `count` connections without a call. They may be any user's, so they are stopped last. */
  lastScarcity(count: number): Scarcity | undefined {
    if (this.lacksDescriptors(count, 0.5)) return "file descriptors";
    return rejectionLevel(this.memory.pressure) === "critical" ? "memory" : undefined;
  }

  private rowOf({ client }: Consumer): Tally {
    const row = this.clients.rowOf(client);
    const { fullSinceMs } = this.memory.pressure;
    if (row.fullSinceMs !== fullSinceMs) Object.assign(row.bytesBefore, row.bytes);
    row.fullSinceMs = fullSinceMs;
    return row;
  }

  private lacksDescriptors(count: number, partOfReserve: number): boolean {
    const reserve = partOfReserve * Math.min(this.connectionsMax / 4, DESCRIPTORS_RESERVED);
    return this.connectionsMax - this.connections < Math.min(count, reserve);
  }
}
