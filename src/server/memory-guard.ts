// Keeps a member below its memory limit. The memory plan (config/memory-plan.ts) bounds each queue, but V8 collects
// buffers too late, and nothing bounds the sum of all queues, sockets, watchers, leases and keys.
//
// So the guard samples the memory, and passes each sample to a pure decision (fairness/pressure.ts). It collects
// garbage when that says so, and publishes the result for the ledger, the store and the services to read. It acts
// by itself only on the transport, which knows nothing of levels.

import type { Socket } from "node:net";
import type { Clock, Logger, Timer } from "#base";
import { type MemoryPlan, RUNTIME_BYTES } from "#config";
import {
  collectionFills,
  decide,
  fillOf,
  LEVELS,
  type Ledger,
  type MemoryGauge,
  needsCollection,
  type Pressure,
  rejectionLevel,
  type Sample,
  STEP,
} from "#fairness";
import type { ConnectionGroup } from "#rpc";
import { keysRatio, MemoryWarnings } from "./memory-warnings.js";

const MIB = 1024 * 1024;
/** How fast a member can allocate. */
const ALLOCATED_BYTES_PER_MS = MIB;
const SAMPLE_MS_MAX = 1000;
/** What the kernel charges for a socket without buffers. */
const SOCKET_BYTES = 4096;

/** The memory limit of the process in which a member runs. */
export interface MemoryLimit {
  /** It may change while the member runs, and is Infinity while there is no limit. */
  readonly bytes: number;
  /** Returns the size of this thread's heap and buffers in bytes, including garbage. */
  used(): number;
  /** Returns the resident memory of the process. Without `anonymous`, it caps the estimate from `used`. */
  resident?(): number;
  /** Returns the resident memory that the kernel cannot reclaim, or 0 if that is unknown. */
  anonymous?(): number;
  /** Returns the size of the kernel's socket buffers that count against the limit. */
  sockets?(): number;
  /** Returns a function that tells how many bytes the kernel queues for a socket at this moment. */
  socketQueues?(): (socket: Pick<Socket, "localPort" | "remotePort">) => number;
  /** Returns the part of V8's old generation that is in use, including garbage. */
  heapFill?(): number;
  /** Runs a full garbage collection. */
  collect(): void;
}

export interface GuardedMember {
  readonly gauge: MemoryGauge;
  readonly store: {
    readonly keyCount: number;
    readonly indexBytes: number;
    readonly freedIndexBytes: number;
    readonly untouchedIndexBytes: number;
  };
  readonly leases: { readonly keyBytes: number };
  readonly connections: Pick<ConnectionGroup, "counters" | "memory" | "shed">;
  readonly watch: { releaseUnread(): void };
  readonly listeners: { limitConnections(count: number): void };
  readonly ledger: Pick<Ledger, "connections">;
  readonly planFor: (limitBytes: number) => MemoryPlan;
  /** The feature gate MemoryRejections. */
  readonly mayReject: boolean;
}

export class MemoryGuard {
  private timer: Timer | undefined;
  /** The limit at the last sample, and the plan for it. */
  private limitBytes = Number.POSITIVE_INFINITY;
  private plan: MemoryPlan;
  /** The value of `trafficBytes` at the last sample. */
  private sampledTrafficBytes = 0;
  /** Whether connections were closed after the last sample. What they held is garbage now. */
  private hasShed = false;
  private readonly warnings: MemoryWarnings;

