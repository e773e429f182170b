// Work queues against real members, ours and etcd's.

import { describe, expect, test, vi } from "vitest";
import { Client, type JobContext, op, PermanentJobError, whenAborted } from "#client";
import { until } from "#testing";
import { type ProcessMember, selectedTargets } from "../../support/index.js";
import { startMember } from "./member.js";
import { queueTools } from "./queue-tools.js";

describe.each(selectedTargets())("a work queue on %s", (target) => {
  let member: ProcessMember;
  let client: Client;

  startMember(target, (started) => {
    ({ member, client } = started);
  });
  const { workUntil, keysOf, failedOf } = queueTools(() => client);

  test("runs jobs by priority and age, and leaves nothing behind", async () => {
    await client.enqueue("order/", "late", { priority: 9 });
    for (let i = 0; i < 20; i++) await client.enqueue("order/", i);
    await client.enqueue("order", "first", { priority: 0 });
    const done: unknown[] = [];
    await workUntil(
      "order/",
      () => done.length === 22,
      (job) => done.push(job),
    );
    expect(done).toEqual(["first", ...Array.from({ length: 20 }, (_, i) => i), "late"]);
    expect(await keysOf("order/")).toEqual([]);
  });

  test("many workers share the jobs, and each job has one worker", async () => {
    const jobs = Array.from({ length: 200 }, (_, i) => i);
    const done: unknown[] = [];
    const all = Promise.all(
      Array.from({ length: 4 }, () =>
        workUntil(
          "shared/",
          () => done.length >= 200,
          (job) => done.push(job),
          { concurrency: 5 },
        ),
      ),
    );
    await Promise.all(jobs.map((job) => client.enqueue("shared/", job)));
    await all;
    expect(done.toSorted((a, b) => Number(a) - Number(b))).toEqual(jobs);
    expect(await keysOf("shared/")).toEqual([]);
  });

  test("accepts one job per key at a time", async () => {
    const add = () => client.enqueue("keyed/", "bill", { key: "invoice/7" });
    expect([await add(), await add()]).toEqual([true, false]);
    const done: string[] = [];
    await workUntil(
      "keyed/",
      () => done.length > 0,
      async (_job, { id }) => {
        expect(await add()).toBe(false);
        done.push(id);
      },
    );
    expect(done).toEqual(["invoice/7"]);
    expect(await add()).toBe(true);
  });

  test("a delayed job waits for its time, and a worker that has nothing to do notices it", async () => {
    const added = Date.now();
    await client.enqueue("delayed/", "later", { delayMs: 300 });
    let ranAt = 0;
    await workUntil(
      "delayed/",
      () => ranAt > 0,
      () => {
        ranAt = Date.now();
      },
    );
    expect(ranAt - added).toBeGreaterThanOrEqual(300);
  });

  test("a job that fails runs again, and is given up after its retries", async () => {
    await client.enqueue("failing/", { n: 1 }, { key: "a/b", priority: 2 });
    const attempts: number[] = [];
    const failures: string[] = [];
    const fail = (_job: unknown, { attempt }: JobContext): void => {
      attempts.push(attempt);
      throw new Error(`no luck ${attempt}`);
    };
    const options = {
      retries: 2,
      retryAfterMs: () => 1,
      onFailure: (error: unknown, { id, attempt }: { id: string; attempt: number }) =>
        failures.push(`${id} ${attempt} ${(error as Error).message}`),
    };
    await workUntil("failing/", () => attempts.length === 3, fail, options);
    expect(attempts).toEqual([1, 2, 3]);
    expect(failures).toEqual(["a/b 1 no luck 1", "a/b 2 no luck 2", "a/b 3 no luck 3"]);

    const [failed, ...others] = await failedOf("failing/");
    expect(others).toEqual([]);
    expect(failed).toMatchObject({ id: "a/b", error: "no luck 3", job: { n: 1 } });
    expect(await failed.retry()).toBe(true);
    expect(await failed.retry()).toBe(false);
    expect(await keysOf("failing/waiting/")).toEqual([expect.stringContaining("waiting/2/")]);
    expect(await failedOf("failing/")).toEqual([]);
    await workUntil("failing/", () => attempts.length === 4, fail, { retries: 0 });
    expect(attempts).toEqual([1, 2, 3, 1]);
    await (await failedOf("failing/"))[0].remove();
    expect(await keysOf("failing/")).toEqual([]);
  });

  test("a job whose worker dies runs elsewhere, and the late result is rejected", async () => {
    await client.enqueue("dying/", "job", { key: "j" });
    const dying = new Client({ endpoints: [member.endpoint] });
    const revisions: number[] = [];
    let lost: JobContext | undefined;
    const first = dying.work("dying/", { ttl: 1 }, async (_job, context) => {
      lost = context;
      revisions.push(context.revision);
      await new Promise((resolve) => context.signal.addEventListener("abort", resolve));
    });
    await until(() => lost !== undefined);
    // Nothing renews the lease any more, as if the program had been killed.
    dying.close();
    await first;
    await workUntil(
      "dying/",
      () => revisions.length === 2,
      async (_job, { revision, attempt, finish }) => {
        expect(attempt).toBe(2);
        expect(await finish([op.put("results/j", "second")])).toBe(true);
        revisions.push(revision);
      },
    );
    expect(revisions[1]).toBeGreaterThan(revisions[0]);
    expect(await keysOf("dying/")).toEqual([]);
  });

  test("a job that crashes its worker every time is given up", async () => {
    await client.enqueue("deadly/", "job");
    for (let i = 0; i < 2; i++) {
      const dying = new Client({ endpoints: [member.endpoint] });
      const working = dying.work("deadly/", { ttl: 1, retries: 1 }, () => dying.close());
      await working;
    }
    const ran: unknown[] = [];
    const stop = new AbortController();
    const working = client.work("deadly/", { retries: 1, signal: stop.signal }, (job) => ran.push(job));
    await until(async () => (await failedOf("deadly/")).length > 0);
    stop.abort();
    await working;
    expect(ran).toEqual([]);
    expect((await failedOf("deadly/"))[0].error).toContain("2 times");
  });

  test("a stopping worker lets its jobs finish, and returns those that take too long", async () => {
    await client.enqueue("stopping/", "quick");
    await client.enqueue("stopping/", "slow");
    const stop = new AbortController();
    const done: unknown[] = [];
    const options = { concurrency: 2, signal: stop.signal, graceMs: 100 };
    await client.work("stopping/", options, async (job, { signal }) => {
      if (job === "slow") {
        await until(() => done.length > 0);
        return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
      }
      await until(async () => (await keysOf("stopping/running/")).length === 2);
      stop.abort();
      done.push(job);
    });
    expect(done).toEqual(["quick"]);
    await workUntil(
      "stopping/",
      () => done.length === 2,
      (job, { attempt }) => done.push(`${job} ${attempt}`),
    );
    expect(done).toEqual(["quick", "slow 1"]);
  });

  test("a job that exceeds its timeout fails, and does not block its slot", async () => {
    await client.enqueue("timeout/", "hangs");
    await client.enqueue("timeout/", "quick");
    const signals: AbortSignal[] = [];
    const handler = (job: unknown, { signal }: JobContext): unknown => {
      signals.push(signal);
      return job === "hangs" ? new Promise(() => {}) : undefined;
    };
    const jobTimeoutMs = (job: unknown): number => (job === "hangs" ? 1 : Number.POSITIVE_INFINITY);
    await workUntil("timeout/", () => signals.length === 2, handler, { jobTimeoutMs, retries: 0 });
    expect(signals.map(({ reason }) => reason?.name)).toEqual(["TimeoutError", undefined]);
    expect(await failedOf("timeout/")).toMatchObject([
      { job: "hangs", error: "the job did not end within 1 ms" },
    ]);
  });

  test("a PermanentJobError is not retried", async () => {
    await client.enqueue("permanent/", "job");
    let starts = 0;
    await workUntil(
      "permanent/",
      () => starts > 0,
      () => {
        starts++;
        throw new PermanentJobError("no such customer");
      },
    );
    expect(await failedOf("permanent/")).toMatchObject([{ error: "no such customer" }]);
  });

  test("no thrown value and no callback stops a worker", async () => {
    const warning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const thrown = [undefined, Object.create(null), proxy, Symbol(target)];
    const backoffs = [
      () => Number.NaN,
      () => Number.POSITIVE_INFINITY,
      () => Promise.reject(new Error("bug")),
    ];
    for (const i of thrown.keys()) await client.enqueue("odd/", i);
    const started = new Set<unknown>();
    const handler = (job: unknown): never => {
      started.add(job);
      throw thrown[job as number];
    };
    const onFailure = (error: unknown): never => {
      throw error;
    };
    const retryAfterMs = () => backoffs[started.size % backoffs.length]() as number;
    await workUntil("odd/", () => started.size === thrown.length, handler, { onFailure, retryAfterMs });
    const { waiting, delayed } = await client.countJobs("odd/");
    expect(waiting + delayed).toBe(thrown.length);
    expect(warning).toHaveBeenCalledWith(`onFailure threw: Symbol(${target})`, {
      code: "ETCD_CALLBACK_FAILED",
    });
    warning.mockRestore();
  });

  test("counts jobs by state, and cancels them in each", async () => {
    const queue = "cancel/";
    await client.enqueue(queue, "retried", { key: "retried" });
    await client.enqueue(queue, "running", { key: "running" });
    await client.enqueue(queue, "waiting", { key: "waiting" });
    await client.enqueue(queue, "due", { key: "due", delayMs: 1, priority: 9 });
    await client.enqueue(queue, "delayed", { key: "delayed", delayMs: 3_600_000 });
    let running: JobContext | undefined;
    const stop = new AbortController();
    const working = client.work(
      queue,
      { signal: stop.signal, retryAfterMs: () => 3_600_000 },
      (job, context) => {
        if (job === "retried") throw new Error("no luck");
        running = context;
        return whenAborted(context.signal);
      },
    );
    await expect
      .poll(() => client.countJobs(queue))
      .toEqual({ waiting: 2, delayed: 2, running: 1, failed: 0 });
    await until(() => running !== undefined);
    for (const key of ["waiting", "due", "delayed", "retried", "running"])
      expect([await client.cancelJob(queue, key), await client.cancelJob(queue, key)]).toEqual([true, false]);
    await whenAborted(running!.signal);
    expect(await running!.finish([op.put(`${queue}result`, "")])).toBe(false);
    stop.abort();
    await working;
    expect(await keysOf(queue)).toEqual([]);
  });

  test("processes the keys that release 8d5462df wrote", async () => {
    const time = "2026-01-01T00:00:00.000Z";
    const stored = {
      [`waiting/5/${time}/0/00000000-0123456789abcdef`]: '"plain"',
      [`waiting/5/${time}/0/a/b`]: '"keyed"',
      "ids/a/b": "00000001-0123456789abcdef",
      [`waiting/5/${time}/1/crashed`]: '"crashed"',
      "started/crashed": "",
      "ids/crashed": "",
      [`delayed/${time}/7/2/retried`]: '"retried"',
      "ids/retried": "00000002-0123456789abcdef",
      "delayed/9000-01-01T00:00:00.000Z/5/0/far": '"far"',
      "ids/far": "00000003-0123456789abcdef",
      [`failed/${time}/8/old/error`]: "no luck",
      [`failed/${time}/8/old/job`]: '"failed"',
    };
    await client.kv.txn({
      success: Object.entries(stored).map(([key, value]) => op.put(`old/${key}`, value)),
    });
    expect(await client.countJobs("old/")).toEqual({ waiting: 4, delayed: 1, running: 0, failed: 1 });
    expect(await client.enqueue("old/", "again", { key: "a/b" })).toBe(false);
    expect(await client.cancelJob("old/", "far")).toBe(true);
    const [failed] = await failedOf("old/");
    expect(failed).toMatchObject({ id: "old", error: "no luck", job: "failed" });
    expect(await failed.retry()).toBe(true);
    const done: string[] = [];
    await workUntil(
      "old/",
      () => done.length === 5,
      (job, { attempt }) => done.push(`${job} ${attempt}`),
    );
    expect(done).toEqual(["plain 1", "keyed 1", "crashed 3", "retried 3", "failed 1"]);
    expect(await keysOf("old/")).toEqual([]);
  });

  test("rejects invalid options", async () => {
    await expect(client.enqueue("q/", 1, { priority: 10 })).rejects.toThrow("priority must be");
    await expect(client.enqueue("q/", 1, { delayMs: Number.NaN })).rejects.toThrow("delayMs must be");
    await expect(client.enqueue("q/", 1, { delayMs: "5" as never })).rejects.toThrow("delayMs must be");
    await expect(client.work("q/", { jobTimeoutMs: 0 }, () => {})).rejects.toThrow("jobTimeoutMs must be");
    await expect(client.enqueue("", 1)).rejects.toThrow("the name of the queue must be");
    await expect(client.work("q/", { concurrency: 0 }, () => {})).rejects.toThrow("concurrency must be");
    await expect(client.work("q/", {}, undefined as never)).rejects.toThrow("must be a function");
  });
});
