// Tests `client.shutdown`: what it stops, what it hands over, and what it must leave to the TTL.

import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { Client, type JobContext, op, StatusCode } from "#client";
import { until } from "#testing";
import { whenAborted } from "../../../src/client/within.js";
import type { ProcessMember } from "../../support/index.js";
import { startMember } from "./member.js";

/** Longer than any test, so only a release can remove a key. */
const ttl = 600;
const FOREVER = new Promise<never>(() => {});

let member: ProcessMember;
let observer: Client;

startMember("process", (started) => {
  ({ member, client: observer } = started);
});

function connect(): Client {
  const client = new Client({ endpoints: [member.endpoint] });
  onTestFinished(() => client.close());
  return client;
}

async function countAt(prefix: string): Promise<number> {
  return (await observer.kv.get(prefix, { prefix: true, countOnly: true })).count;
}

/** Starts a worker with one job. Resolves when the handler has been called. */
async function startJob(
  client: Client,
  queue: string,
  handle: (job: JobContext) => unknown,
  graceMs?: number,
) {
  await observer.enqueue(queue, "job");
  let job: JobContext | undefined;
  const working = client.work(queue, { ttl, graceMs }, (_, context) => {
    job = context;
    return handle(context);
  });
  await until(() => job !== undefined);
  return { working, signal: job!.signal };
}

test("stops and releases locks, leaderships, registrations and their waiters, and then closes", async () => {
  const client = connect();
  let running = 0;
  const locked = client.lock("all/lock", { ttl }, async (lock) => {
    running++;
    await whenAborted(lock.signal);
    return lock.whileHeld([op.put("last/lock", "written")]);
  });
  const led = client.lead(
    "all/election",
    "me",
    async (leadership) => {
      running++;
      await whenAborted(leadership.signal);
      await leadership.whileLeader([op.put("last/leader", "written")]);
    },
    { ttl },
  );
  await until(() => running === 2);
  const waiter = client.lock("all/lock", { ttl }, () => running++).catch((error: unknown) => error);
  const candidate = client.lead("all/election", "next", () => running++, { ttl });
  await client.register("all/service", "here", { ttl });
  await until(async () => (await countAt("all/")) === 5);

  await client.shutdown();
  expect({
    keys: await countAt("all/"),
    writes: await countAt("last/"),
    running,
    isClosed: client.isClosed,
  }).toEqual({
    keys: 0,
    writes: 2,
    running: 2,
    isClosed: true,
  });
  expect(await locked).toBe(true);
  expect(await waiter).toMatchObject({ name: "AbortError", code: StatusCode.Canceled });
  await Promise.all([led, candidate]);
});

test("`await using` shuts down, while `close` leaves the keys to their TTL", async () => {
  {
    await using client = connect();
    await client.register("ends/disposed", "here", { ttl });
  }
  const closed = connect();
  await closed.register("ends/closed", "here", { ttl });
  closed.close();
  await closed.shutdown();
  expect([...(await observer.namespace("ends/").list()).keys()]).toEqual(["closed"]);
});

test("waits for the `unlock` of a lock without a function, and starts nothing new meanwhile", async () => {
  const client = connect();
  const lock = await client.lock("handle", { ttl });
  const shutdowns = [client.shutdown({ graceMs: 60_000 }), client.shutdown({ graceMs: 0 })];
  expect(lock.signal.aborted).toBe(true);
  await expect(client.lock("other")).rejects.toMatchObject({ code: StatusCode.Canceled });
  await expect(client.register("other", "here")).rejects.toMatchObject({ code: StatusCode.Canceled });
  await client.lead("other", "me", () => expect.unreachable());
  await client.work("other/", () => expect.unreachable());
  expect(await lock.whileHeld([])).toBe(true);
  await lock.unlock();
  await Promise.all(shutdowns);
  expect(await countAt("handle/")).toBe(0);
});

test("never releases what a function still uses, but releases the rest, and warns", async () => {
  const client = connect();
  let running = 0;
  const hang = (): Promise<never> => {
    running++;
    return FOREVER;
  };
  void client.lock("stuck/lock", { ttl }, hang);
  void client.lead("stuck/election", "me", hang, { ttl });
  const { working } = await startJob(client, "stuck-jobs/", hang);
  await client.register("unstuck", "here", { ttl });
  await until(() => running === 3);

  const warned = once(process, "warning");
  await client.shutdown({ graceMs: 100 });
  await working;
  expect((await warned)[0]).toMatchObject({ code: "ETCD_SHUTDOWN_TIMEOUT" });
  const { running: jobs } = await observer.countJobs("stuck-jobs/");
  expect({ stuck: await countAt("stuck/"), jobs, unstuck: await countAt("unstuck") }).toEqual({
    stuck: 2,
    jobs: 1,
    unstuck: 0,
  });
});

test("lets a job finish undisturbed, and starts no further one", async () => {
  const client = connect();
  const gate = new AbortController();
  const { working, signal } = await startJob(client, "short/", () => whenAborted(gate.signal));
  await observer.enqueue("short/", "second");
  const shutdown = client.shutdown({ graceMs: 60_000 });
  await client.kv.get("a");
  expect(signal.aborted).toBe(false);
  gate.abort();
  await Promise.all([shutdown, working]);
  expect(await observer.countJobs("short/")).toMatchObject({ waiting: 1, running: 0 });
});

test("aborts a long job, and gives it back only when its handler has returned", async () => {
  const client = connect();
  let whileAborted: unknown;
  const { working } = await startJob(client, "long/", async ({ signal }) => {
    await whenAborted(signal);
    await client.kv.put("a", "b");
    whileAborted = await client.countJobs("long/");
  });
  await Promise.all([client.shutdown({ graceMs: 4000 }), working]);
  expect({ whileAborted, after: await observer.countJobs("long/") }).toMatchObject({
    whileAborted: { waiting: 0, running: 1 },
    after: { waiting: 1, running: 0, failed: 0 },
  });
});

test("does not give back the job of a worker whose jobs must never start twice", async () => {
  const client = connect();
  const { working } = await startJob(client, "once/", ({ signal }) => whenAborted(signal), Infinity);
  await Promise.all([client.shutdown({ graceMs: 200 }), working]);
  expect(await observer.countJobs("once/")).toMatchObject({ waiting: 0, running: 1 });
});

test("rejects an invalid grace period, and stays open", async () => {
  const client = connect();
  for (const options of [{ graceMs: -1 }, { graceMs: Number.NaN }, { graceMs: "5" }, { gracems: 5 }])
    await expect(client.shutdown(options as never)).rejects.toThrow(TypeError);
  expect(client.isClosed).toBe(false);
});

test("ends although the member is frozen", async () => {
  const client = connect();
  await client.register("frozen", "here", { ttl });
  process.kill(member.pid, "SIGSTOP");
  onTestFinished(() => void process.kill(member.pid, "SIGCONT"));
  await client.shutdown({ graceMs: Infinity });
  expect(client.isClosed).toBe(true);
});