  constructor(
    private readonly limit: MemoryLimit,
    private readonly member: GuardedMember,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {
    this.plan = member.planFor(this.limitBytes);
    this.warnings = new MemoryWarnings(logger, clock);
  }

  start(): void {
    this.check();
  }

  stop(): void {
    if (this.timer !== undefined) this.clock.clearTimer(this.timer);
    this.timer = undefined;
  }

  /** Samples ahead of the timer if traffic has taken as much memory as is expected between two samples. */
  readonly afterTraffic = (): void => {
    const bytes = this.trafficBytes - this.sampledTrafficBytes;
    if (bytes >= STEP * this.limitBytes && this.timer !== undefined) this.check();
  };

  private get trafficBytes(): number {
    const { bytesRead, messageBytesSent } = this.member.connections.counters;
    // Input takes memory twice: in the socket's chunk, and in the message that is assembled from it.
    return 2 * bytesRead + messageBytesSent;
  }

  private get usedBytes(): number {
    const { limit, member } = this;
    const ownBytes =
      limit.anonymous?.() ||
      Math.min(
        RUNTIME_BYTES + limit.used() - member.store.untouchedIndexBytes,
        limit.resident?.() || Number.POSITIVE_INFINITY,
      );
    return ownBytes + (limit.sockets?.() ?? 0) + member.ledger.connections * SOCKET_BYTES;
  }

  private check(): void {
    if (this.limit.bytes !== this.limitBytes) this.resize(this.limit.bytes);
    this.stop();
    this.sampledTrafficBytes = this.trafficBytes;
    this.reportKeys();
    const pressure = this.measure();
    this.limitInput(pressure);
    const isCritical = pressure.level === "critical" && pressure.followsCollection;
    const closed = isCritical && pressure.mayReject ? this.shed(pressure) : 0;
    if (isCritical) this.warnings.onCritical(this.limitBytes, closed);
    this.hasShed = closed > 0;
    this.timer = this.clock.setTimer(this.intervalMs(pressure), () => this.check());
    this.member.gauge.publish(pressure);
  }

  /** Nothing rejects a key, so the operator has to hear of them long before they fill the memory. */
  private reportKeys(): void {
    const { gauge, leases, store } = this.member;
    // The index holds the blocks that it has freed until a restart.
    const keyBytes = store.indexBytes + store.freedIndexBytes + leases.keyBytes;
    gauge.keysRatio = keysRatio(keyBytes, this.limitBytes);
    this.warnings.onKeys(
      { keys: store.keyCount, keyBytes, ratio: gauge.keysRatio },
      this.limitBytes,
      this.plan,
    );
  }

  private measure(): Pressure {
    const { clock, member } = this;
    const pressure = decide(this.sample(undefined), member.gauge.pressure);
    const beganMs = clock.now();
    if (!this.hasShed && !needsCollection(pressure, beganMs, member.gauge.hasUnmeasuredClaim))
      return pressure;
    // Their watchers read these events again from history, so no client loses anything.
    if (fillOf(pressure.sampled) >= LEVELS.full.fill) member.watch.releaseUnread();
    this.limit.collect();
    return decide(this.sample(clock.now() - beganMs), pressure);
  }

  private sample(pauseMs: number | undefined): Sample {
    const { limitBytes, usedBytes } = this;
    return {
      atMs: this.clock.now(),
      limitBytes,
      usedBytes,
      heapFill: this.limit.heapFill?.() ?? 0,
      mayReject: this.member.mayReject,
      pauseMs,
    };
  }

  /** Returns how long it takes at least until the next collection is due. */
  private intervalMs(pressure: Pressure): number {
    const room = Math.max(STEP, collectionFills(pressure).memory - pressure.sampled.memory);
    return Math.min((room * this.limitBytes) / ALLOCATED_BYTES_PER_MS, SAMPLE_MS_MAX);
  }

  private limitInput(pressure: Pressure): void {
    const { connections, ledger, listeners } = this.member;
    connections.memory.isMemoryTight = pressure.level !== undefined;
    const level = rejectionLevel(pressure);
    // A port cannot tell clients apart, so its limit covers the ledger's connections only as a last resort.
    const known = level === "critical" ? 0 : ledger.connections;
    listeners.limitConnections(
      level === undefined ? Number.POSITIVE_INFINITY : this.plan.connections + known,
    );
  }

  /** Closes connections until memory is no longer full, and returns their number. */
  private shed({ live }: Pressure): number {
    const { limit } = this;
    // If the old generation is what is full, the fill is a part of that, which can be far below the limit.
    const bytesPerFill = this.usedBytes / fillOf(live);
    const queuedFor = limit.sockets?.() ? limit.socketQueues?.() : undefined;
    return this.member.connections.shed(
      (fillOf(live) - LEVELS.full.fill + STEP) * bytesPerFill,
      // If they hold less than this together, they are not what fills the memory.
      STEP * bytesPerFill,
      ({ heldBytes, remoteSocket }) => heldBytes + (queuedFor?.(remoteSocket) ?? 0),
      // Thousands of connections can fill the memory with the first part of one request each.
      live.memory >= LEVELS.critical.fill + STEP,
    );
  }

  private resize(limitBytes: number): void {
    const { connections, mayReject, planFor } = this.member;
    this.limitBytes = limitBytes;
    this.plan = planFor(limitBytes);
    const waitingBytes = mayReject ? this.plan.waitingRequestBytes : Number.POSITIVE_INFINITY;
    connections.memory.resize(this.plan.requestBytes, waitingBytes);
    const fields = { "limit-bytes": limitBytes, "request-bytes-max": connections.memory.serving.limit };
    if (this.timer !== undefined)
      return this.logger.info("the memory limit has changed; caches keep their size until a restart", fields);
    this.logger.info("sized caches and queues for the memory limit", fields);
  }
}
