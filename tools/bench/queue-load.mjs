// Measures one work queue library in a separate process, for queue.mjs.
//
//   node queue-load.mjs LIBRARY ENDPOINT JOBS
//
// After a warm-up, it enqueues all jobs, 100 at a time, and runs them with a concurrency of 50. It then gives
// single jobs to the idle worker. It prints both throughputs, and the latency from enqueuing a job to its
// start.

import { performance } from "node:perf_hooks";
import { percentile } from "./report.mjs";

const QUEUE = "bench";
const PLACES = 50;
const ADDING = 100;
const SINGLE_JOBS = 500;
/** The time that a worker needs to become idle. */
const IDLE_MS = 20;
const TEXT = "x".repeat(200);

/**
 * Each function returns `add` and `work`. `work` calls `done` for each job, and returns a function that stops
 * the worker.
 */
const LIBRARIES = {
  async ours(endpoint) {
    const { Client } = await import(process.env.CLIENT_MODULE ?? "etcd-ts");
    const client = new Client({ endpoints: [endpoint] });
    return {
      add: (job) => client.enqueue(QUEUE, job),
      work(done) {
        const stop = new AbortController();
        const working = client.work(QUEUE, { concurrency: PLACES, signal: stop.signal }, done);
        return () => {
          stop.abort();
          return working;
        };
      },
      close: () => client.close(),
    };
  },
  async bullmq(endpoint) {
    const { Queue, Worker } = await import("bullmq");
    const { Redis } = await import("ioredis");
    const [host, port] = endpoint.split(":");
    const connect = () => new Redis({ host, port: Number(port), maxRetriesPerRequest: null });
    const connections = [connect(), connect()];
    const queue = new Queue(QUEUE, { connection: connections[0] });
    return {
      add: (job) => queue.add("job", job, { removeOnComplete: true }),
      work(done) {
        const worker = new Worker(QUEUE, async ({ data }) => done(data), {
          connection: connections[1],
          concurrency: PLACES,
        });
        return () => worker.close();
      },
      async close() {
        await queue.close();
        for (const connection of connections) connection.disconnect();
      },
    };
  },
};

/** Resolves when `count` jobs have begun. */
function counter(count) {
  let resolve;
  const all = new Promise((then) => {
    resolve = then;
  });
  return { all, done: () => --count === 0 && resolve() };
}

async function addAll(library, count) {
  let next = 0;
  const adder = async () => {
    while (next < count) await library.add({ number: next++, text: TEXT });
  };
  await Promise.all(Array.from({ length: ADDING }, adder));
}

async function measure(library, count) {
  const began = performance.now();
  await addAll(library, count);
  const added = performance.now();
  const { all, done } = counter(count);
  const stop = library.work(done);
  await all;
  await stop();
  const seconds = (from, to) => (to - from) / 1000;
  return { added: count / seconds(began, added), done: count / seconds(added, performance.now()) };
}

async function measureLatency(library) {
  const times = [];
  let begin;
  const stop = library.work(() => begin());
  for (let i = 0; i < SINGLE_JOBS; i++) {
    const started = new Promise((resolve) => {
      begin = resolve;
    });
    const addedAt = performance.now();
    await library.add({ number: i, text: TEXT });
    await started;
    times.push(performance.now() - addedAt);
    await new Promise((resolve) => setTimeout(resolve, IDLE_MS));
  }
  await stop();
  times.sort((a, b) => a - b);
  return { p50: percentile(times, 0.5), p99: percentile(times, 0.99) };
}

const [name, endpoint, jobs] = process.argv.slice(2);
const library = await LIBRARIES[name](endpoint);
await measure(library, Math.ceil(Number(jobs) / 2));
const rates = await measure(library, Number(jobs));
console.log(JSON.stringify({ ...rates, ...(await measureLatency(library)) }));
await library.close();
