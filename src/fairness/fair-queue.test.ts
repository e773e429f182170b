// Compares the fair queue and the backlog with a model that only counts how much each client and connection
// was served, and what it has waiting.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import type { Account } from "./account.js";
import { Backlog, type Work } from "./backlog.js";
import { FairQueue } from "./fair-queue.js";
import {
  CHARGE_MAX,
  CLIENT_CREDIT,
  CONNECTION_RESERVE,
  costOf,
  IDLE_CLIENTS_KEPT,
  QUANTUM,
} from "./limits.js";

class Connection implements Account {
  /** The model's copy of the queue. */
  readonly waiting: Job[] = [];
  served = 0;

  constructor(
    readonly client: string,
    readonly bytesMax = 1,
  ) {}
}

class Job implements Work {
  readonly call = { cancelled: false };
  onDrop = (): void => {};
  readonly cost: number;

  constructor(
    readonly account: Connection,
    readonly bytes: number,
  ) {
    this.cost = costOf(bytes);
    account.waiting.push(this);
  }

  start(): void {
    expect(this.account.waiting.shift() === this && !this.call.cancelled).toBe(true);
    this.account.served += this.cost;
  }

  drop(): void {
    this.onDrop();
    const { waiting } = this.account;
    expect((this.call.cancelled && waiting[0] === this ? waiting.shift() : waiting.pop()) === this).toBe(
      true,
    );
  }
}

const BYTES_MAX = 300_000;
/** The most that one turn can serve. */
const TURN_MAX = QUANTUM + costOf(BYTES_MAX);

function unbounded(): Backlog {
  return new Backlog({ length: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY });
}

/** Each client as the list of its connections. */
function clientsOf(random: SeededRandom): Connection[][] {
  return Array.from({ length: 1 + random.below(6) }, (_, client) =>
    Array.from(
      { length: 1 + random.below(2) * random.below(40) },
      () => new Connection(`user=${client}`, [1, 1000, BYTES_MAX][random.below(3)]),
    ),
  );
}

const jobOf = (connection: Connection, random: SeededRandom): Job =>
  new Job(connection, random.below(connection.bytesMax));
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);
const servedOf = (connections: readonly Connection[]): number[] => connections.map(({ served }) => served);
const weightOf = ({ waiting }: Connection): number => sum(waiting.map(({ cost }) => cost));

function serve(backlog: Backlog): Connection | undefined {
  const job = backlog.next() as Job | undefined;
  job?.start();
  return job?.account;
}

test("clients with a backlog are served equally by cost, and so are the connections of each", () => {
  for (const seed of seeds(0, 10)) {
    const random = new SeededRandom(seed);
    const backlog = unbounded();
    const clients = clientsOf(random);
    for (const connection of clients.flat())
      for (let i = 0; i < 3; i++) backlog.offer(jobOf(connection, random));
    let widest = 0;
    for (let step = 0; step < 1000; step++) {
      backlog.offer(jobOf(serve(backlog)!, random));
      const served = clients.map(servedOf);
      widest = Math.max(widest, spread(served.map(sum)), ...served.map(spread));
    }
    expect(widest, `seed ${seed}`).toBeLessThanOrEqual(TURN_MAX);
  }
});

test("every job leaves once and in the order of its connection, however clients come and go", () => {
  for (const seed of seeds(0, 10)) {
    const random = new SeededRandom(seed);
    const backlog = new Backlog({ length: 5 + random.below(100), bytes: 10 * BYTES_MAX });
    const connections = clientsOf(random).flat();
    for (let step = 0; step < 300; step++) {
      const connection = connections[random.below(connections.length)];
      const action = random.below(10);
      if (action < 5) serve(backlog);
      else if (action === 5) backlog.charge(connection, costOf(random.below(BYTES_MAX)));
      else if (action === 6) for (const job of connection.waiting.slice(0, 2)) job.call.cancelled = true;
      else for (let i = random.below(5); i >= 0; i--) backlog.offer(jobOf(connection, random));
    }
    while (serve(backlog) !== undefined);
    expect([backlog.length, connections.flatMap(({ waiting }) => waiting)], `seed ${seed}`).toEqual([0, []]);
  }
});

