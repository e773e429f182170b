// A member's process under a memory limit. The guard, the ledger, the memory budget and the dispatcher are the
// product's. The memory itself is a model: live bytes, and garbage that stays until the guard collects it.

import { type Clock, type SeededRandom, SILENT, type Timer } from "#base";
import { planMemory } from "#config";
import { LEVELS, Ledger, MemoryGauge } from "#fairness";
import { ConnectionGroup } from "#rpc";
import { MemoryGuard } from "#server";
import { EventKind, EventQueue, SimEvent } from "../event-queue.js";

export const MIB = 1024 * 1024;
const IDLE_BYTES = 70 * MIB;
const COLLECTED_BYTES_PER_MS = 4 * MIB;

export class LimitedProcess implements Clock {
  readonly gauge = new MemoryGauge();
  readonly ledger = new Ledger(this.gauge);
  readonly group = new ConnectionGroup(this, SILENT);
  readonly guard: MemoryGuard;
  readonly violations = new Set<string>();
  pausedMs = 0;
  /** Watchers and leases. */
  private heapBytes = 0;
  private garbageBytes = 0;
  /** The true fill at the last collection. */
  private collectedFill = 0;
  private readonly events = new EventQueue();
  private sequence = 0;
  private timeMs = 0;

  constructor(
    readonly random: SeededRandom,
    readonly limitBytes: number,
    private readonly heapLimitBytes: number,
  ) {
    const limit = {
      bytes: limitBytes,
      used: () => this.usedBytes,
      anonymous: () => this.usedBytes,
      heapFill: () => this.heapBytes / heapLimitBytes,
      collect: () => this.collect(),
    };
    const member = {
      gauge: this.gauge,
      ledger: this.ledger,
      connections: this.group,
      store: { keyCount: 0, indexBytes: 0, freedIndexBytes: 0, untouchedIndexBytes: 0 },
      leases: { keyBytes: 0 },
      watch: { releaseUnread: () => {} },
      listeners: { limitConnections: () => {} },
      planFor: (bytes: number) => planMemory(bytes, 2 * MIB),
      mayReject: true,
    };
    this.guard = new MemoryGuard(limit, member, this, SILENT);
    this.group.afterRead = this.guard.afterTraffic;
    this.guard.start();
  }

  private get usedBytes(): number {
    const { memory, queuedBytes } = this.group;
    const requestBytes = memory.serving.bytes + memory.waiting.bytes;
    return IDLE_BYTES + this.heapBytes + requestBytes + queuedBytes + this.garbageBytes;
  }

  /** @param bytes negative for what is released, which becomes garbage */
  keep(bytes: number): void {
    this.heapBytes += bytes;
    this.discard(Math.max(0, -bytes));
  }

  discard(bytes: number): void {
    this.garbageBytes += bytes;
  }

  /** Takes CPU time, during which no event runs. */
  work(ms: number): void {
    this.timeMs += ms;
  }

  /** Notes that work was rejected for lack of memory, which only a measurement without garbage may cause. */
  onRejected(what: string, level: keyof typeof LEVELS): void {
    if (this.collectedFill < LEVELS[level].fill) this.violations.add(`${what} was rejected with memory free`);
  }

  runFor(ms: number): void {
    for (const endMs = this.timeMs + ms; this.events.peek()!.time <= endMs;) {
      const event = this.events.pop()!;
      this.timeMs = Math.max(this.timeMs, event.time);
      event.run?.();
      if (this.usedBytes > this.limitBytes) this.violations.add("the kernel has killed the member");
      if (this.heapBytes > this.heapLimitBytes) this.violations.add("V8 has aborted the member");
    }
  }

  now(): number {
    return this.timeMs;
  }

  wallTime(): number {
    return this.timeMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const event = new SimEvent(this.timeMs + delayMs, this.sequence++, undefined, EventKind.Timer, callback);
    this.events.push(event);
    return event;
  }

  clearTimer(timer: Timer): void {
    if (timer instanceof SimEvent) timer.run = undefined;
  }

  setNext(callback: () => void): void {
    this.setTimer(0, callback);
  }

  private collect(): void {
    this.garbageBytes = 0;
    this.collectedFill = Math.max(this.usedBytes / this.limitBytes, this.heapBytes / this.heapLimitBytes);
    const pauseMs = 5 + this.heapBytes / COLLECTED_BYTES_PER_MS;
    this.pausedMs += pauseMs;
    this.work(pauseMs);
  }
}
