// The event loop of the cluster simulator: one virtual time, one queue of events, and one trace. Events run
// in order of time, and then in the order in which they were scheduled. An event together with all its
// immediate consequences is one step.
//
// The server code waits for nothing real here: events settle its promises, and the code that awaits them
// continues as microtasks. Node runs all microtasks between two callbacks of setImmediate, so `run` makes
// each event such a callback. It queues many at once, because an iteration of the real event loop takes
// longer than an event.

import { Panic, SeededRandom } from "#base";
import { type EventKind, EventQueue, SimEvent } from "./event-queue.js";
import type { Life } from "./life.js";
import type { Trace } from "./trace.js";

/** Callbacks that Node's queue holds at once. */
const BATCH = 256;
/** More events than this at one moment mean an endless loop of zero delays. */
const EVENTS_PER_MOMENT_MAX = 200_000;

export class World {
  /** Milliseconds since the start of the simulation. */
  now = 0;
  events = 0;
  /** Called after each step of a member. */
  afterStep: (life: Life) => void = () => {};
  private readonly queue = new EventQueue();
  private sequence = 0;
  private inMoment = 0;

  constructor(
    private readonly seed: number,
    readonly trace: Trace,
  ) {}

  /**
   * Creates the random numbers of one part. A part that is switched off then changes little for the others.
   */
  fork(name: string): SeededRandom {
    let mixed = this.seed | 0;
    for (let i = 0; i < name.length; i++) mixed = Math.imul(mixed ^ name.charCodeAt(i), 0x01000193);
    return new SeededRandom(mixed);
  }

  /** Calls `run` after `delayMs`. With a life: only while it lasts, and later if it is busy or paused. */
  after(delayMs: number, kind: EventKind, run: () => void, life?: Life): SimEvent {
    const event = new SimEvent(this.now + Math.max(0, delayMs), this.sequence++, life, kind, run);
    this.queue.push(event);
    return event;
  }

  cancel(event: SimEvent): void {
    event.run = undefined;
  }

  /** Resolves after `delayMs`. Never resolves if the life ends before that. */
  sleep(delayMs: number, kind: EventKind, life?: Life): Promise<void> {
    return new Promise((resolve) => {
      this.after(delayMs, kind, resolve, life);
    });
  }

  say(text: () => string): void {
    if (this.trace.isVerbose) this.trace.say(this.now, text());
  }

  /**
   * Runs events until `isDone` returns true. It is called after each event. Rejects with the error of an
   * event.
   */
  run(isDone: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let isOver = false;
      const step = (): void => {
        if (isOver) return;
        try {
          if (isDone()) {
            isOver = true;
            resolve();
          } else this.step();
        } catch (error) {
          isOver = true;
          reject(error);
        }
      };
      const pump = (): void => {
        if (isOver) return;
        for (let i = 0; i < BATCH; i++) setImmediate(step);
        setImmediate(pump);
      };
      pump();
    });
  }

  private step(): void {
    const event = this.queue.pop();
    if (event === undefined) throw new Error("the simulated world has come to a standstill");
    const { run, life } = event;
    if (run === undefined || life?.isOver === true) return;
    if (event.time === this.now) this.guardMoment();
    else this.inMoment = 0;
    this.now = event.time;
    if (life !== undefined && life.busyUntil > this.now) return this.postpone(event, life.busyUntil);
    event.run = undefined;
    this.events++;
    this.trace.mix(this.now, event.kind * 64 + (life === undefined ? 63 : life.place));
    try {
      run();
    } catch (error) {
      if (life === undefined || !(error instanceof Panic)) throw error;
      life.onPanic(error);
    }
    if (life !== undefined) this.afterStep(life);
  }

  /** Delays an event of a process that is busy or paused. Delayed events keep their order. */
  private postpone(event: SimEvent, until: number): void {
    event.time = until;
    event.sequence = this.sequence++;
    this.queue.push(event);
  }

  private guardMoment(): void {
    if (++this.inMoment > EVENTS_PER_MOMENT_MAX)
      throw new Error("time stands still: events without a delay never end");
  }
}