test("a full backlog rejects only the heaviest connection of the heaviest client, and stays within its limits", () => {
  for (const seed of seeds(0, 10)) {
    const random = new SeededRandom(seed);
    const limits = { length: 5 + random.below(100), bytes: (1 + random.below(20)) * BYTES_MAX };
    const backlog = new Backlog(limits);
    const clients = clientsOf(random);
    let rejected = 0;
    for (let step = 0; step < 300; step++) {
      const own = clients[random.below(clients.length)];
      const job = jobOf(own[random.below(own.length)], random);
      job.onDrop = () => {
        rejected++;
        const weights = own.map(weightOf);
        const heaviest = Math.max(...clients.map((connections) => sum(connections.map(weightOf))));
        expect([sum(weights), weightOf(job.account)], `seed ${seed}`).toEqual([
          heaviest,
          Math.max(...weights),
        ]);
      };
      backlog.offer(job);
      if (random.below(4) === 0) serve(backlog);
      const waiting = clients.flat().flatMap((connection) => connection.waiting);
      expect(waiting.length).toBeLessThanOrEqual(limits.length);
      expect(sum(waiting.map(({ bytes }) => bytes))).toBeLessThan(limits.bytes + BYTES_MAX);
    }
    expect(rejected).toBeGreaterThan(0);
  }
});

test("a client that was idle goes first, but only for its credit", () => {
  const backlog = unbounded();
  const [busy, idle] = [new Connection("busy"), new Connection("idle")];
  backlog.forgive(idle);
  for (let i = 0; i < 2000; i++) backlog.offer(new Job(busy, 0));
  while (busy.served < 2 * CLIENT_CREDIT) serve(backlog);
  const reserves = [idle, new Connection("busy"), busy].map((one) => backlog.reserveFor(one, costOf(0)));
  expect(reserves).toEqual([1, CONNECTION_RESERVE, 0]);
  expect(backlog.reserveFor(idle, CLIENT_CREDIT + 1)).toBe(0);
  for (let i = 0; i < 2000; i++) backlog.offer(new Job(idle, 0));
  while (serve(backlog) === idle);
  expect(idle.served).toBeGreaterThanOrEqual(CLIENT_CREDIT);
  expect(idle.served).toBeLessThanOrEqual(CLIENT_CREDIT + 2 * QUANTUM);
});

test("a client keeps its debt when it reconnects, and its place while idle clients are forgotten", () => {
  const backlog = unbounded();
  backlog.charge(new Connection("heavy"), 10 * QUANTUM);
  const [heavy, light] = [new Connection("heavy"), new Connection("light")];
  for (const connection of [heavy, light]) backlog.offer(new Job(connection, 0));
  for (let i = 0; i < 3 * IDLE_CLIENTS_KEPT; i++) backlog.forgive({ client: `passing ${i}` });
  backlog.offer(new Job(heavy, 0));
  expect([serve(backlog), serve(backlog), serve(backlog)]).toEqual([light, heavy, heavy]);
});

test.each(["connection", "client"])("a new %s for each request does not starve one that waits", (kind) => {
  const queue = new FairQueue<Account>();
  const old = { client: "a" };
  queue.charge(old, 3 * QUANTUM);
  queue.push(old, old);
  const served = Array.from({ length: 100 }, (_, i) => {
    const newcomer = { client: kind === "client" ? `new${i}` : "a" };
    queue.push(newcomer, newcomer);
    const next = queue.shift();
    queue.charge(next, QUANTUM);
    return next;
  });
  expect(served).toContain(old);
});

test("after very long work, a client waits only until the busy ones have been served CHARGE_MAX each", () => {
  const queue = new FairQueue<Account>();
  const [paused, ...busy] = Array.from({ length: 5 }, (_, i) => ({ client: `client ${i}` }));
  for (const account of busy) queue.push(account, account);
  queue.charge(paused, 100 * CHARGE_MAX);
  queue.push(paused, paused);
  let served = 0;
  for (let next = queue.shift(); next !== paused; next = queue.shift()) {
    queue.charge(next, QUANTUM);
    queue.push(next, next);
    served += QUANTUM;
  }
  expect(served / busy.length).toBeGreaterThan(0.9 * CHARGE_MAX);
  expect(served / busy.length).toBeLessThan(1.1 * CHARGE_MAX);
});
