// Makes the delayed jobs of a work queue ready to run when they are due, by moving their keys from `delayed/`
// to `waiting/`. Every worker does this in the background, so a large number of due jobs does not hold up the
// jobs that are ready. A job keeps its priority and time when it moves.

import { successorOf } from "#base";
import type { KeyValue } from "#proto";
import type { BaseClient } from "../../base-client.js";
import { isTooLarge } from "../../errors.js";
import { op } from "../../kv.js";
import type { TxnResponse } from "../../kv-messages.js";
import { compare } from "../../txn.js";
import { eventsOf } from "../events.js";
import { pause } from "../persist.js";
import { jobRange, type QueueKeys, type StoredJob } from "./keys.js";
import { scan } from "./scan.js";

/** Jobs that one request moves, and the size at which a batch is split without trying. */
const BATCH_JOBS = 64;
const BATCH_BYTES = 512 * 1024;
/**
 * How far ahead to look for the next job. The near future is read first, because a long range is slow to
 * count.
 */
const HORIZONS_MS = [1000, 60_000];
/** Backoff after another worker has moved the same jobs, so that one of the two gets ahead. */
const CONFLICT_MS = 100;
/** Timers do not follow the time of day, so a waiting worker checks this often whether its clock was set. */
const CLOCK_CHECK_MS = 1000;

export interface DelayedJobsObserver {
  /** The first due jobs have been moved, or there are none. */
  onProgress(): void;
  /** A due job is too large to be written again, so it has to run from its `delayed/` key. */
  onUnmovable(job: StoredJob): void;
  onStray(key: Uint8Array): void;
}

export class DelayedJobs {
  /** The unmovable jobs that the current and the previous pass have seen. They are not tried again. */
  private unmovable = new Set<string>();
  private wasUnmovable = new Set<string>();

  constructor(
    private readonly client: BaseClient,
    private readonly keys: QueueKeys,
    private readonly observer: DelayedJobsObserver,
    private readonly signal: AbortSignal,
  ) {}

  /** Moves the jobs that are due, then waits until the next one is. */
  async pass(): Promise<void> {
    const { client, keys, signal } = this;
    const now = Date.now();
    [this.wasUnmovable, this.unmovable] = [this.unmovable, new Set()];
    let revision: number | undefined;
    const range = { start: jobRange(keys.delayed).start, end: keys.dueBefore(now) };
    for await (const page of scan(client, range, { signal })) {
      revision ??= page.header.revision;
      const jobs = this.jobsIn(page.kvs).filter(({ key }) => !this.isUnmovable(key));
      for (let i = 0; i < jobs.length; i += BATCH_JOBS) await this.readAndMove(jobs.slice(i, i + BATCH_JOBS));
    }
    this.observer.onProgress();
    await this.waitUntil(await this.nextTime(now), revision!);
  }

  private isUnmovable(key: string): boolean {
    if (this.wasUnmovable.has(key)) this.unmovable.add(key);
    return this.unmovable.has(key);
  }

  private jobsIn(kvs: readonly KeyValue[]): StoredJob[] {
    return kvs.flatMap((kv) => {
      const job = this.keys.jobOf(kv);
      if (job === undefined) this.observer.onStray(kv.key);
      return job ?? [];
    });
  }

  private async readAndMove(jobs: readonly StoredJob[]): Promise<void> {
    const { client, signal } = this;
    await this.inHalves(jobs, async (some) => {
      const rangeEnd = successorOf(Buffer.from(some[some.length - 1].key));
      const { kvs } = await client.kv.get(some[0].key, { rangeEnd, signal });
      const values = new Map(kvs.map((kv) => [this.keys.jobOf(kv)?.key, kv.value]));
      await this.move(
        some.filter(({ key }) => values.has(key)),
        values,
      );
    });
  }

  private async move(jobs: readonly StoredJob[], values: ReadonlyMap<unknown, Uint8Array>): Promise<void> {
    const { client, keys, signal } = this;
    const bytes = jobs.reduce((sum, { key }) => sum + values.get(key)!.length, 0);
    if (bytes > BATCH_BYTES && jobs.length > 1) {
      for (const half of halves(jobs)) await this.move(half, values);
      return;
    }
    await this.inHalves(jobs, async (some) => {
      const success = some.map(({ key, position, createRevision }) =>
        op.txn({
          compare: [
            compare.createRevision(key, "=", createRevision),
            // A worker with a lower size limit may be running the job from its `delayed/` key.
            compare.createRevision(keys.runningKey(position.id), "=", 0),
          ],
          success: [op.delete(key), op.put(keys.waitingKey(position), values.get(key)!)],
        }),
      );
      const { responses } = await client.kv.txn({ success }, { repeatable: true, signal });
      this.observer.onProgress();
      if (!responses.some((response) => (response as TxnResponse).succeeded))
        await pause(CONFLICT_MS, signal);
    });
  }

  /** Calls `work` with all jobs, or with fewer and fewer of them while it runs into a size limit. */
  private async inHalves(
    jobs: readonly StoredJob[],
    work: (jobs: readonly StoredJob[]) => Promise<void>,
  ): Promise<void> {
    if (jobs.length === 0) return;
    try {
      await work(jobs);
    } catch (error) {
      if (!isTooLarge(error)) throw error;
      if (jobs.length > 1) for (const half of halves(jobs)) await this.inHalves(half, work);
      else {
        this.unmovable.add(jobs[0].key);
        this.observer.onUnmovable(jobs[0]);
      }
    }
  }

  /** When the first job after `now` is due, or the farthest horizon. */
  private async nextTime(now: number): Promise<number> {
    const { client, keys, signal } = this;
    let time = now;
    for (const horizonMs of HORIZONS_MS) {
      const range = { start: keys.dueBefore(time), end: keys.dueBefore(now + horizonMs) };
      for await (const { kvs } of scan(client, range, { signal })) {
        const next = kvs.find((kv) => keys.jobOf(kv) !== undefined);
        if (next !== undefined) return keys.jobOf(next)!.position.time;
      }
      time = now + horizonMs;
    }
    return time;
  }

  /** Waits until `time`, or until a job is due that was added after `revision`. */
  private async waitUntil(time: number, revision: number): Promise<void> {
    const { client, keys, signal } = this;
    if (time <= Date.now()) return;
    const watcher = client.watch.create(keys.delayed, {
      prefix: true,
      startRevision: revision + 1,
      filters: ["delete"],
      requireLeader: true,
      signal,
    });
    let earliest = time;
    let timer: NodeJS.Timeout | undefined;
    const closeWhenDue = (): void => {
      clearTimeout(timer);
      const ms = Math.min(Math.max(0, earliest - Date.now()), CLOCK_CHECK_MS);
      timer = setTimeout(() => (earliest <= Date.now() ? watcher.close() : closeWhenDue()), ms);
    };
    closeWhenDue();
    try {
      for await (const { kv } of eventsOf(watcher)) {
        const due = keys.jobOf(kv)?.position.time;
        if (due === undefined || due >= earliest) continue;
        earliest = due;
        closeWhenDue();
      }
    } finally {
      clearTimeout(timer);
    }
  }
}

function halves<T>(items: readonly T[]): (readonly T[])[] {
  const middle = Math.ceil(items.length / 2);
  return [items.slice(0, middle), items.slice(middle)];
}
