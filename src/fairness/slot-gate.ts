// A gate for operations of unknown length, such as ranges. One can keep its slot for seconds, so waiting for
// the next free slot is not fair enough. Clients are charged for each slice of work, and the client that is
// next gets a slot of the reserve if it has none.

import { assert } from "#base";
import type { Account } from "./account.js";
import { Gate } from "./gate.js";
import { QUANTUM } from "./limits.js";

/** Each operation costs one quantum at the gate. */
export class SlotGate extends Gate {
  /** The number of slots of each client that has any. */
  private readonly held = new Map<string, number>();

  /** @param slots the number of slots. The reserve has as many again. */
  constructor(slots: number) {
    super(slots * QUANTUM, slots * QUANTUM);
  }

  /** Credit does not show how long an operation will take, so a client that has a slot gets little more for it. */
  override tryEnter(account: Account, cost: number): boolean {
    if (this.inFlight > this.limit && this.held.has(account.client)) return false;
    return super.tryEnter(account, cost);
  }

  onStart({ client }: Account): void {
    this.held.set(client, (this.held.get(client) ?? 0) + 1);
  }

  /** An operation has done a slice of its work, and goes on. Waiting work may start within this call. */
  onSlice(account: Account): void {
    const { backlog } = this;
    backlog.charge(account, QUANTUM);
    // The other half of the reserve is for clients with credit, however many heavy clients there are.
    if (this.inFlight >= this.limit + this.reserve / 2) return;
    const next = backlog.peek();
    if (next === undefined || this.held.has(next.account.client)) return;
    const work = backlog.next();
    if (work === undefined) return;
    this.inFlight += work.cost;
    work.start();
  }

  /** An operation has ended. Waiting work may start within this call. */
  onEnd({ client }: Account): void {
    const slots = (this.held.get(client) ?? 0) - 1;
    assert(slots >= 0, "a client frees only slots that it holds");
    if (slots === 0) this.held.delete(client);
    else this.held.set(client, slots);
    this.leave(QUANTUM);
  }
}
