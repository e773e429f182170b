// Keeps a member below its memory limit. The memory plan (config/memory-plan.ts) bounds each queue, but two
// things are left. V8 does not know that buffers count against the limit, and collects them too late. And the
// output for clients that read slowly is bounded only per stream, because streams share much of it.
//
// So the guard samples the memory of the main thread, and collects garbage when that exceeds the plan. If too
// much is still in use afterwards, it closes the connections that hold the most. Their clients reconnect, and
// their watches resume where they were. The next sample shows whether that has helped. If not, the memory is
// in something else, such as the keys, and the guard backs off until it has grown further. What it cannot free
// is taken from the room for a transaction's response.

import { type Backoff, backoffMs, type Clock, LimitedLog, type Logger, type Timer } from "#base";
import { type MemoryPlan, memoryNeeded } from "#config";
import { CrowdGuard, type GuardedConnections } from "./crowd-guard.js";

const MIB = 1024 * 1024;
/** How fast a member can allocate. It samples often enough to grow by a tenth of its plan in between. */
const ALLOCATED_BYTES_PER_MS = MIB;
const SAMPLE_MS_MAX = 1000;
/** The memory of a TLS connection outside V8's heap. */
const CONNECTION_BYTES = 32 * 1024;
/** Closing connections has helped if it freed this much. */
const RELIEF_BYTES_MIN = MIB;
/** A transaction's response is in memory about this many times while it is built and sent. */
const RESPONSE_COPIES = 4;
/** V8 aborts at a heap limit of its own, which can be below the plan. These parts of it count as the plan's marks. */
const HEAP_FILL = { shed: 0.8, collect: 0.85 };
/** Below these parts of the memory limit and of V8's heap limit, there is room for more output than planned. */
const ROOMY_FILL = { limit: 0.85, heap: 0.6 };
/** The backoff after closing connections in vain. It doubles each time. */
const IN_VAIN: Backoff = { firstMs: 10_000, maxMs: 3_600_000 };

/** The memory limit of the process in which a member runs. */
export interface MemoryLimit {
  readonly bytes: number;
  /** Returns the size of this thread's heap and buffers in bytes, including garbage. */
  used(): number;
  /** Returns the resident memory of the process. Unlike `used`, it leaves out pages that were never touched. */
  resident?(): number;
  /** Returns the resident memory that the kernel cannot reclaim, or 0 if that is unknown. */
  anonymous?(): number;
  /** Returns the part of V8's heap limit that is in use, including garbage. */
  heapFill?(): number;
  /** Runs a full garbage collection. */
  collect(): void;
}

export interface GuardedMember {
  readonly store: {
    readonly keyCount: number;
    readonly indexBytes: number;
    readonly untouchedIndexBytes: number;
  };
  readonly connections: GuardedConnections & {
    readonly counters: { readonly bytesRead: number; readonly messageBytesSent: number };
  };
}

export class MemoryGuard {
  private timer: Timer | undefined;
  private collectAtBytes: number;
  /** The value of `trafficBytes` at the last sample. */
  private sampledTrafficBytes = 0;
  /** The need that the last warning named. The next warning comes when the need has grown by a quarter. */
  private warnedBytes = 0;
  /** The memory in use when connections were closed, until the effect has been checked. */
  private shedFromBytes: number | undefined;
  /** Set if that has not helped. No connection is closed before `untilMs`, unless the use exceeds `bytes`. */
  private backoff: { readonly retries: number; readonly untilMs: number; readonly bytes: number } | undefined;
  /** The time of the last collection, and the memory in use after it. */
  private collectedMs = Number.NEGATIVE_INFINITY;
  private liveBytes = 0;
  private readonly log: LimitedLog;
  private readonly crowd: CrowdGuard;

