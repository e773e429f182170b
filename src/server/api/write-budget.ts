// Limits how many keys all transactions in flight may visit together. Transactions that commit at the same
// time are executed in one event-loop iteration, so a hundred of them could block the member for seconds,
// even though each is short enough on its own. Those beyond the budget wait here, and other requests are
// served in between.

import { type Clock, Ring } from "#base";

interface Waiting {
  readonly keys: number;
  readonly begin: () => void;
}

export class WriteBudget {
  private keysUnderWay = 0;
  /** Bounded by the transport: a connection has at most `callsInFlight` calls. */
  private readonly waiting = new Ring<Waiting>();
  private isScheduled = false;
  private readonly beginNext = (): void => {
    this.isScheduled = false;
    for (let next = this.waiting.peek(); next !== undefined && this.fits(next.keys); ) {
      this.waiting.shift();
      this.begin(next);
      next = this.waiting.peek();
    }
  };

  constructor(
    private readonly clock: Clock,
    private readonly keysMax: number,
  ) {}

  /** Whether work on this many keys may begin now. */
  hasRoom(keys: number): boolean {
    return this.waiting.length === 0 && this.fits(keys);
  }

  /** Calls `begin` now if the budget allows it, and otherwise later. Call `end` when the work is done. */
  add(keys: number, begin: () => void): void {
    const work = { keys, begin };
    if (this.hasRoom(keys)) this.begin(work);
    else this.waiting.push(work);
  }

  end(keys: number): void {
    this.keysUnderWay -= keys;
    if (this.waiting.length === 0 || this.isScheduled) return;
    this.isScheduled = true;
    this.clock.setNext(this.beginNext);
  }

  private begin({ keys, begin }: Waiting): void {
    this.keysUnderWay += keys;
    begin();
  }

  /** A single transaction may always begin, even if it exceeds the budget. */
  private fits(keys: number): boolean {
    return this.keysUnderWay === 0 || this.keysUnderWay + keys <= this.keysMax;
  }
}
