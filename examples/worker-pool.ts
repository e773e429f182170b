// Worker pool: any number of workers share one queue, and each runs four jobs at a time. If a worker is
// killed, frozen or partitioned, its jobs run on another one. `finish` writes the result and completes the
// job in one transaction, so each job has exactly one result.
//
//   ETCD=127.0.0.1:2379 node examples/worker-pool.ts
//   ETCD=127.0.0.1:2379 node examples/job-queue.ts add report 'send the report'

import { Client, op } from "etcd-ts";

const client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());

const options = { concurrency: 4, ttl: 5, signal: stop.signal };
await client.work<string>("jobs/", options, async (job, { id, revision, finish }) => {
  const result = job.toUpperCase();
  if (await finish([op.put(`done/${id}`, result)])) console.log(`${revision} ${id} ${result}`);
});
client.close();
