// Tests `client.shutdown`: what it stops, what it hands over, and what it must leave to the TTL.

import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { Client, EtcdError, type JobContext, op, StatusCode, type WorkOptions } from "#client";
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
  options: WorkOptions<unknown> = {},
) {
  await observer.enqueue(queue, "job");
  let job: JobContext | undefined;
  const working = client.work(queue, { ttl, ...options }, (_, context) => {
    job = context;
    return handle(context);
  });
  await until(() => job !== undefined);
  return { working, signal: job!.signal };
}

test("stops and releases locks, leaderships, registrations and their waiters, and then closes", async () => {
  const client = connect();
  let running = 0;
  const locked = client
    .lock("all/lock", { ttl }, async (lock) => {
      running++;
      await whenAborted(lock.signal);
      await lock.whileHeld([op.put("last/lock", "written")]);
    })
    .catch((error: unknown) => error);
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

  await client.shutdown({ graceMs: 100 });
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
  // The function has returned early, so its caller must not take the work for done.
  expect(await locked).toBeInstanceOf(EtcdError);
  expect(await locked).toMatchObject({ name: "AbortError", code: StatusCode.Canceled });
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

test("hands over a lock without a function if its holder unlocks at the signal", async () => {
  const client = connect();
  const lock = await client.lock("obedient", { ttl });
  const unlocked = whenAborted(lock.signal).then(() => setImmediate().then(() => lock.unlock()));
  await client.shutdown();
  await unlocked;
  expect(await countAt("obedient/")).toBe(0);
});

test("ends beside a lock that is never unlocked, and does not release it", async () => {
  const client = connect();
  const lock = await client.lock("handle", { ttl });
  await client.shutdown({ graceMs: Infinity });
  expect({ isAborted: lock.signal.aborted, keys: await countAt("handle/") }).toEqual({
    isAborted: true,
    keys: 1,
  });
});

test("starts nothing new while it waits for a function, and a second call joins the first", async () => {
  const client = connect();
  await client
    .lock("held", { ttl }, async (lock) => {
      const began = performance.now();
      void client.shutdown({ graceMs: 200 });
      void client.shutdown({ graceMs: 0 });
      await whenAborted(lock.signal);
      expect(performance.now() - began).toBeGreaterThan(100);
      await expect(client.lock("other")).rejects.toMatchObject({ code: StatusCode.Canceled });
      await expect(client.register("other", "here")).rejects.toMatchObject({ code: StatusCode.Canceled });
      await expect(client.lead("other", "me", () => {})).rejects.toMatchObject({ code: StatusCode.Canceled });
      await client.work("other/", () => expect.unreachable());
      expect(await lock.whileHeld([])).toBe(true);
    })
    .catch((error: unknown) => expect(error).toMatchObject({ name: "AbortError" }));
  await client.shutdown();
  expect(await countAt("held/")).toBe(0);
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
  await Promise.all([client.shutdown({ graceMs: 0 }), working]);
  expect({ whileAborted, after: await observer.countJobs("long/") }).toMatchObject({
    whileAborted: { waiting: 0, running: 1 },
    after: { waiting: 1, running: 0, failed: 0 },
  });
});

test("completes a job that returns late in the grace period", async () => {
  const client = connect();
  const gate = new AbortController();
  await startJob(client, "late/", () => whenAborted(gate.signal));
  const shutdown = client.shutdown({ graceMs: 2000 });
  setTimeout(() => gate.abort(), 1500);
  await shutdown;
  expect(await observer.countJobs("late/")).toMatchObject({ waiting: 0, running: 0, failed: 0 });
});

test.each([false, true])(
  "overrides the worker's grace period (own signal aborted: %s)",
  async (isAborted) => {
    const client = connect();
    const queue = `override-${isAborted}/`;
    const stop = new AbortController();
    let atEnd: unknown;
    const handle = async ({ signal }: JobContext): Promise<void> => {
      await whenAborted(signal);
      atEnd = { reason: signal.reason.message, ...(await observer.countJobs(queue)) };
    };
    await startJob(client, queue, handle, { graceMs: 1, signal: stop.signal });
    if (isAborted) stop.abort();
    await client.shutdown({ graceMs: 300 });
    expect(atEnd).toMatchObject({ reason: expect.stringContaining("shutting down"), running: 1 });
  },
);

test("lets jobs keep and take locks, while the leadership is handed over at once", async () => {
  const client = connect();
  const gate = new AbortController();
  let held = 0;
  const led = client.lead("drain/election", "me", ({ signal }) => ++held && whenAborted(signal), { ttl });
  const handle = (): Promise<void> =>
    client.lock("drain/outer", async ({ signal }) => {
      held++;
      await whenAborted(gate.signal);
      await client.lock("drain/inner", () => signal.throwIfAborted());
    });
  await startJob(client, "drain-jobs/", handle, { retries: 0, graceMs: Infinity });
  await until(() => held === 2);
  const shutdown = client.shutdown({ graceMs: 60_000 });
  await until(async () => (await countAt("drain/election/")) === 0);
  gate.abort();
  await Promise.all([led, shutdown]);
  expect(await observer.countJobs("drain-jobs/")).toMatchObject({ waiting: 0, running: 0, failed: 0 });
});

test.each<[string, (client: Client, begun: AbortSignal) => Promise<unknown>]>([
  ["lock", (client) => client.lock("cut", ({ signal }) => whenAborted(signal))],
  ["register", (client, begun) => whenAborted(begun).then(() => client.register("cut", "here"))],
  ["lead", (client, begun) => whenAborted(begun).then(() => client.lead("cut", "me", () => {}))],
])("a job whose `%s` it cuts short loses no attempt", async (name, use) => {
  const client = connect();
  const begun = new AbortController();
  await startJob(client, `cut-${name}/`, () => use(client, begun.signal), { retries: 0 });
  const shutdown = client.shutdown({ graceMs: 300 });
  begun.abort();
  await shutdown;
  expect(await observer.countJobs(`cut-${name}/`)).toMatchObject({ waiting: 1, running: 0, failed: 0 });
});

test.each(["campaigns", "leads"])("a job that %s when it begins does not count as done", async (state) => {
  const client = connect();
  const [queue, name] = [`job-${state}/`, `election-${state}`];
  const holder = state === "campaigns" ? await observer.lock(name) : undefined;
  await startJob(client, queue, () => client.lead(name, "me", ({ signal }) => whenAborted(signal)));
  await until(async () => (await countAt(`${name}/`)) === (holder === undefined ? 1 : 2));
  await client.shutdown({ graceMs: 300 });
  expect(await observer.countJobs(queue)).toMatchObject({ waiting: 1, running: 0, failed: 0 });
  await holder?.unlock();
});

test("a job's own error still counts during a shutdown", async () => {
  const client = connect();
  const gate = new AbortController();
  const fail = (): Promise<void> => whenAborted(gate.signal).then(() => Promise.reject(new Error("own")));
  await startJob(client, "own/", fail, { retries: 0, onFailure: () => {} });
  const shutdown = client.shutdown();
  gate.abort();
  await shutdown;
  expect(await observer.countJobs("own/")).toMatchObject({ waiting: 0, failed: 1 });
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
  await client.shutdown({ graceMs: 100 });
  expect(client.isClosed).toBe(true);
});
