// Job queue: adds jobs for the workers of examples/worker-pool.ts, and lists or retries the failed ones.
//
//   export ETCD=127.0.0.1:2379
//   node examples/job-queue.ts add report 'send the report'   adds a job, unless "report" is already queued
//   node examples/job-queue.ts failed                         lists the failed jobs with their errors
//   node examples/job-queue.ts retry                          queues all failed jobs again

import { Client } from "etcd-ts";

const [command, key, job] = process.argv.slice(2);
await using client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });

if (command === "add") {
  console.log((await client.enqueue("jobs/", job, { key })) ? "added" : `${key} is in the queue already`);
} else {
  for await (const failed of client.failedJobs<string>("jobs/")) {
    console.log(`${failed.failedAt.toISOString()} ${failed.id} ${failed.error}`);
    if (command === "retry") await failed.retry();
  }
}
