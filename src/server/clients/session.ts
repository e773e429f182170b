// Defines `Session`, which is one user on one connection and the unit of fair scheduling and throttling, and
// `Meter`, which adds the cost of a session's calls to the per-client load statistics. A connection usually
// has one session. A proxy's connection has one for each user whose token it forwards.

import { assert, latin1Text } from "#base";
import {
  type Account,
  type ClientUsage,
  type Consumer,
  type Ledger,
  OWN_ACCOUNT,
  type RateLimiter,
  targetOf,
  type UsageRow,
  type UsageTable,
} from "#fairness";
import { PROBE_KEY } from "#proto";
import type { CallMeter } from "#rpc";
import type { Caller } from "../api/call.js";
import type { SubjectKind } from "./subject.js";

/** Meters that a session keeps, so that most calls find their row without building a string. */
const METERS_KEPT = 8;

/** What accounting and throttling need to know about a method. */
export interface MeteredMethod {
  readonly name: string;
  readonly kind: "unary" | "serverStream" | "bidi";
  /**
   * Whether its calls keep the cluster and its clients' leases alive. They overtake other calls and are never
   * throttled.
   */
  readonly isUrgent: boolean;
  /** Where its request has the key that it is about. */
  readonly subject: SubjectKind;
}

export class Session implements Account {
  /** Who gets a fair share: the user, or the address of a client without one. */
  readonly client: string;
  /** The limit that applies, as of `limitsVersion`. Both belong to throttling.ts. */
  limiter: RateLimiter | undefined = undefined;
  limitsVersion = 0;
  /** Set from a read of `PROBE_KEY`, with which `etcdctl endpoint health` begins, until that check passes. */
  checksHealth = false;
  /** Whether its connection is within the client's limit. */
  isAdmitted = false;
  /** Those that have leases, by the address that a proxy reports for the caller. */
  readonly grantees = new Map<string, Grantee>();
  /** The number of open Watch and LeaseKeepAlive streams, by the same address. */
  readonly streams = { watch: new Map<string, number>(), keepAlive: new Map<string, number>() };
  private readonly meters: Meter[] = [];
  private nextReplaced = 0;

  constructor(
    readonly user: string,
    readonly address: string,
    readonly consumer: Consumer,
    readonly usage: ClientUsage,
    readonly table: UsageTable,
    readonly clock: { now(): number },
  ) {
    this.client = targetOf({ user, address });
  }

  /** The meter for calls of this method whose key prefix is `bytes[start, start + length)`. */
  meterOf(method: MeteredMethod, bytes: Uint8Array, start: number, length: number): Meter {
    const { meters } = this;
    for (let i = 0; i < meters.length; i++) {
      if (meters[i].method === method && isText(meters[i].prefix, bytes, start, length)) return meters[i];
    }
    const meter = new Meter(this, method, latin1Text(bytes.subarray(start, start + length)));
    meters[this.nextReplaced] = meter;
    this.nextReplaced = (this.nextReplaced + 1) % METERS_KEPT;
    return meter;
  }
}

/**
 * Counts the leases of one application: a session, or one caller of a proxy. They outlive the session, and must not
 * keep all of it in memory.
 */
export class Grantee {
  leases = 0;
  private readonly consumer: Consumer;
  private readonly usage: ClientUsage;
  private readonly grantees: Map<string, Grantee>;

  constructor(
    private readonly ledger: Ledger,
    session: Session,
    private readonly forwardedFor: string,
  ) {
    this.consumer = session.consumer;
    this.usage = session.usage;
    this.grantees = session.grantees;
  }

  countLeases(change: number): void {
    this.leases += change;
    assert(this.leases >= 0, "a client has given back more leases than it was granted");
    this.usage.leases += change;
    this.ledger.add(this.consumer, "leases", change);
    if (this.leases > 0) this.grantees.set(this.forwardedFor, this);
    else this.grantees.delete(this.forwardedFor);
  }
}

/** Adds what calls cost to their row of the usage table. */
export class Meter implements CallMeter {
  private row: UsageRow;

  constructor(
    readonly session: Session,
    readonly method: MeteredMethod,
    readonly prefix: string,
  ) {
    this.row = session.table.row(session.usage, method.name, prefix);
  }

  onReceived(bytes: number): void {
    const { current } = this.liveRow();
    current.requests++;
    current.receivedBytes += bytes;
  }

  onSent(bytes: number): void {
    this.liveRow().current.sentBytes += bytes;
    const { limiter, clock } = this.session;
    if (limiter !== undefined && this.method.kind !== "bidi" && !this.method.isUrgent)
      limiter.chargeBytes(bytes, clock.now());
  }

  onWorked(ms: number): void {
    this.liveRow().current.cpuMs += ms;
  }

  private liveRow(): UsageRow {
    const { session } = this;
    // A write may be applied after its connection has closed, when the client is no longer in the table.
    if (this.row.isRetired && session.usage.connections > 0)
      this.row = session.table.row(session.usage, this.method.name, this.prefix);
    return this.row;
  }
}

/** The session of a call that has passed Admission. */
export function sessionOf({ meter }: Caller): Session | undefined {
  return meter instanceof Meter ? meter.session : undefined;
}

/** Records that the call's session checks this member's health, if the key that it reads shows that. */
export function noteHealthCheck(call: Caller, key: Uint8Array): void {
  const session = isText(PROBE_KEY, key, 0, key.length) ? sessionOf(call) : undefined;
  if (session !== undefined) session.checksHealth = true;
}

/** Whom the work for a call is charged to. */
export function accountOf(call: Caller): Account {
  return sessionOf(call) ?? OWN_ACCOUNT;
}

function isText(text: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
