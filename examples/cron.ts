// A cron job that runs on one replica at each tick. Every replica follows the schedule, and tries to record
// the tick in etcd. Only the one that succeeds runs the job, so a tick runs at most once even if the clocks
// differ. A tick is skipped if its replica crashes, or if etcd is unreachable until the next one. For a job
// that needs retries, call `client.enqueue` in `run`.
//
//   ETCD=127.0.0.1:2379 node examples/cron.ts "0 */5 * * * *"

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, EtcdError } from "etcd-ts";

/** Second, minute, hour, day, month and weekday, in UTC. Each is a star, a star with a step, or a list. */
const fields = (process.argv[2] || "0 * * * * *").trim().split(/\s+/);
if (fields.length !== 6 || !fields.every((field) => /^(\*(\/[1-9]\d*)?|\d+(,\d+)*)$/.test(field)))
  throw new Error('the schedule must have six fields, such as "0 */5 8,20 * * *"');

const client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });
const lastTicks = client.namespace("cron/");
const replica = randomUUID();
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());

/** A library such as cron-parser knows the whole syntax, and time zones. */
function isDue(at: Date): boolean {
  const time = [at.getUTCSeconds(), at.getUTCMinutes(), at.getUTCHours()];
  return [...time, at.getUTCDate(), at.getUTCMonth() + 1, at.getUTCDay()].every((value, i) => {
    const [values = "", step = "1"] = fields[i]!.split("/");
    const first = i === 3 || i === 4 ? 1 : 0;
    return values === "*"
      ? (value - first) % Number(step) === 0
      : values.split(",").map(Number).includes(value);
  });
}

/** Returns whether this replica has recorded the tick. Its name in the value makes a retry safe. */
async function claim(job: string, tick: string): Promise<boolean> {
  const mine = `${tick} ${replica}`;
  return (await lastTicks.update(job, (last = "") => (last < tick ? mine : last))) === mine;
}

async function run(tick: string): Promise<void> {
  console.log(`${tick} report`);
}

/** The tick that is due, until it is known which replica runs it. */
let open: string | undefined;
for (let second = Math.ceil(Date.now() / 1000); !stop.signal.aborted;) {
  await sleep(Math.max(0, second * 1000 - Date.now()));
  // Seconds may have passed during a job or a failed call. Of their ticks, only the last one counts.
  for (; second * 1000 <= Date.now(); second++)
    if (isDue(new Date(second * 1000))) open = new Date(second * 1000).toISOString();
  if (open === undefined || stop.signal.aborted) continue;
  const isMine = await claim("report", open).catch((error: unknown) => {
    if (!(error instanceof EtcdError && error.retryable)) throw error;
    console.error(`${open} is not claimed yet: ${error.message}`);
  });
  if (isMine === true) await run(open);
  if (isMine !== undefined) open = undefined;
}
await client.shutdown();
