// Work queues against real members when something goes wrong. test/reliability/recipes covers combinations of
// these faults.

import { describe, expect, test, vi } from "vitest";
import { Client, type JobContext, op, whenAborted } from "#client";
import { ErrNoSpace, rpcpb } from "#proto";
import { until } from "#testing";
import { type ProcessMember, selectedTargets } from "../../support/index.js";
import { LossyConnector } from "./lossy-connector.js";
import { startMember } from "./member.js";
import { queueTools } from "./queue-tools.js";

/** The default of --max-request-bytes. */
const REQUEST_BYTES_MAX = 1.5 * 2 ** 20;

describe.each(selectedTargets())("a work queue on %s", (target) => {
  let member: ProcessMember;
  let client: Client;

  startMember(target, (started) => {
    ({ member, client } = started);
  });
  const { workUntil, keysOf, failedOf } = queueTools(() => client);

  function lossyClient(): { readonly lossy: Client; readonly connector: LossyConnector } {
    const connector = new LossyConnector();
    return { lossy: new Client({ endpoints: [member.endpoint], connector }), connector };
  }

  test("a handler that returns on its signal at shutdown leaves its job in the queue", async () => {
    await client.enqueue("grace/", "job");
    const stop = new AbortController();
    await client.work("grace/", { graceMs: 1, signal: stop.signal }, async (_job, { signal }) => {
      stop.abort();
      await whenAborted(signal);
    });
    expect(await keysOf("grace/waiting/")).toHaveLength(1);
  });

  test.each([undefined, "invoice-7"])(
    "a lost response does not add a finished job again (key %s)",
    async (key) => {
      const { lossy, connector } = lossyClient();
      const queue = `lost-${key}/`;
      let starts = 0;
      connector.loseResponseTo(`${queue}waiting/`, () =>
        workUntil(
          queue,
          () => starts === 1,
          () => starts++,
        ),
      );
      expect(await lossy.enqueue(queue, "job", { key })).toBe(true);
      expect(starts).toBe(1);
      expect(await keysOf(queue)).toEqual([`${queue}fence`]);
      lossy.close();
    },
  );

  test.each([1, 124])(
    "finish takes %i operations, and leaves nothing under the queue's prefix",
    async (count) => {
      const queue = `emptied-${count}/`;
      const puts = Array.from({ length: count }, (_, i) => op.put(`done-${count}/${i}`, ""));
      const stop = new AbortController();
      await client.enqueue(queue, "job");
      const working = client.work(queue, { signal: stop.signal }, (_job, { finish }) => finish(puts));
      await until(async () => (await keysOf(queue)).length === 0);
      expect(await keysOf(`done-${count}/`)).toHaveLength(count);
      stop.abort();
      await working;
    },
  );

  test("finish takes 124 operations also in a job that runs alone after a crash", async () => {
    const puts = Array.from({ length: 124 }, (_, i) => op.put(`done-alone/${i}`, ""));
    await client.enqueue("alone/", "job", { key: "j" });
    // A start that is counted and has no claim is what a crashed worker leaves behind.
    await client.kv.put("alone/started/j", "");
    await workUntil(
      "alone/",
      async () => (await keysOf("alone/waiting/")).length === 0,
      (_job, { finish }) => finish(puts),
      { retries: 1 },
    );
    expect(await keysOf("done-alone/")).toHaveLength(124);
    expect(await keysOf("alone/")).toEqual([]);
  });

  test("enqueue fails when compaction hides what has become of its request", async () => {
    const { lossy, connector } = lossyClient();
    connector.loseResponseTo("compacted/waiting/", async () => {
      await client.kv.compact((await client.kv.put("other", "")).header.revision);
    });
    await expect(lossy.enqueue("compacted/", "job")).rejects.toMatchObject({ retryable: true });
    expect(await keysOf("compacted/waiting/")).toHaveLength(1);
    lossy.close();
  });

  test("finish returns true when only its response was lost", async () => {
    const { lossy, connector } = lossyClient();
    await client.enqueue("finish/", "job");
    const stop = new AbortController();
    const results: boolean[] = [];
    await lossy.work("finish/", { signal: stop.signal }, async (_job, { finish }) => {
      connector.loseResponseTo("paid/1");
      results.push(await finish([op.put("paid/1", "10")]), await finish([op.put("paid/1", "10")]));
      stop.abort();
    });
    expect(connector.hasLostResponse).toBe(true);
    expect(results).toEqual([true, false]);
    expect((await client.kv.get("paid/1")).kvs[0].version).toBe(1);
    lossy.close();
  });

  test("workers skip stray keys and leave them alone", async () => {
    const warning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    // A process emits each warning only once.
    const queue = `stray-${target}/`;
    const names = ["delayed/1", "failed/1", "waiting/1", "waiting/5/2020-01-01T00:00:00Z/0/by-hand"];
    const strays = [...names, ...Array.from({ length: 1500 }, (_, i) => `waiting/0-${i}`)];
    for (let i = 0; i < strays.length; i += 100)
      await client.kv.txn({ success: strays.slice(i, i + 100).map((name) => op.put(queue + name, "{}")) });
    await client.enqueue(`${queue}delayed`, "of another queue");
    await client.enqueue(queue, "now");
    await client.enqueue(queue, "later", { delayMs: 1 });
    const done: unknown[] = [];
    await workUntil(
      queue,
      () => done.length === 2,
      (job) => done.push(job),
    );
    expect(done).toEqual(["now", "later"]);
    expect(await failedOf(queue)).toEqual([]);
    expect(await keysOf(queue)).toHaveLength(strays.length + 1);
    expect(warning).toHaveBeenCalledWith(expect.stringContaining(`${queue}delayed/1`), {
      code: "ETCD_STRAY_KEY",
    });
    warning.mockRestore();
  });

  test("the largest job that fits in a request runs, and is kept whole when it is given up", async () => {
    // A plain put, as earlier releases used, accepts the largest values.
    const key = "largest/delayed/2020-01-01T00:00:00.000Z/5/0/big";
    let job = "x".repeat(REQUEST_BYTES_MAX);
    while (!(await client.kv.put(key, JSON.stringify(job)).catch(() => false))) job = job.slice(32);
    await client.enqueue("largest/", "good");
    const seen: unknown[] = [];
    const handler = (value: unknown): void => {
      seen.push(value === job ? "big" : value);
      if (value === job) throw new Error("no luck");
    };
    await workUntil("largest/", () => seen.length === 2, handler);
    expect(seen.toSorted()).toEqual(["big", "good"]);
    const [failed] = await failedOf("largest/");
    expect(failed.error).toMatch(/^not retried, because .* size limit: no luck$/);
    expect(failed.job === job).toBe(true);
    expect(await client.countJobs("largest/")).toEqual({ waiting: 0, delayed: 0, running: 0, failed: 1 });
    await failed.remove();
    expect(await keysOf("largest/")).toEqual([]);
  });

  test("a worker and a candidate wait out a NOSPACE alarm, and report it", async () => {
    await client.enqueue("full/", "job");
    const memberID = (await client.kv.get("any")).header.memberId;
    const alarm = (action: rpcpb.AlarmRequest_AlarmAction) =>
      client.call(rpcpb.Maintenance.method.alarm, { action, memberID, alarm: rpcpb.AlarmType.NOSPACE });
    await alarm(rpcpb.AlarmRequest_AlarmAction.ACTIVATE);
    const [ofWorker, ofCandidate]: Error[][] = [[], []];
    let done = 0;
    const working = workUntil(
      "full/",
      () => done === 1,
      () => done++,
      { onRetry: (error) => ofWorker.push(error) },
    );
    const leading = client.lead("full-leader", "a", () => {}, {
      onRetry: (error) => ofCandidate.push(error),
    });
    try {
      await Promise.race([until(() => ofWorker.length > 0 && ofCandidate.length > 0), working, leading]);
    } finally {
      await alarm(rpcpb.AlarmRequest_AlarmAction.DEACTIVATE);
    }
    await Promise.all([working, leading]);
    expect([ofWorker[0], ofCandidate[0]]).toMatchObject([{ row: ErrNoSpace }, { row: ErrNoSpace }]);
  });

  test("a job that crashes its process is given up alone, also beside the jobs of another queue", async () => {
    for (const job of ["bad", "a", "b"]) await client.enqueue("crash/", job, { key: job });
    await client.enqueue("beside/", "c");
    const done = new Set<unknown>();
    const options = { concurrency: 3, retries: 1, ttl: 600 };
    const crashWith = async (others: number): Promise<void> => {
      const dying = new Client({ endpoints: [member.endpoint] });
      let running = 0;
      const handler = async (job: unknown, { signal }: JobContext): Promise<void> => {
        if (job === "bad") return until(() => running === others).then(() => dying.close());
        if (others === 0) return void done.add(job);
        running++;
        await whenAborted(signal);
      };
      await Promise.all(["crash/", "beside/"].map((queue) => dying.work(queue, options, handler)));
      for (const lease of (await client.lease.leases()).leases)
        await client.lease.revoke(lease).catch(() => {});
    };
    await crashWith(3);
    await crashWith(0);
    const isOver = async (): Promise<boolean> => done.size === 3 && (await failedOf("crash/")).length > 0;
    await Promise.all(
      ["crash/", "beside/"].map((queue) => workUntil(queue, isOver, (job) => done.add(job), options)),
    );
    expect([...done].sort()).toEqual(["a", "b", "c"]);
    expect((await failedOf("crash/")).map(({ id }) => id)).toEqual(["bad"]);
    expect(await failedOf("beside/")).toEqual([]);
  });

  test.each([
    [0, 0, 1],
    [2, 2, 1],
    [1, 3, 0],
  ])(
    "with %i retries, a job does not start again after %i failures and %i crashes",
    async (retries, failures, crashes) => {
      const queue = `spent-${retries}/`;
      await client.kv.put(`${queue}waiting/5/2020-01-01T00:00:00.000Z/${failures}/j`, "0");
      if (crashes > 0) await client.kv.put(`${queue}started/j`, "");
      const handler = vi.fn();
      await workUntil(queue, async () => (await keysOf(`${queue}waiting/`)).length === 0, handler, {
        retries,
      });
      expect(handler).not.toHaveBeenCalled();
      expect(await failedOf(queue)).toMatchObject([{ id: "j" }]);
    },
  );

  test("a job that is given back at shutdown keeps the count of its crashes", async () => {
    await client.enqueue("counted/", "job", { key: "j" });
    await client.kv.put("counted/started/j", "");
    const attempts: number[] = [];
    for (let i = 0; i < 2; i++) {
      const stop = new AbortController();
      await client.work("counted/", { retries: 1, graceMs: 1, signal: stop.signal }, (_job, context) => {
        attempts.push(context.attempt);
        stop.abort();
        return whenAborted(context.signal);
      });
    }
    expect(attempts).toEqual([2, 2]);
  });

  test("a delayed job runs once the worker's clock has been set forward", async () => {
    await client.enqueue("clock/", "job", { delayMs: 3_600_000 });
    const watch = vi.spyOn(client.watch, "create");
    let hasRun = false;
    const working = workUntil(
      "clock/",
      () => hasRun,
      () => (hasRun = true),
    );
    await until(() => watch.mock.calls.some(([key]) => key === "clock/delayed/"));
    watch.mockRestore();
    const { now } = Date;
    const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + 3_600_000);
    await working.finally(() => clock.mockRestore());
    expect(await keysOf("clock/")).toEqual([]);
  });

  test("many due jobs do not hold up an urgent one", async () => {
    const due = 3000;
    const put = (i: number) => op.put(`due/delayed/2020-01-01T00:00:00.000Z/9/0/${i}`, "0");
    for (let i = 0; i < due; i += 100)
      await client.kv.txn({ success: Array.from({ length: 100 }, (_, j) => put(i + j)) });
    await client.enqueue("due/", "urgent", { priority: 0 });
    const stop = new AbortController();
    const started: unknown[] = [];
    await client.work("due/", { signal: stop.signal }, (job) => {
      started.push(job);
      stop.abort();
    });
    expect(started).toEqual(["urgent"]);
    expect((await keysOf("due/delayed/")).length).toBeGreaterThan(due / 2);
  });

  test("work, lead, lock and register shut down although the cluster does not respond", async () => {
    const { lossy, connector } = lossyClient();
    await client.enqueue("outage/", "job");
    const stop = new AbortController();
    const { signal } = stop;
    let begun = 0;
    const hold = (held: AbortSignal): Promise<void> => {
      begun++;
      return whenAborted(held, signal);
    };
    const registration = await lossy.register("outage-service", "1");
    const calls = [
      lossy.work("outage/", { graceMs: 1, signal }, (_job, context) => hold(context.signal)),
      lossy.lead("outage-leader", "a", (leadership) => hold(leadership.signal), { signal }),
      lossy.lock("outage-lock", { signal, ttl: 600 }, (lock) => hold(lock.signal)),
    ];
    await until(() => begun === 3);
    connector.isFrozen = true;
    stop.abort();
    await expect(Promise.all([...calls, registration.close()])).resolves.toHaveLength(4);
    lossy.close();
  });

  // Authentication stays enabled, so this test is the last one.
  test("a producer needs only the permission to write", async () => {
    await client.auth.addUser("root", "secret");
    await client.auth.addRole("root");
    await client.auth.grantRole("root", "root");
    await client.auth.addUser("producer", "secret");
    await client.auth.addRole("producer");
    await client.auth.grantPermission("producer", "write", "inbox/", { prefix: true });
    await client.auth.grantRole("producer", "producer");
    await client.auth.enable();
    const producer = new Client({ endpoints: [member.endpoint], username: "producer", password: "secret" });
    expect(await producer.enqueue("inbox/", "job")).toBe(true);
    await expect(producer.work("inbox/", () => {})).rejects.toThrow("permission denied");
    producer.close();
  });
});
