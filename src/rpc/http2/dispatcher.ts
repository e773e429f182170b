// Shares the event loop between clients, by the time that their handlers take (fairness/DESIGN.md).
//
// The calls that one socket read delivers are handled immediately, for up to `dispatchQuantumMs`, while no
// connection waits and less than `dispatchTurnMs` was spent since the last turn. Light clients may exceed
// that. All other connections wait here, and are served one quantum at a time, for `dispatchTurnMs` per
// event-loop iteration, or somewhat more if that was long.
//
// Sockets are read between iterations. So a waiting call that its client resets is dropped before its handler
// runs, and a light client waits for a few milliseconds instead of for all the work of the others.
//
// After a long handler, all connections with long handlers rest if the pacer says so (fairness/pacer.ts).

import type { Clock } from "#base";
import { type Account, CHARGE_MAX, ClientTable, COST_PER_CPU_MS, FairQueue, Pacer } from "#fairness";
import { BUDGETS } from "../budgets.js";

/** A connection with calls that wait for their handlers. */
interface Waiting {
  readonly account: Account;
  readonly waitingCalls?: number;
  /** Handles calls for one quantum. @returns whether more could be handled now */
  dispatchFrom(beginMs: number): boolean;
  /** Calls `Dispatcher.add`, unless the connection is waiting already. */
  awaitTurn(): void;
}

/** How many long quanta make a connection slow. A single one may have met a pause of the process. */
const SLOW_QUANTA = 2;
/** What a short quantum takes off that count. One call can have both, because it may wait between two turns. */
const SHORT_QUANTUM_RELIEF = 0.25;
/**
 * Among its client's connections, one with fewer calls waiting is charged that much less. A single call takes
 * many times as long as one in a batch, which must not make its connection look heavy.
 */
const BACKLOG_CALLS = 64;

export class Dispatcher {
  private readonly queue = new FairQueue<Waiting>();
  /** The quanta that the next turn serves even if its time is over. */
  private quantaOwed = 0;
  private scheduled = false;
  private scheduledMs = 0;
  /** The time spent in this turn, or between two turns since the last one. */
  private spentMs = 0;
  /** The count of each connection. A new one starts with that of its client's last one. */
  private readonly longQuanta = new WeakMap<Account, number>();
  private readonly clients = new ClientTable(() => ({ longQuanta: 0, isIdle: true }));
  /** During a rest, the slow connections that wait for its end. */
  private resting: Waiting[] | undefined = undefined;
  private readonly pacer: Pacer;

  constructor(
    private readonly clock: Clock,
    /** Called after each turn, to write out the responses. */
    private readonly onTurnEnd: () => void,
  ) {
    this.pacer = Pacer.of(clock);
  }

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
    const { clock } = this;
    // On a busy machine, short handlers often seem long. So after one that did, only CPU time counts.
    const cpuMs = this.longQuantaOf(connection.account) > 0 ? clock.cpuMs?.() : undefined;
    const beginMs = clock.now();
    const hasMore = connection.dispatchFrom(beginMs);
    let tookMs = clock.now() - beginMs;
    if (cpuMs !== undefined && tookMs >= BUDGETS.dispatchLongMs)
      tookMs = Math.min(tookMs, clock.cpuMs!() - cpuMs);
    // The account is read afterwards, because the handlers learn who the client is.
    this.charge(connection.account, tookMs, connection.waitingCalls);
    this.pace(connection.account, beginMs, tookMs);
    if (hasMore) this.add(connection);
  }

  private mustRest({ account }: Waiting): boolean {
    return this.resting !== undefined && this.longQuantaOf(account) >= SLOW_QUANTA;
  }

  private longQuantaOf(account: Account): number {
    return this.longQuanta.get(account) ?? this.clients.rowOf(account.client).longQuanta;
  }

  private pace(account: Account, beginMs: number, tookMs: number): void {
    const isLong = tookMs >= BUDGETS.dispatchLongMs;
    const before = this.longQuantaOf(account);
    const count = isLong ? Math.min(before, SLOW_QUANTA) + 1 : Math.max(0, before - SHORT_QUANTUM_RELIEF);
    this.longQuanta.set(account, count);
    if (count !== before) this.clients.rowOf(account.client).longQuanta = count;
    if (!isLong) return this.pacer.onShortCall(account, beginMs);
    if (count < SLOW_QUANTA || this.resting !== undefined) return;
    if (this.pacer.restsAfter(account, tookMs, this.endRest)) this.resting = [];
  }

  private readonly endRest = (): void => {
    for (const connection of this.resting ?? []) this.add(connection);
    this.resting = undefined;
  };

  private charge(account: Account, ms: number, waitingCalls = BACKLOG_CALLS): void {
    const cost = ms * COST_PER_CPU_MS;
    const part = Math.min(1, (waitingCalls + 1) / BACKLOG_CALLS);
    this.spentMs += ms;
    // The connection waits until each of the others has been served as much, so their number multiplies a pause.
    this.queue.charge(account, cost, part * Math.min(cost, CHARGE_MAX / (this.queue.length + 1)));
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.scheduledMs = this.clock.now();
    this.clock.setNext(this.turn);
  }

  private readonly turn = (): void => {
    // Where the rest of an iteration is long, turns of a fixed length would leave the calls almost no time.
    const turnMs =
      BUDGETS.dispatchTurnMs + Math.min((this.clock.now() - this.scheduledMs) / 4, BUDGETS.dispatchLongMs);
    this.spentMs = 0;
    try {
      while (this.queue.length > 0 && (this.quantaOwed-- > 0 || this.spentMs < turnMs))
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
