// A `Clock` for tests, whose time advances only when the test says so. `setNext` uses the real event loop, so
// sockets keep working in real time.

import type { Clock, Timer } from "#base";

interface Alarm {
  readonly at: number;
  readonly callback: () => void;
}

export class ManualClock implements Clock {
  private time = 1_000;
  private alarms: Alarm[] = [];

  now(): number {
    return this.time;
  }

  wallTime(): number {
    return this.time;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const alarm = { at: this.time + delayMs, callback };
    this.alarms.push(alarm);
    return alarm;
  }

  clearTimer(timer: Timer): void {
    this.alarms = this.alarms.filter((alarm) => alarm !== timer);
  }

  setNext(callback: () => void): void {
    setImmediate(callback);
  }

  /** Simulates a stalled process: time jumps, and the timers that expired meanwhile fire only afterwards. */
  standStill(ms: number): void {
    this.time += ms;
    this.advance(0);
  }

  get pending(): number {
    return this.alarms.length;
  }

  /** Advances the time, and fires the timers that expire in order, each at its own time. */
  advance(ms: number): void {
    const until = this.time + ms;
    for (;;) {
      let next: Alarm | undefined;
      for (const alarm of this.alarms)
        if (alarm.at <= until && (next === undefined || alarm.at < next.at)) next = alarm;
      if (next === undefined) break;
      this.clearTimer(next);
      this.time = Math.max(this.time, next.at);
      next.callback();
    }
    this.time = until;
  }
}
