// The rule by which every resource is shared: next is the client that has been served least, and of that
// client the connection that has been served least (shares.ts). The items of one connection stay in order.
// The queue does not know what an item costs. Its user charges that, before or after the work.

import { Ring } from "#base";
import { type Account, ClientTable } from "./account.js";
import { CHARGE_MAX, CLIENT_CREDIT, CONNECTION_CREDIT, CONNECTION_RESERVE, QUANTUM } from "./limits.js";
import { Share, Shares } from "./shares.js";

/** A client's place in one queue. */
class Party<T> extends Share {
  readonly flows = new Shares<Flow<T>>(CONNECTION_CREDIT);
  readonly byAccount = new WeakMap<Account, Flow<T>>();
}

/** A connection's place in one queue. */
export class Flow<T> extends Share {
  readonly waiting = new Ring<T>(2);

  constructor(readonly party: Party<T>) {
    super();
  }
}

export class FairQueue<T> {
  /** How many items wait. */
  length = 0;
  protected readonly parties = new Shares<Party<T>>(CLIENT_CREDIT);
  private readonly clients = new ClientTable(() => new Party<T>());
  /** The connection whose turn it is, and what it may still be charged in this turn. */
  private serving: Flow<T> | undefined = undefined;
  private turnLeft = 0;
  /** The last lookup, because most calls in a row are for one account. */
  private lastAccount: Account | undefined = undefined;
  private lastFlow: Flow<T> | undefined = undefined;

  /**
   * The part of the resource's reserve that work of this cost may use instead of waiting: all of it for a
   * light client, some for a light connection of a heavy client, and otherwise 0.
   */
  reserveFor(account: Account, cost: number): number {
    const flow = this.flowOf(account);
    const { party } = flow;
    if (this.parties.isLight(party, cost)) return 1;
    // The connection spends its client's share, so that client must not be ahead of the others.
    const isAhead = party.served > (this.parties.heap[0] ?? party).served + QUANTUM;
    return !isAhead && party.flows.isLight(flow, cost) ? CONNECTION_RESERVE : 0;
  }

  /** Cancels the account's debt. Call it when the account is served without contention. */
  forgive(account: Account): void {
    const flow = this.flowOf(account);
    this.parties.forgive(flow.party);
    flow.party.flows.forgive(flow);
  }

  /** Adds to the credit of a client, unless it has a backlog. */
  credit(client: string, cost: number): void {
    const party = this.clients.rowOf(client);
    if (party.isIdle) party.served -= cost;
  }

  /** @param connectionCost what counts among the connections of the account's client, if that is less */
  charge(account: Account, fullCost: number, connectionCost = fullCost): void {
    const cost = Math.min(fullCost, CHARGE_MAX);
    const flow = this.flowOf(account);
    this.parties.charge(flow.party, cost);
    flow.party.flows.charge(flow, Math.min(cost, connectionCost));
    this.turnLeft -= cost;
  }

  push(account: Account, item: T): void {
    const flow = this.flowOf(account);
    flow.waiting.push(item);
    flow.party.flows.add(flow);
    this.parties.add(flow.party);
    this.count(flow, item, 1);
  }

  /** The oldest item of the client and connection that have been served least. */
  peek(): T | undefined {
    return this.parties.heap[0]?.flows.heap[0].waiting.peek();
  }

  /** Removes the next item, which must exist. A connection keeps its turn for about one quantum of cost. */
  shift(): T {
    if (this.serving === undefined || this.turnLeft <= 0) {
      this.serving = this.parties.pick().flows.pick();
      this.turnLeft = QUANTUM;
    }
    return this.take(this.serving, "shift");
  }

  /** Removes the oldest or the newest item of a connection. */
  protected take(flow: Flow<T>, end: "shift" | "pop"): T {
    const { party, waiting } = flow;
    const item = (end === "shift" ? waiting.shift() : waiting.pop())!;
    this.count(flow, item, -1);
    if (waiting.length > 0) return item;
    if (this.serving === flow) this.serving = undefined;
    party.flows.remove(flow);
    if (party.flows.heap.length === 0) this.parties.remove(party);
    return item;
  }

  protected count(_flow: Flow<T>, _item: T, by: 1 | -1): void {
    this.length += by;
  }

  private flowOf(account: Account): Flow<T> {
    if (account === this.lastAccount) return this.lastFlow!;
    const party = this.clients.rowOf(account.client);
    let flow = party.byAccount.get(account);
    if (flow === undefined) {
      flow = new Flow(party);
      party.byAccount.set(account, flow);
    }
    this.lastAccount = account;
    this.lastFlow = flow;
    return flow;
  }
}
