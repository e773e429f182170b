// Reads a work queue for a worker: it finds the first jobs that no worker has claimed, and watches the queue
// while there are none. A long queue is read in sections, because the cost of a range read grows with the
// number of keys in the range, whatever its limit.

import type { KeyValue, LeaseId } from "#proto";
import type { BaseClient } from "../../base-client.js";
import type { BytesLike } from "../../check.js";
import { op } from "../../kv.js";
import type { GetResponse } from "../../kv-messages.js";
import type { WatchEvent } from "../../messages.js";
import type { Watcher } from "../../watcher.js";
import { responsesOf } from "../events.js";
import { jobRange, type QueueKeys, type StoredJob } from "./keys.js";
import { pageKeys } from "./scan.js";

/** Jobs in one section of a long queue. */
const SECTION_JOBS = 1000;
/** Unmovable delayed jobs that one read considers. */
const UNMOVABLE_MAX = 32;
/** An idle worker reads the queue again after this time, in case keys were changed by hand. */
const IDLE_MS = 60_000;

/** What the reader needs to know about its own worker's claims. */
export interface OwnClaims {
  readonly lease: LeaseId;
  has(id: string): boolean;
}

export interface Found {
  /** The first free jobs, in order. */
  readonly free: StoredJob[];
  readonly revision: number;
}

export class QueueReader {
  /**
   * The ends of the next sections of a long queue. etcd counts all keys of a range whatever its limit is, so
   * a read stops at the first of these until no job before it is free. New jobs of a higher priority sort
   * before it too.
   */
  private ends: BytesLike[] = [];
  /** Keys in the whole queue at the last read of it. */
  private length = 0;
  /** Keys that the next read should expect to skip: running jobs and stray keys. */
  private skipped = 0;
  /** Due jobs that run from their `delayed/` key. */
  private readonly unmovable = new Set<string>();
  private hasNewUnmovable = false;
  /** Jobs that this worker cannot handle. */
  private readonly ignored = new Set<string>();
  private watcher: Watcher | undefined;

  constructor(
    private readonly client: BaseClient,
    private readonly keys: QueueKeys,
    private readonly onStray: (key: Uint8Array) => void,
  ) {}

  addUnmovable({ key }: StoredJob): void {
    this.unmovable.add(key);
    this.hasNewUnmovable = true;
    this.watcher?.close();
  }

  ignore({ key }: StoredJob): void {
    this.ignored.add(key);
    this.unmovable.delete(key);
  }

  /** Returns up to `wanted` jobs, and at least one if any is free. */
  async find(wanted: number, own: OwnClaims, signal: AbortSignal): Promise<Found> {
    const { keys } = this;
    const { start, end } = jobRange(keys.waiting);
    for (;;) {
      const isSection = this.ends.length > 0;
      const limit = this.skipped + (isSection ? wanted : SECTION_JOBS + pageKeys(this.length));
      const unmovable = [...this.unmovable].slice(0, UNMOVABLE_MAX);
      this.hasNewUnmovable = false;
      const success = [
        op.get(keys.running, { prefix: true }),
        op.get(start, { rangeEnd: this.ends[0] ?? end, keysOnly: true, limit }),
        ...unmovable.map((key) => op.get(key, { keysOnly: true })),
      ];
      const { responses, header } = await this.client.kv.txn({ success }, { repeatable: true, signal });
      const [running, { kvs, more, count }, ...due] = responses as GetResponse[];
      const gone = unmovable.filter((_, i) => due[i].count === 0);
      for (const key of gone) this.unmovable.delete(key);
      const free = this.freeAmong([...due.flatMap((each) => each.kvs), ...kvs], running.kvs, own, wanted);

      if (!isSection) this.divide(kvs, count);
      // Many jobs have been added in front.
      else if (count > this.skipped + 4 * SECTION_JOBS) this.ends = [];
      else if (free.length === 0 && !more) this.ends.shift();
      const isConclusive = !isSection && !more && gone.length === 0;
      if (free.length > 0 || isConclusive) return { free, revision: header.revision };
      if (more) this.skipped *= 2;
    }
  }

  /**
   * Waits until a job may be free that was not free at `revision`.
   * @returns the jobs that were added, in order; if there are none, the queue has to be read again
   */
  async untilChanged(revision: number, own: OwnClaims, signal: AbortSignal): Promise<StoredJob[]> {
    if (this.hasNewUnmovable) return [];
    const options = { prefix: true, startRevision: revision + 1, requireLeader: true, signal };
    const watcher = this.client.watch.create(this.keys.prefix, options);
    const timer = setTimeout(() => watcher.close(), IDLE_MS);
    this.watcher = watcher;
    try {
      for await (const { events } of responsesOf(watcher)) {
        const added = this.addedIn(events);
        if (added.length > 0 || this.freesJob(events, own)) return added;
      }
      return [];
    } finally {
      clearTimeout(timer);
    }
  }

  private freeAmong(
    kvs: readonly KeyValue[],
    claims: readonly KeyValue[],
    own: OwnClaims,
    wanted: number,
  ): StoredJob[] {
    const { keys } = this;
    // A claim under its lease that the worker does not know of comes from a request that took effect late.
    // Its job counts as free, and claiming it again adopts the claim.
    const taken = new Set(
      claims.filter(({ lease }) => lease !== own.lease).map(({ key }) => keys.claimedId(key)),
    );
    const free: StoredJob[] = [];
    this.skipped = 0;
    for (const kv of kvs) {
      const job = keys.jobOf(kv);
      if (job === undefined) this.onStray(kv.key);
      const isFree = job !== undefined && !taken.has(job.position.id) && !own.has(job.position.id);
      if (!isFree || this.ignored.has(job.key)) this.skipped++;
      else if (free.push(job) === wanted) break;
    }
    return free;
  }

  /**
   * Notes the ends of sections among the first keys of the queue, beginning after the jobs that are running.
   */
  private divide(kvs: readonly KeyValue[], length: number): void {
    this.length = length;
    // The keys are copied, so that the response can be freed.
    for (let i = this.skipped + SECTION_JOBS; i < kvs.length; i += SECTION_JOBS)
      this.ends.push(Buffer.from(kvs[i].key));
  }

  private addedIn(events: readonly WatchEvent[]): StoredJob[] {
    const { keys } = this;
    return events
      .flatMap(({ type, kv }) => (type === "put" && kv.version === 1 ? (keys.jobOf(kv) ?? []) : []))
      .filter(({ key }) => key.startsWith(keys.waiting))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Whether a claim was deleted without its job, or a late request has created one for this worker. */
  private freesJob(events: readonly WatchEvent[], own: OwnClaims): boolean {
    const { keys } = this;
    const [released, removed] = [new Set<string>(), new Set<string>()];
    for (const { type, kv } of events) {
      const id = keys.claimedId(kv.key);
      if (type === "put" && id !== undefined && kv.lease === own.lease) return true;
      if (type === "put") continue;
      if (id !== undefined) released.add(`${kv.modRevision} ${id}`);
      else removed.add(`${kv.modRevision} ${keys.jobOf(kv)?.position.id}`);
    }
    return [...released].some((each) => !removed.has(each));
  }
}
