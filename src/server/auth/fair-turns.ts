// A fair queue for password hashing, of which only little may run at a time. Client addresses are served
// round robin, and so are the connections of one address. When the queue is full, a request is rejected from
// the client with the most waiting. A client that floods the server with logins therefore mostly delays
// itself.

/** The origin of a request. A caller within this process has no address. */
export interface Claimant {
  /** `host:port`. */
  readonly remote?: string;
  /** The client has gone, so nobody would read the result. */
  readonly cancelled: boolean;
}

interface Waiter {
  readonly claimant: Claimant;
  /** @param isGranted false if the request is rejected */
  start(isGranted: boolean): void;
}

/** The waiters of each connection, oldest first. Connections and addresses are in round-robin order. */
type Connections = Map<string, Waiter[]>;

export class FairTurns {
  private readonly addresses = new Map<string, Connections>();
  private running = 0;
  private waiting = 0;

  constructor(
    private readonly atOnce: number,
    private readonly waitingMax: number,
  ) {}

  /** Returns the result of `work`, or undefined if it was rejected or cancelled while waiting. */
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
      if (this.waiting > this.waitingMax) this.rejectOne();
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

  /** Removes a waiter, and moves its address and its connection to the end of the round-robin order. */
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

  /** Rejects the newest waiter of the busiest connection of the busiest address. */
  private rejectOne(): void {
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