  constructor(
    private readonly limit: MemoryLimit,
    private readonly plan: MemoryPlan,
    private readonly member: GuardedMember,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {
    this.collectAtBytes = plan.collectAtBytes;
    this.log = new LimitedLog(logger, clock);
    this.crowd = new CrowdGuard(limit, member.connections);
  }

  start(): void {
    this.logger.info("sized caches and queues for the memory limit", {
      "limit-bytes": this.limit.bytes,
      "request-bytes-max": this.plan.requestBytes,
      "connections-max": this.plan.connections,
    });
    this.sample();
  }

  stop(): void {
    if (this.timer !== undefined) this.clock.clearTimer(this.timer);
    this.timer = undefined;
  }

  /** Samples ahead of the timer if traffic has taken as much memory as is expected between two samples. */
  readonly afterTraffic = (): void => {
    const bytes = this.trafficBytes - this.sampledTrafficBytes;
    if (bytes < this.plan.collectAtBytes / 10 || this.timer === undefined) return;
    this.clock.clearTimer(this.timer);
    this.sample();
  };

  /** Whether more is in use than the plan allows, and the last collection has not changed that. */
  readonly isShort = (): boolean => Math.min(this.liveBytes, this.usedBytes) > this.plan.shedAtBytes;

  /** Returns how many stored bytes a transaction may copy now. Garbage does not count against `neededBytes`. */
  readonly copyRoom = (neededBytes: number): number => {
    // This much always fits, so most transactions need no sample of the heap.
    if (neededBytes <= this.plan.wholeResponseBytes) return this.plan.wholeResponseBytes;
    const roomBytes = this.copyRoomBeside(this.usedBytes);
    if (neededBytes <= roomBytes) return roomBytes;
    const freeBytes = this.limit.bytes - (this.limit.resident?.() ?? this.limit.bytes);
    if (neededBytes * RESPONSE_COPIES <= freeBytes) return neededBytes;
    if (this.clock.now() - this.collectedMs >= SAMPLE_MS_MAX) this.collect();
    return this.copyRoomBeside(this.liveBytes);
  };

  private copyRoomBeside(usedBytes: number): number {
    const { shedAtBytes, wholeResponseBytes, writeCopyBytes } = this.plan;
    const lostBytes = Math.ceil(Math.max(0, usedBytes - shedAtBytes) / RESPONSE_COPIES);
    return Math.max(wholeResponseBytes, writeCopyBytes - lostBytes);
  }

  private collect(): void {
    this.limit.collect();
    this.collectedMs = this.clock.now();
    this.liveBytes = this.usedBytes;
  }

  private get trafficBytes(): number {
    const { bytesRead, messageBytesSent } = this.member.connections.counters;
    return bytesRead + messageBytesSent;
  }

  private get usedBytes(): number {
    const { connections, store } = this.member;
    const bytes = this.limit.used() - store.untouchedIndexBytes + connections.members.size * CONNECTION_BYTES;
    return Math.max(bytes, this.heapPressureBytes);
  }

  /** How full V8's heap is, on the scale of the plan. */
  private get heapPressureBytes(): number {
    const { collectAtBytes, shedAtBytes } = this.plan;
    const excess = ((this.limit.heapFill?.() ?? 0) - HEAP_FILL.shed) / (HEAP_FILL.collect - HEAP_FILL.shed);
    return Math.round(shedAtBytes + excess * (collectAtBytes - shedAtBytes));
  }

  private sample(): void {
    const intervalMs = Math.min(this.plan.collectAtBytes / 10 / ALLOCATED_BYTES_PER_MS, SAMPLE_MS_MAX);
    this.timer = this.clock.setTimer(intervalMs, () => this.sample());
    this.sampledTrafficBytes = this.trafficBytes;
    this.checkLimit();
    if (this.usedBytes > this.collectAtBytes || this.shedFromBytes !== undefined) this.relieve();
    const closed = this.crowd.check();
    if (closed > 0) this.warn(closed);
  }

  private relieve(): void {
    const { collectAtBytes, shedAtBytes } = this.plan;
    const garbageBytesMin = collectAtBytes - shedAtBytes;
    this.collect();
    const { liveBytes } = this;
    const isOver = liveBytes > shedAtBytes;
    this.checkRelief(liveBytes, garbageBytesMin / 2);
    const excessBytes = liveBytes - shedAtBytes + garbageBytesMin;
    const mayShed = isOver && !this.backsOff(liveBytes);
    const { connections } = this.member;
    const closed = mayShed ? connections.shed(excessBytes, garbageBytesMin / 2, this.sparedBytes) : 0;
    if (closed > 0) this.shedFromBytes = liveBytes;
    // If nothing could be freed, another collection is useless until there is new garbage.
    this.collectAtBytes = isOver && closed === 0 ? liveBytes + garbageBytesMin : collectAtBytes;
    if (isOver) this.warn(closed);
  }

  /** What connections may hold beyond the plan. Many keys alone can fill the plan, while half of the limit is free. */
  private get sparedBytes(): number {
    const { limit } = this;
    const anonymousBytes = limit.anonymous?.() ?? 0;
    if (anonymousBytes === 0 || (limit.heapFill?.() ?? 0) > ROOMY_FILL.heap) return RELIEF_BYTES_MIN;
    return Math.max(RELIEF_BYTES_MIN, (ROOMY_FILL.limit * limit.bytes - anonymousBytes) / RESPONSE_COPIES);
  }

  private warn(closed: number): void {
    this.log.warn("memory use is close to the memory limit", () => ({
      "limit-bytes": this.limit.bytes,
      "closed-connections": closed,
      remedy: "raise the memory limit, or find the clients that cause the load with `etcdctl top`",
    }));
  }

  /** @param growthBytes by how much the use may grow during a backoff */
  private checkRelief(liveBytes: number, growthBytes: number): void {
    const { shedFromBytes, backoff } = this;
    if (shedFromBytes === undefined) return;
    this.shedFromBytes = undefined;
    if (liveBytes <= shedFromBytes - RELIEF_BYTES_MIN) {
      this.backoff = undefined;
      return;
    }
    const nowMs = this.clock.now();
    // Memory that grows faster than it is freed must not raise the threshold step by step.
    if (backoff !== undefined && nowMs < backoff.untilMs) return;
    const retries = backoff === undefined ? 0 : backoff.retries + 1;
    const ms = backoffMs(IN_VAIN, retries);
    this.backoff = { retries, untilMs: nowMs + ms, bytes: shedFromBytes + growthBytes };
    this.logger.warn("closing connections did not lower the memory use; keeping them open unless it grows", {
      "used-bytes": liveBytes,
      backoff: `${ms / 1000}s`,
    });
  }

  private backsOff(liveBytes: number): boolean {
    const { backoff } = this;
    return backoff !== undefined && this.clock.now() < backoff.untilMs && liveBytes <= backoff.bytes;
  }

  private checkLimit(): void {
    const { keyCount: keys, indexBytes } = this.member.store;
    const neededForKeys = memoryNeeded(indexBytes);
    const needed = Math.max(neededForKeys, this.plan.limitBytesMin);
    if (needed <= this.limit.bytes || needed < this.warnedBytes * 1.25) return;
    this.warnedBytes = needed;
    const alternative = neededForKeys <= this.limit.bytes ? ", or lower --max-request-bytes" : "";
    this.logger.warn("the memory limit is too low for this member, which may be killed under load", {
      "limit-bytes": this.limit.bytes,
      keys,
      remedy: `raise the memory limit to at least ${Math.ceil(needed / MIB)} MiB${alternative}`,
    });
  }
}
