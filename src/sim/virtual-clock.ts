// The clock and timers of a simulated member's process, driven by the simulation's virtual time. Like real
// clocks, it drifts at its own rate, its monotonic time starts at an arbitrary value, and its wall clock may
// be wrong.

import type { Clock, Timer } from "#base";
import { EventKind, SimEvent } from "./event-queue.js";
import type { Life } from "./life.js";
import type { World } from "./world.js";

export class VirtualClock implements Clock {
  constructor(
    private readonly world: World,
    private readonly life: Life,
    private readonly offsetMs: number,
    private readonly rate: number,
    private readonly wallOffsetMs: () => number,
  ) {}

  now(): number {
    return this.offsetMs + Math.max(this.world.now, this.life.busyUntil) * this.rate;
  }

  wallTime(): number {
    return Math.floor(this.wallOffsetMs() + Math.max(this.world.now, this.life.busyUntil) * this.rate);
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const busy = Math.max(0, this.life.busyUntil - this.world.now);
    return this.world.after(busy + delayMs / this.rate, EventKind.Timer, callback, this.life);
  }

  clearTimer(timer: Timer): void {
    if (timer instanceof SimEvent) this.world.cancel(timer);
  }

  setNext(callback: () => void): void {
    this.world.after(0, EventKind.Next, callback, this.life);
  }
}
