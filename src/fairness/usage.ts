// The usage table, which shows who causes a member's load. It has counters per client (a user at an address),
// split by method and key prefix. Clients choose their keys and can have many addresses, so every dimension
// is bounded, and what does not fit is counted in a shared row. A client with random prefixes therefore still
// shows up with its whole load.

import {
  COST_PER_CPU_MS,
  REQUEST_COST,
  USAGE_CLIENTS_MAX,
  USAGE_PERIOD_MS,
  USAGE_ROWS_MAX,
  USAGE_ROWS_PER_CLIENT_MAX,
} from "./limits.js";

/** The address of the shared client, and the method of a shared row. */
const OTHERS = "*";

export interface Rates {
  requests: number;
  receivedBytes: number;
  sentBytes: number;
  cpuMs: number;
}

/**
 * One number for a load, to rank clients by. It is the cost of the fair queues, with CPU time converted to
 * it.
 */
export function weightOf({ requests, receivedBytes, sentBytes, cpuMs }: Rates): number {
  return requests * REQUEST_COST + receivedBytes + sentBytes + cpuMs * COST_PER_CPU_MS;
}

function zero(): Rates {
  return { requests: 0, receivedBytes: 0, sentBytes: 0, cpuMs: 0 };
}

export class UsageRow {
  /** The totals of the present period, for the caller to add to, and those of the period before. */
  current = zero();
  previous = zero();
  /** It was idle and has left the table. Ask the table for a new one. */
  isRetired = false;

  constructor(
    readonly method: string,
    readonly prefix: string,
  ) {}
}

export class ClientUsage {
  /** Kept up to date by the caller. The client stays in the table while it has connections or leases. */
  connections = 0;
  leases = 0;
  readonly rows = new Map<string, UsageRow>();

  constructor(
    readonly user: string,
    readonly address: string,
  ) {}
}

export class UsageTable {
  readonly clients = new Map<string, ClientUsage>();
  /**
   * As of the end of the last period: the heaviest client's part of the whole load, and its CPU time per
   * second.
   */
  busiest = { share: 0, cpuMs: 0 };
  private rowCount = 0;
  private currentSinceMs: number;
  private previousSinceMs: number;

  constructor(nowMs: number) {
    this.currentSinceMs = nowMs;
    this.previousSinceMs = nowMs;
  }

  client(user: string, address: string): ClientUsage {
    // An address has no space in it.
    const key = `${address} ${user}`;
    let client = this.clients.get(key);
    if (client !== undefined) return client;
    if (this.clients.size >= USAGE_CLIENTS_MAX && address !== OTHERS) return this.client("", OTHERS);
    client = new ClientUsage(user, address);
    this.clients.set(key, client);
    return client;
  }

  row(client: ClientUsage, method: string, prefix: string): UsageRow {
    const key = `${method} ${prefix}`;
    let row = client.rows.get(key);
    if (row !== undefined) return row;
    const isFull = client.rows.size >= USAGE_ROWS_PER_CLIENT_MAX || this.rowCount >= USAGE_ROWS_MAX;
    if (isFull && method !== OTHERS) return this.row(client, OTHERS, "");
    row = new UsageRow(method, prefix);
    client.rows.set(key, row);
    this.rowCount++;
    return row;
  }

  /** The sum of these rows, per second. */
  ratesOf(rows: Iterable<UsageRow>, nowMs: number): Rates {
    const seconds = Math.max(nowMs - this.previousSinceMs, 1) / 1000;
    const rates = zero();
    for (const { current, previous } of rows) {
      rates.requests += (current.requests + previous.requests) / seconds;
      rates.receivedBytes += (current.receivedBytes + previous.receivedBytes) / seconds;
      rates.sentBytes += (current.sentBytes + previous.sentBytes) / seconds;
      rates.cpuMs += (current.cpuMs + previous.cpuMs) / seconds;
    }
    return rates;
  }

  /** Starts a new period when it is due, and forgets what was idle during the last one. */
  tick(nowMs: number): void {
    if (nowMs - this.currentSinceMs < USAGE_PERIOD_MS) return;
    this.findBusiest(nowMs);
    this.previousSinceMs = this.currentSinceMs;
    this.currentSinceMs = nowMs;
    for (const [key, client] of this.clients) {
      if (client.rows.size > 0) this.rotate(client);
      if (client.rows.size + client.connections + client.leases === 0) this.clients.delete(key);
    }
  }

  private findBusiest(nowMs: number): void {
    let total = 0;
    let heaviest = zero();
    for (const { rows, address } of this.clients.values()) {
      if (rows.size === 0) continue;
      const rates = this.ratesOf(rows.values(), nowMs);
      total += weightOf(rates);
      if (address !== OTHERS && weightOf(rates) > weightOf(heaviest)) heaviest = rates;
    }
    this.busiest = { share: total === 0 ? 0 : weightOf(heaviest) / total, cpuMs: heaviest.cpuMs };
  }

  private rotate({ rows }: ClientUsage): void {
    for (const [key, row] of rows) {
      const { requests, sentBytes, cpuMs } = row.current;
      row.previous = row.current;
      row.current = zero();
      if (requests + sentBytes + cpuMs > 0) continue;
      row.isRetired = true;
      rows.delete(key);
      this.rowCount--;
    }
  }
}
