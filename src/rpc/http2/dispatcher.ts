// Shares the event loop between clients, by the time that their handlers take (fairness/DESIGN.md).
//
// The calls that one socket read delivers are handled immediately, for up to `dispatchQuantumMs`, while no
// connection waits and less than `dispatchTurnMs` was spent since the last turn. Light clients may exceed
// that. All other connections wait here, and are served one quantum at a time, for up to `dispatchTurnMs` per
// event-loop iteration.
//
// Sockets are read between iterations. So a waiting call that its client resets is dropped before its handler
// runs, and a light client waits for a few milliseconds instead of for all the work of the others.
//
// A light call needs several iterations, and would wait for one long handler in each. So while there are other
// clients, those whose handlers are long all rest after each, for twice as long as it took.

import type { Clock } from "#base";
import {
  type Account,
  ClientTable,
  COST_PER_CPU_MS,
  FairQueue,
  LIGHT_CLIENT_EPOCH_MS,
  REST_FACTOR,
  REST_MS_MAX,
} from "#fairness";
import { BUDGETS } from "../budgets.js";

/** A connection with calls that wait for their handlers. */
interface Waiting {
  readonly account: Account;
  /** Handles calls for one quantum. @returns whether more could be handled now */
  dispatchFrom(beginMs: number): boolean;
  /** Calls `Dispatcher.add`, unless the connection is waiting already. */
  awaitTurn(): void;
}

/** How many long quanta make a client slow. A single one may have met a pause of the process. */
const SLOW_QUANTA = 2;
/** What a short quantum takes off that count. One call can have both, because it may wait between two turns. */
const SHORT_QUANTUM_RELIEF = 0.25;

export class Dispatcher {
  private readonly queue = new FairQueue<Waiting>();
  /** The quanta that the next turn serves even if its time is over. */
  private quantaOwed = 0;
  private scheduled = false;
  /** The time spent in this turn, or between two turns since the last one. */
  private spentMs = 0;
  private readonly clients = new ClientTable(() => ({ longQuanta: 0, isIdle: true }));
  /** During a rest, the connections of slow clients that wait for its end. */
  private resting: Waiting[] | undefined = undefined;
  /** The client that was served last, when that was, and when another one was last served. */
  private lastClient = "";
  private servedMs = Number.NEGATIVE_INFINITY;
  private otherServedMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: Clock,
    /** Called after each turn, to write out the responses. */
    private readonly onTurnEnd: () => void,
  ) {}

  /** Serves a connection that is not waiting and has just received calls, now or in a later turn. */
  serveOnArrival(connection: Waiting): void {
    const { queue, spentMs } = this;
    if (this.mustRest(connection)) return connection.awaitTurn();
    if (queue.length === 0 && spentMs < BUDGETS.dispatchTurnMs) queue.forgive(connection.account);
    else if (spentMs >= queue.reserveFor(connection.account, 0) * BUDGETS.dispatchReserveMs)
      return connection.awaitTurn();
    this.serve(connection);
    if (this.spentMs >= BUDGETS.dispatchTurnMs) this.schedule();
  }

  /**
   * Lengthens the next turn. Each iteration can complete a handshake, which takes milliseconds and brings more
   * calls than a normal turn handles. In a mass reconnect, all calls would otherwise wait for the last handshake.
   */
  onConnected(): void {
    this.quantaOwed = Math.min(this.quantaOwed + BUDGETS.dispatchConnectQuanta, this.queue.length);
  }

  /** Adds a connection, which must not be waiting already. */
  add(connection: Waiting): void {
    this.queue.push(connection.account, connection);
    this.schedule();
  }

  /** Resolves when it is the account's turn for work outside a handler, which takes about `ms`. */
  turnFor(account: Account, ms: number): Promise<void> {
    return new Promise((resolve) => {
      const dispatchFrom = (): boolean => {
        this.charge(account, ms);
        resolve();
        return false;
      };
      const waiting: Waiting = { account, dispatchFrom, awaitTurn: () => this.add(waiting) };
      this.serveOnArrival(waiting);
    });
  }

  private serve(connection: Waiting): void {
    if (this.mustRest(connection)) return void this.resting?.push(connection);
    const beginMs = this.clock.now();
    const hasMore = connection.dispatchFrom(beginMs);
    const tookMs = this.clock.now() - beginMs;
    // The account is read afterwards, because the handlers learn who the client is.
    this.charge(connection.account, tookMs);
    this.restIfLong(connection.account.client, beginMs, tookMs);
    if (hasMore) this.add(connection);
  }

  private mustRest({ account }: Waiting): boolean {
    return this.resting !== undefined && this.clients.rowOf(account.client).longQuanta >= SLOW_QUANTA;
  }

  private restIfLong(client: string, beginMs: number, tookMs: number): void {
    if (client !== this.lastClient) this.otherServedMs = this.servedMs;
    this.lastClient = client;
    this.servedMs = beginMs;
    const row = this.clients.rowOf(client);
    if (tookMs < BUDGETS.dispatchLongMs) {
      row.longQuanta = Math.max(0, row.longQuanta - SHORT_QUANTUM_RELIEF);
      return;
    }
    row.longQuanta = Math.min(row.longQuanta + 1, SLOW_QUANTA + 1);
    const isAlone = beginMs - this.otherServedMs >= LIGHT_CLIENT_EPOCH_MS;
    if (row.longQuanta < SLOW_QUANTA || isAlone || this.resting !== undefined) return;
    const resting: Waiting[] = [];
    this.resting = resting;
    this.clock.setTimer(Math.min(REST_FACTOR * tookMs, REST_MS_MAX), () => {
      this.resting = undefined;
      for (const connection of resting) this.add(connection);
    });
  }

  private charge(account: Account, ms: number): void {
    this.spentMs += ms;
    this.queue.charge(account, ms * COST_PER_CPU_MS);
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.clock.setNext(this.turn);
  }

  private readonly turn = (): void => {
    this.spentMs = 0;
    try {
      while (this.queue.length > 0 && (this.quantaOwed-- > 0 || this.spentMs < BUDGETS.dispatchTurnMs))
        this.serve(this.queue.shift());
    } finally {
      this.scheduled = false;
      this.quantaOwed = 0;
    }
    this.spentMs = 0;
    this.onTurnEnd();
    if (this.queue.length > 0) this.schedule();
  };
}
