// Shares the event loop between connections when many calls arrive at once.
//
// The calls that one socket read delivers are handled immediately, for up to `dispatchQuantumMs`. All
// connections together may use `dispatchTurnMs` of one event-loop iteration in this way; after that only
// those with a few calls are served on arrival. The other calls wait here, and their connections are served
// round robin, one quantum each, for up to `dispatchTurnMs` per iteration.
//
// Sockets are read between iterations. So a waiting call that its client resets is dropped before its handler
// runs, and a client with one small call waits for a few milliseconds instead of for all the work of the
// others.

import { type Clock, Ring } from "#base";
import { BUDGETS } from "./budgets.js";

/** A connection with calls that wait for their handlers. */
interface Waiting {
  /** Handles calls for one quantum. @returns whether more could be handled now */
  dispatchFrom(beginMs: number): boolean;
  /** Calls `Dispatcher.add`, unless the connection is waiting already. */
  awaitTurn(): void;
}

export class Dispatcher {
  private readonly waiting = new Ring<Waiting>(8);
  private scheduled = false;
  /** Time spent on serving heavy connections on arrival, since the last turn. */
  private spentMs = 0;

  constructor(
    private readonly clock: Clock,
    /** Called after each turn, to write out the responses. */
    private readonly onTurnEnd: () => void,
  ) {}

  /** Serves a connection that is not waiting and has just received `calls` calls, now or in a later turn. */
  serveOnArrival(connection: Waiting, calls: number): void {
    const isHeavy = calls > BUDGETS.lightCalls;
    if (isHeavy && this.spentMs >= BUDGETS.dispatchTurnMs) return connection.awaitTurn();
    const beginMs = this.clock.now();
    if (connection.dispatchFrom(beginMs)) this.add(connection);
    if (!isHeavy) return;
    this.spentMs += this.clock.now() - beginMs;
    this.schedule();
  }

  /** Adds a connection, which must not be waiting already. */
  add(connection: Waiting): void {
    this.waiting.push(connection);
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.clock.setNext(this.turn);
  }

  private readonly turn = (): void => {
    this.scheduled = false;
    let now = this.clock.now();
    const end = now + BUDGETS.dispatchTurnMs;
    while (this.waiting.length > 0 && now < end) {
      const connection = this.waiting.shift()!;
      if (connection.dispatchFrom(now)) this.waiting.push(connection);
      now = this.clock.now();
    }
    this.onTurnEnd();
    // While connections wait here, heavy newcomers queue behind them.
    this.spentMs = this.waiting.length > 0 ? BUDGETS.dispatchTurnMs : 0;
    if (this.waiting.length > 0) this.schedule();
  };
}
