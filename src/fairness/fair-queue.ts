// A backlog that is served fairly by cost, on two levels: clients get equal shares, and so do the connections
// of one client. Opening more connections therefore gains nothing against other clients, and an application
// is not starved by a batch job that runs on the same host or as the same user. The requests of one
// connection stay in order.

import { Ring } from "#base";
import { Demand } from "./company.js";
import { QUANTUM } from "./limits.js";
import { Share, Shares } from "./shares.js";

export interface Work {
  readonly cost: number;
  /** True if no client waits for the result any more. Such work is dropped without being charged. */
  readonly isAbandoned: boolean;
  /** Called when the work has left the queue and counts as in flight. */
  start(): void;
  /** Called instead of `start` for abandoned work. */
  drop(): void;
}

/** A client's place in one queue. */
export class Party extends Share {
  readonly flows = new Shares<Flow>();
}

/** A connection's place in one queue. */
export class Flow extends Share {
  readonly waiting = new Ring<Work>(2);
  readonly demand = new Demand();

  constructor(readonly party: Party) {
    super();
  }
}

export class FairQueue {
  /** How many requests wait, and their cost. */
  length = 0;
  cost = 0;
  private readonly parties = new Shares<Party>();

  /** Whether the flow uses so much less than its share that its next request need not queue. */
  isLight(flow: Flow): boolean {
    if (flow.position >= 0) return false;
    const { parties } = this;
    const { party } = flow;
    if (parties.isLight(party)) return true;
    // A light connection of a heavy client spends that client's share, so the client must not be ahead of the
    // others.
    return party.flows.isLight(flow) && party.served <= (parties.first ?? party).served + QUANTUM;
  }

  /** Records a request that was served while the queue was empty and the window had space for it. */
  forgive(flow: Flow): void {
    this.parties.forgive(flow.party);
    flow.party.flows.forgive(flow);
  }

  /** Records a request that was served in competition with others. */
  charge(flow: Flow, cost: number): void {
    this.parties.charge(flow.party, cost);
    flow.party.flows.charge(flow, cost);
  }

  push(flow: Flow, work: Work): void {
    flow.waiting.push(work);
    flow.party.flows.add(flow);
    this.parties.add(flow.party);
    this.length++;
    this.cost += work.cost;
  }

  /**
   * Moves about one quantum of the next flow's requests to `batch`, and charges for them. The queue must not
   * be empty.
   */
  takeBatch(batch: Work[]): void {
    const party = this.parties.pick();
    const flow = party.flows.pick();
    let cost = 0;
    while (cost < QUANTUM && flow.waiting.length > 0) {
      const work = flow.waiting.shift()!;
      this.length--;
      this.cost -= work.cost;
      if (!work.isAbandoned) cost += work.cost;
      batch.push(work);
    }
    if (flow.waiting.length === 0) party.flows.removeFirst();
    if (party.flows.first === undefined) this.parties.removeFirst();
    this.charge(flow, cost);
  }
}
