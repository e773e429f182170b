// Reads the past that a running cluster still has: keys at old revisions, their changes through a watch, and
// the times of revisions from a member's timeline. All but the times work on the Go etcd too.

import { ExitCode, ExitError, latin1Text, successorOf } from "#base";
import { type CallOptions, type Client, EtcdError, WatchCanceledError } from "#client";
import { ErrCompacted, type KeyValue, type ResponseHeader, StatusCode, timelinepb } from "#proto";
import { combinedMarks, type Mark, timeOfChange } from "./marks.js";
import type { Selection } from "./selection.js";

const PAGE_KEYS = 1000;
/** A server ignores a progress request while the watch is catching up, so the request is repeated. */
const PROGRESS_MS = 50;
/** For how many of those intervals a watch must be silent before a server that responds too early is asked. */
const SETTLE_INTERVALS = 40;
/** How long a watch may be silent. A member may have to scan its whole history before the first response. */
const SILENCE_MS_MIN = 60_000;

export interface Change {
  readonly revision: number;
  readonly timeMs: number | undefined;
  readonly user: string | undefined;
  readonly key: Uint8Array;
  /** Undefined if the key was deleted. */
  readonly after: KeyValue | undefined;
  /** Known only to the archive. */
  readonly cause?: string;
}

/** The changes after the revision `after`, up to and including `upTo`, are unknown. */
export interface Gap {
  readonly after: number;
  readonly upTo: number;
}

interface Timeline {
  readonly marks: readonly Mark[];
  readonly historyIds: readonly string[];
  readonly hasNamespace?: boolean;
  /** That of a Go etcd, if it tells. */
  readonly version?: string | undefined;
}

export class ClusterHistory {
  private responses: Promise<readonly Timeline[]> | undefined;
  private hasWarned = false;

  constructor(
    private readonly client: Client,
    private readonly selection: Selection,
    private readonly options: CallOptions,
    private readonly warn: (message: string) => void,
  ) {}

  /** Returns the current header. It reads a selected key, because the user may have no other permission. */
  async header(revision = 0): Promise<ResponseHeader> {
    const options = { countOnly: true, revision, ...this.options };
    return (await this.client.kv.get(this.selection.key, options)).header;
  }

  /** Whether a revision, which must not be in the future, has not been compacted. */
  async has(revision: number): Promise<boolean> {
    try {
      await this.header(revision);
      return true;
    } catch (error) {
      if (isCompacted(error)) return false;
      throw error;
    }
  }

  /** Yields all keys of the range, selected or not, in ascending order. */
  async *keysAt(revision: number): AsyncGenerator<KeyValue, void> {
    const { rangeEnd } = this.selection;
    for (let { key } = this.selection; ;) {
      const { kvs, more } = await this.client.kv.get(key, {
        rangeEnd,
        revision,
        limit: PAGE_KEYS,
        ...this.options,
      });
      yield* kvs;
      if (!more) return;
      key = successorOf(kvs[kvs.length - 1].key);
    }
  }

  /** Yields the changes of the range after one revision and up to another, and a gap for compacted ones. */
  async *changes(after: number, upTo: number): AsyncGenerator<Change | Gap, void> {
    const marks = await this.marks();
    // The Go etcd, which has no marks, takes quadratic time to split a response, so that is a last resort.
    let fragment = marks.length > 0;
    while (after < upTo) {
      try {
        for await (const { type, kv } of this.events(after + 1, upTo, fragment)) {
          after = kv.modRevision;
          const timeMs = timeOfChange(marks, after);
          yield {
            revision: after,
            timeMs,
            user: undefined,
            key: kv.key,
            after: type === "put" ? kv : undefined,
          };
        }
        return;
      } catch (error) {
        if (!fragment && error instanceof EtcdError && error.code === StatusCode.ResourceExhausted) {
          fragment = true;
          continue;
        }
        if (!(error instanceof WatchCanceledError) || !isCompacted(error)) throw error;
        const end = Math.min(error.compactRevision, upTo);
        // Under a memory limit, a member also reports a compaction just after a revision that is too large to
        // watch. It has sent all earlier events by then.
        if (await this.has(after)) {
          for (let revision = Math.max(after + 1, error.compactRevision - 1); revision <= end; revision++)
            yield* this.differencesAt(revision, timeOfChange(marks, revision));
        } else yield { after, upTo: end };
        after = end;
      }
    }
  }

  /** Yields the changes of one revision without a watch, from the keys before and after it. */
  private async *differencesAt(revision: number, timeMs: number | undefined): AsyncGenerator<Change, void> {
    const change = { revision, timeMs, user: undefined };
    const remaining = new Set<string>();
    for await (const kv of this.keysAt(revision)) {
      remaining.add(latin1Text(kv.key));
      if (kv.modRevision === revision) yield { ...change, key: kv.key, after: kv };
    }
    for await (const { key } of this.keysAt(revision - 1))
      if (!remaining.has(latin1Text(key))) yield { ...change, key, after: undefined };
  }

