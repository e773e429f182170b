// Whose work is next, when more waits than may run. The addresses of the clients have their turns one after the other, and so have the
// connections of one address. What exceeds the queue is refused where most is waiting. So a client that asks for much delays itself.

/** Who asks. Without an address: a program inside this process. */
export interface Claimant {
  /** `host:port`. */
  readonly remote?: string;
  /** The answer would not be read. */
  readonly cancelled: boolean;
}

interface Waiter {
  readonly claimant: Claimant;
  /** @param isGranted false: refused */
  start(isGranted: boolean): void;
}

/** Connection -> what waits, the longest first. The connection whose turn it is comes first, and so does its address. */
type Connections = Map<string, Waiter[]>;

export class FairTurns {
  private readonly addresses = new Map<string, Connections>();
  private running = 0;
  private waiting = 0;

  constructor(
    private readonly atOnce: number,
    private readonly waitingMax: number,
  ) {}

  /** @returns what `work` does, or undefined when it was refused or its claimant has gone */
  async run<T>(claimant: Claimant, work: () => Promise<T>): Promise<T | undefined> {
    if (this.running < this.atOnce) this.running++;
    else if (!(await this.turnOf(claimant))) return undefined;
    try {
      return await work();
    } finally {
      const next = this.next();
      if (next === undefined) this.running--;
      else next.start(true);
    }
  }

  private turnOf(claimant: Claimant): Promise<boolean> {
    return new Promise((start) => {
      const { remote = "" } = claimant;
      const address = remote.replace(/:\d+$/, "");
      const connections = this.addresses.get(address) ?? new Map<string, Waiter[]>();
      const waiters = connections.get(remote) ?? [];
      waiters.push({ claimant, start });
      this.addresses.set(address, connections.set(remote, waiters));
      this.waiting++;
      if (this.waiting > this.waitingMax) this.dropAbandoned();
      if (this.waiting > this.waitingMax) this.refuseOne();
    });
  }

  private next(): Waiter | undefined {
    for (;;) {
      const [address] = this.addresses.keys();
      if (address === undefined) return undefined;
      const [connection] = this.addresses.get(address)!.keys();
      const waiter = this.dequeue(address, connection, 0);
      if (!waiter.claimant.cancelled) return waiter;
      waiter.start(false);
    }
  }

  /** Takes one out. Its address and its connection have had their turn, and go behind the others. */
  private dequeue(address: string, connection: string, index: number): Waiter {
    const connections = this.addresses.get(address)!;
    const waiters = connections.get(connection)!;
    const [waiter] = waiters.splice(index, 1);
    this.waiting--;
    this.addresses.delete(address);
    connections.delete(connection);
    if (waiters.length > 0) connections.set(connection, waiters);
    if (connections.size > 0) this.addresses.set(address, connections);
    return waiter;
  }

  private dropAbandoned(): void {
    for (const [address, connections] of [...this.addresses])
      for (const [connection, waiters] of [...connections])
        for (let i = waiters.length - 1; i >= 0; i--)
          if (waiters[i].claimant.cancelled) this.dequeue(address, connection, i).start(false);
  }

  /** The latest of the connection where most waits, at the address where most waits. */
  private refuseOne(): void {
    const [address, connections] = largest(this.addresses, (one) =>
      [...one.values()].reduce((sum, { length }) => sum + length, 0),
    );
    const [connection, waiters] = largest(connections, ({ length }) => length);
    this.dequeue(address, connection, waiters.length - 1).start(false);
  }
}

function largest<T>(map: ReadonlyMap<string, T>, size: (value: T) => number): [string, T] {
  return [...map].reduce((best, entry) => (size(entry[1]) > size(best[1]) ? entry : best));
}
