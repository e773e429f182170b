// The model of a work queue. It follows each job through the revisions of the store and checks that the job
// is added once, starts at most `retries + 1` times, and is removed or given up only for a reason.

import type { Run } from "../run.js";
import type { KeyChange } from "../server.js";

export const QUEUE = "jobs/";
export const RESULTS = "results/";

/** What the test knows about one call of `enqueue`. */
export class JobRecord {
  /** The outcome of `enqueue`. Undefined while it runs, and if it threw or its process died. */
  wasAdded: boolean | undefined;
  state: "absent" | "queued" | "removed" | "failed" = "absent";
  value = "";
  /** A handler has returned while its signal was not aborted. */
  isDone = false;
  /** Handlers that threw or timed out. */
  failures = 0;
  /** The job may be given up at its first failure. */
  mayFailAtOnce = false;
  /** Revisions of the claims, oldest first. */
  readonly claims: number[] = [];
  /** Claims for which a handler was called. */
  readonly starts = new Set<number>();
  /** Starts that a stopping worker interrupted after its grace period. They do not count as attempts. */
  givenBack = 0;
  /** Claims whose handler was running when another job crashed the process. */
  readonly bystanders = new Set<number>();
  /** Claims that followed a crash beside another job, and whose handler was called for the last attempt. */
  readonly isolated = new Set<number>();
  /** The claim whose `finish` wrote the result, and those whose `finish` returned false. */
  finishedBy: number | undefined;
  readonly rejected = new Set<number>();

  constructor(
    readonly number: number,
    readonly key: string | undefined,
    readonly notBefore: number,
    readonly isPoison: boolean,
  ) {}
}

export class Ledger {
  readonly jobs: JobRecord[] = [];
  /** Keys for which `cancelJob` has been called, with the number of calls that may still take effect. */
  readonly cancellations = new Map<string, number>();
  /** Keys below the queue that no job has written. */
  readonly strays = new Set<string>();
  private readonly byId = new Map<string, JobRecord>();

  constructor(
    private readonly run: Run,
    private readonly retries: number,
  ) {
    run.server.onCommit = (changes, revision) => this.onCommit(changes, revision);
  }

  private onCommit(all: readonly KeyChange[], revision: number): void {
    const changes = all.filter(({ key }) => !this.strays.has(key));
    const [written, deleted] = [new Set<JobRecord>(), new Set<JobRecord>()];
    for (const { key, entry, previous } of changes) {
      const id = /^jobs\/(?:waiting|delayed)\/[^/]+\/[^/]+\/[^/]+\/(.*)$/.exec(key)?.[1];
      if (id === undefined) continue;
      const job = this.jobs[Number.parseInt((entry ?? previous)!.value.slice(1), 10)];
      if (job === undefined) return this.run.check(false, "a stray key was treated as a job");
      (entry === undefined ? deleted : written).add(job);
      if (entry !== undefined)
        this.onWritten(job, id, entry.value, deleted.has(job) || previous !== undefined);
    }
    for (const { key, entry, previous } of changes) {
      if (entry === undefined) continue;
      const claimed = /^jobs\/running\/(.*)$/.exec(key)?.[1];
      const failed = /^jobs\/failed\/[^/]+\/\d\/(.*)\/error$/.exec(key)?.[1];
      if (claimed !== undefined && previous === undefined) this.byId.get(claimed)?.claims.push(revision);
      if (failed !== undefined)
        this.onGivenUp(
          [...deleted].find((job) => job === this.byId.get(failed)),
          key,
          entry.value,
        );
      if (key.startsWith(RESULTS)) this.onResult(this.jobs[Number(key.slice(RESULTS.length))], entry.value);
    }
    for (const job of deleted) if (!written.has(job) && job.state === "queued") this.onRemoved(job);
  }

  private onWritten(job: JobRecord, id: string, value: string, isMoved: boolean): void {
    const { run } = this;
    run.check(!isMoved || value === job.value, `job ${job.number} was changed by a move`);
    if (isMoved) return;
    run.check(job.state === "absent", `job ${job.number} was added twice`);
    run.check(job.wasAdded !== false, `job ${job.number} was added after enqueue had returned false`);
    run.check(this.byId.get(id)?.state !== "queued", `two jobs have the key ${id}`);
    job.state = "queued";
    job.value = value;
    this.byId.set(id, job);
  }

  private onResult(job: JobRecord, value: string): void {
    const claim = Number(value);
    this.run.check(job.finishedBy === undefined, `the result of job ${job.number} was written twice`);
    this.run.check(claim === job.claims.at(-1), `job ${job.number} was finished without its claim`);
    this.run.check(!job.rejected.has(claim), `finish of job ${job.number} returned false, and wrote later`);
    job.finishedBy = claim;
  }

  private onGivenUp(job: JobRecord | undefined, errorKey: string, error: string): void {
    const { run } = this;
    if (job === undefined) return run.check(false, "a job was given up, and is still in the queue");
    job.state = "failed";
    const { data } = run.server;
    const base = errorKey.slice(0, -"error".length);
    const parts = run.server.keysBelow(base.replace("failed", "parts")).map((key) => data.get(key)!);
    const kept =
      data.get(`${base}job`)?.value ?? parts.map(({ value, lease }) => (lease === 0n ? value : "")).join("");
    run.check(kept === job.value, `job ${job.number} was given up, and its value was not kept`);
    if (parts.length > 0) run.count("job given up in parts");
    if (error.includes("its workers ended")) {
      run.count("job given up after crashes");
      run.check(job.claims.length > this.retries + 1, `job ${job.number} was given up too early`);
      const last = job.claims[job.claims.length - 2];
      const isBystander = job.isolated.has(last) && job.bystanders.has(last);
      run.check(!isBystander, `another job crashed the process during the last attempt of job ${job.number}`);
    } else {
      run.count("job given up after failures");
      const isSpent = job.mayFailAtOnce || job.claims.length > this.retries;
      run.check(job.failures > 0 && isSpent, `job ${job.number} was given up too early`);
    }
  }

  private onRemoved(job: JobRecord): void {
    job.state = "removed";
    const isCanceled = job.key !== undefined && (this.cancellations.get(job.key) ?? 0) > 0;
    const isDone = job.isDone || job.finishedBy !== undefined;
    this.run.check(isDone || isCanceled, `job ${job.number} was deleted unfinished`);
    if (isDone) this.run.count("job done");
  }
}