  /** Returns the timeline on which the endpoints agree. The Go etcd has none. */
  async marks(): Promise<readonly Mark[]> {
    return combinedMarks((await this.timelines()).map(({ marks }) => marks));
  }

  /** Returns the cluster's history ID and those of its ancestors, or nothing if no endpoint has one. */
  async historyIds(): Promise<readonly string[]> {
    return (await this.timelines()).find(({ historyIds }) => historyIds.length > 0)?.historyIds ?? [];
  }

  /** Whether an endpoint is known to be a proxy that hides a prefix of the keys. */
  async hasNamespace(): Promise<boolean> {
    return (await this.timelines()).some(({ hasNamespace }) => hasNamespace);
  }

  private timelines(): Promise<readonly Timeline[]> {
    this.responses ??= Promise.all(this.client.endpoints.map((endpoint) => this.timelineOf(endpoint)));
    return this.responses;
  }

  private async timelineOf(endpoint: string): Promise<Timeline> {
    try {
      const { marks, historyIds, hasNamespace } = await this.client.call(
        timelinepb.Timeline.method.marks,
        {},
        { endpoint, ...this.options },
      );
      const numbers = marks.map(({ revision, timeMs }) => ({
        revision: Number(revision),
        timeMs: Number(timeMs),
      }));
      return { marks: numbers, historyIds, hasNamespace };
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code === StatusCode.Unimplemented)
        return { marks: [], historyIds: [], version: await this.versionOf(endpoint) };
      // A member that is down, or a learner, must not prevent an undo through the others.
      if (error.retryable || error.code === StatusCode.FailedPrecondition)
        return { marks: [], historyIds: [] };
      throw error;
    }
  }

  /** Returns undefined if the status is not available. Only recent versions restrict it to some users. */
  private async versionOf(endpoint: string): Promise<string | undefined> {
    try {
      return (await this.client.maintenance.status({ endpoint, ...this.options })).version;
    } catch (error) {
      if (error instanceof EtcdError) return undefined;
      throw error;
    }
  }

  /** Returns the number of silent intervals after which a watch may ask for its progress. */
  private async intervalsBeforeProgress(): Promise<number> {
    const versions = (await this.timelines()).flatMap(({ version }) => version ?? []);
    const early = versions.find(reportsProgressEarly);
    if (early === undefined) return 0;
    if (!this.hasWarned)
      this.warn(
        `etcd ${early} cannot confirm that it has sent all changes, so a slow member may leave some out. Check the result, or upgrade to etcd 3.4.31 or 3.5.13.`,
      );
    this.hasWarned = true;
    return SETTLE_INTERVALS;
  }

  private async *events(startRevision: number, upTo: number, fragment: boolean) {
    const { key, rangeEnd } = this.selection;
    // A compaction removes the deletions at its own revision, so the revision before the first must exist.
    const from = startRevision - 1;
    const intervalsMin = await this.intervalsBeforeProgress();
    const watcher = this.client.watch.create(key, { rangeEnd, startRevision: from, fragment });
    const silenceMs = Math.max(SILENCE_MS_MIN, this.options.timeoutMs ?? 0);
    /** Undefined while the caller is busy with an event. */
    let waitsSinceMs: number | undefined = performance.now();
    let silentIntervals = 0;
    const timer = setInterval(() => {
      if (waitsSinceMs === undefined) return;
      if (performance.now() - waitsSinceMs > silenceMs) watcher.close();
      else if (++silentIntervals > intervalsMin) this.client.watch.requestProgress();
    }, PROGRESS_MS);
    try {
      for await (const { header, events } of watcher) {
        [waitsSinceMs, silentIntervals] = [undefined, 0];
        yield* events.filter(({ kv }) => kv.modRevision > from && kv.modRevision <= upTo);
        if ((events.at(-1)?.kv.modRevision ?? header.revision) >= upTo) return;
        waitsSinceMs = performance.now();
      }
    } finally {
      clearInterval(timer);
    }
    throw new ExitError(
      ExitCode.BadConnection,
      `the cluster has not sent its history within ${silenceMs / 1000} s: check its health, or raise --command-timeout`,
    );
  }
}

/** Whether this version of etcd mishandles a progress request for a watch that is still catching up. */
export function reportsProgressEarly(version: string): boolean {
  const [minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version)?.slice(1).map(Number) ?? [];
  return minor < 4 || (minor === 4 && patch < 31) || (minor === 5 && patch < 13);
}

export function isCompacted(error: unknown): boolean {
  return error instanceof EtcdError && error.row === ErrCompacted;
}
