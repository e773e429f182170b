// Keeps a part of the event loop free while long work competes with short calls. A call needs several
// iterations, and would wait for one piece of long work in each. So whatever has done long work rests before it
// does more. The rests follow each other, so that several kinds of long work together take no more than one.
// Without short calls from another connection, nothing rests.

import type { Clock } from "#base";
import type { Account } from "./account.js";
import { LIGHT_CLIENT_MEMORY_MS, LONG_WORK_MS, REST_FACTOR, REST_MS_MAX } from "./limits.js";

const pacers = new WeakMap<Clock, Pacer>();

/** Stands for a connection. A pacer outlives its servers, and an account would keep its server in memory. */
interface Caller {
  /** When it last caused long work. Its own short calls are no reason to rest. */
  longWorkMs: number;
}

export class Pacer {
  private readonly callers = new WeakMap<Account, Caller>();
  /** The last connection that made a short call, when it did, and when another one last did. */
  private caller: Caller | undefined = undefined;
  private calledMs = Number.NEGATIVE_INFINITY;
  private otherCalledMs = Number.NEGATIVE_INFINITY;
  /** The first one is running. */
  private readonly rests: { readonly ms: number; readonly resume: () => void }[] = [];

  private constructor(private readonly clock: Clock) {}

  /** Returns the pacer of the event loop on which this clock runs its callbacks. */
  static of(clock: Clock): Pacer {
    const loop = clock.wrapped ?? clock;
    const pacer = pacers.get(loop) ?? new Pacer(loop);
    pacers.set(loop, pacer);
    return pacer;
  }

  onShortCall(account: Account, nowMs: number): void {
    const caller = this.callerOf(account);
    if (caller !== this.caller) {
      if (nowMs - caller.longWorkMs < LIGHT_CLIENT_MEMORY_MS) return;
      this.otherCalledMs = this.calledMs;
      this.caller = caller;
    }
    this.calledMs = nowMs;
  }

  /**
   * Reports work that has just ended.
   * @returns whether more of its kind must wait until `resume` is called
   */
  restsAfter(account: Account, tookMs: number, resume: () => void): boolean {
    if (tookMs < LONG_WORK_MS) return false;
    const nowMs = this.clock.now();
    const caller = this.callerOf(account);
    caller.longWorkMs = nowMs;
    if (caller === this.caller) [this.caller, this.calledMs] = [undefined, this.otherCalledMs];
    if (nowMs - tookMs - this.calledMs > REST_MS_MAX) return false;
    const ms = Math.min(REST_FACTOR * tookMs, REST_MS_MAX);
    if (this.rests.push({ ms, resume }) === 1) this.clock.setTimer(ms, this.endRest);
    return true;
  }

  private callerOf(account: Account): Caller {
    const known = this.callers.get(account);
    if (known !== undefined) return known;
    const caller = { longWorkMs: Number.NEGATIVE_INFINITY };
    this.callers.set(account, caller);
    return caller;
  }

  private readonly endRest = (): void => {
    const { resume } = this.rests.shift()!;
    // The resumed work runs in the next iteration, and must not use up the next rest.
    const next = this.rests.at(0);
    resume();
    if (next !== undefined) this.clock.setNext(() => this.clock.setTimer(next.ms, this.endRest));
  };
}
