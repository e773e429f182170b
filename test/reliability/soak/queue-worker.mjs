// A worker of test/reliability/soak/queue.mjs: `node queue-worker.mjs ENDPOINTS`. Each job takes some
// milliseconds, and every fiftieth start fails.

import { setTimeout as sleep } from "node:timers/promises";
import { Client, op } from "../../../dist/client/index.js";

const client = new Client({ endpoints: process.argv[2].split(",") });
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());

const options = { concurrency: 20, ttl: 3, retries: 1000, retryAfterMs: () => 100, signal: stop.signal };
await client.work("jobs/", options, async (_job, { id, revision, finish }) => {
  await sleep(Math.random() * 20);
  if (Math.random() < 0.02) throw new Error("no luck");
  await finish([op.put(`done/${id}/${revision}`, "")]);
});
client.close();
