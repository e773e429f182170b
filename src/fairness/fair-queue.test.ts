// Compares the fair queue with a model that only counts how much each client and connection was served.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import { FairQueue, Flow, Party, type Work } from "./fair-queue.js";
import { CREDIT, costOf, QUANTUM } from "./limits.js";

class Job implements Work {
  isAbandoned = false;

  constructor(
    readonly connection: Connection,
    readonly cost: number,
  ) {}

  start(): void {}
  drop(): void {}
}

interface Client {
  readonly party: Party;
  readonly connections: Connection[];
  served: number;
}

interface Connection {
  readonly client: Client;
  readonly flow: Flow;
  readonly bytesMax: number;
  /** The model's copy of the queue. */
  readonly waiting: Job[];
  served: number;
}

const BYTES_MAX = 300_000;
/** The most that one turn can serve. */
const TURN_MAX = QUANTUM + costOf(BYTES_MAX);

function clientsOf(random: SeededRandom): Client[] {
  return Array.from({ length: 1 + random.below(6) }, () => {
    const client: Client = { party: new Party(), connections: [], served: 0 };
    for (let i = random.below(2) * random.below(40); i >= 0; i--) {
      const bytesMax = [1, 1000, BYTES_MAX][random.below(3)];
      client.connections.push({ client, flow: new Flow(client.party), bytesMax, waiting: [], served: 0 });
    }
    return client;
  });
}

function push(queue: FairQueue, connection: Connection, random: SeededRandom): Job {
  const job = new Job(connection, costOf(random.below(connection.bytesMax)));
  connection.waiting.push(job);
  queue.push(connection.flow, job);
  return job;
}

/** Serves one turn, which must take the oldest jobs of one connection. */
function serve(queue: FairQueue): Job[] {
  const batch: Job[] = [];
  queue.takeBatch(batch);
  const { connection } = batch[0];
  const oldest = connection.waiting.splice(0, batch.length);
  expect(batch.every((job, i) => job === oldest[i])).toBe(true);
  const cost = batch.reduce((sum, job) => sum + (job.isAbandoned ? 0 : job.cost), 0);
  connection.served += cost;
  connection.client.served += cost;
  return batch;
}

function spread(all: readonly { served: number }[]): number {
  return Math.max(...all.map(({ served }) => served)) - Math.min(...all.map(({ served }) => served));
}

test("clients with a backlog are served equally by cost, and so are the connections of each", () => {
  for (const seed of seeds(0, 20)) {
    const random = new SeededRandom(seed);
    const queue = new FairQueue();
    const clients = clientsOf(random);
    for (const { connections } of clients)
      for (const connection of connections) for (let i = 0; i < 100; i++) push(queue, connection, random);
    for (let turn = 0; turn < 200; turn++) {
      for (const { connection } of serve(queue))
        push(queue, connection, random).isAbandoned = random.below(20) === 0;
      const spreads = [spread(clients), ...clients.map(({ connections }) => spread(connections))];
      expect(Math.max(...spreads), `seed ${seed}`).toBeLessThanOrEqual(TURN_MAX);
    }
  }
});

test("every job leaves once and in the order of its connection, however clients come and go", () => {
  for (const seed of seeds(0, 20)) {
    const random = new SeededRandom(seed);
    const queue = new FairQueue();
    const connections = clientsOf(random).flatMap((client) => client.connections);
    for (let step = 0; step < 500; step++) {
      const connection = connections[random.below(connections.length)];
      if (queue.length > 0 && random.below(2) === 0) serve(queue);
      else if (random.below(5) === 0) queue.charge(connection.flow, costOf(0));
      else for (let i = random.below(5); i >= 0; i--) push(queue, connection, random);
    }
    while (queue.length > 0) serve(queue);
    expect([queue.cost, connections.flatMap(({ waiting }) => waiting)], `seed ${seed}`).toEqual([0, []]);
  }
});

test("a client that was idle goes first, but only for its credit", () => {
  const random = new SeededRandom(1);
  const queue = new FairQueue();
  const [busy, idle] = [0, 1].map((): Connection => {
    const client: Client = { party: new Party(), connections: [], served: 0 };
    return { client, flow: new Flow(client.party), bytesMax: 1, waiting: [], served: 0 };
  });
  queue.forgive(idle.flow);
  for (let i = 0; i < 10_000; i++) push(queue, busy, random);
  for (let turn = 0; turn < 100; turn++) serve(queue);
  expect([queue.isLight(idle.flow), queue.isLight(busy.flow)]).toEqual([true, false]);
  for (let i = 0; i < 10_000; i++) push(queue, idle, random);
  while (serve(queue)[0].connection === idle);
  expect(idle.served).toBeGreaterThanOrEqual(CREDIT);
  expect(idle.served).toBeLessThanOrEqual(CREDIT + 2 * QUANTUM);
});
