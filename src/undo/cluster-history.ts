// Reads the past that a running cluster still has: keys at old revisions, their changes through a watch, and
// the times of revisions from a member's timeline. All but the times work on the Go etcd too.

import { ExitCode, ExitError } from "#base";
import { type CallOptions, type Client, EtcdError, OPEN_END, WatchCanceledError } from "#client";
import { ErrCompacted, type KeyValue, type ResponseHeader, StatusCode, timelinepb } from "#proto";
import { combinedMarks, type Mark, timeOfChange } from "./marks.js";
import type { Selection } from "./selection.js";

const PAGE_KEYS = 1000;
/** A server ignores a progress request while the watch is catching up, so the request is repeated. */
const PROGRESS_MS = 50;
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
}

export class ClusterHistory {
  private responses: Promise<readonly Timeline[]> | undefined;

  constructor(
    private readonly client: Client,
    private readonly selection: Selection,
    private readonly options: CallOptions,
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
    for (let { key } = this.selection; ; ) {
      const { kvs, more } = await this.client.kv.get(key, {
        rangeEnd,
        revision,
        limit: PAGE_KEYS,
        ...this.options,
      });
      yield* kvs;
      if (!more) return;
      key = Buffer.concat([kvs[kvs.length - 1].key, OPEN_END]);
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
        yield { after, upTo: Math.min(error.compactRevision, upTo) };
        after = error.compactRevision;
      }
    }
  }

  /** Returns the timeline on which the endpoints agree. The Go etcd has none. */
  async marks(): Promise<readonly Mark[]> {
    return combinedMarks((await this.timelines()).map(({ marks }) => marks));
  }

  /** Returns the cluster's history ID and those of its ancestors, or nothing if no endpoint has one. */
  async historyIds(): Promise<readonly string[]> {
    return (await this.timelines()).find(({ historyIds }) => historyIds.length > 0)?.historyIds ?? [];
  }

  private timelines(): Promise<readonly Timeline[]> {
    this.responses ??= Promise.all(this.client.endpoints.map((endpoint) => this.timelineOf(endpoint)));
    return this.responses;
  }

  private async timelineOf(endpoint: string): Promise<Timeline> {
    try {
      const { marks, historyIds } = await this.client.call(
        timelinepb.Timeline.method.marks,
        {},
        { endpoint, ...this.options },
      );
      const numbers = marks.map(({ revision, timeMs }) => ({
        revision: Number(revision),
        timeMs: Number(timeMs),
      }));
      return { marks: numbers, historyIds };
    } catch (error) {
      // A member that is down, or a learner, must not prevent an undo through the others.
      const without: readonly StatusCode[] = [StatusCode.Unimplemented, StatusCode.FailedPrecondition];
      if (error instanceof EtcdError && (error.retryable || without.includes(error.code)))
        return { marks: [], historyIds: [] };
      throw error;
    }
  }

  private async *events(startRevision: number, upTo: number, fragment: boolean) {
    const { key, rangeEnd } = this.selection;
    // A compaction removes the deletions at its own revision, so the revision before the first must exist.
    const from = startRevision - 1;
    const watcher = this.client.watch.create(key, { rangeEnd, startRevision: from, fragment });
    const silenceMs = Math.max(SILENCE_MS_MIN, this.options.timeoutMs ?? 0);
    /** Undefined while the caller is busy with an event. */
    let waitsSinceMs: number | undefined = performance.now();
    const timer = setInterval(() => {
      if (waitsSinceMs === undefined) return;
      if (performance.now() - waitsSinceMs > silenceMs) watcher.close();
      else this.client.watch.requestProgress();
    }, PROGRESS_MS);
    try {
      for await (const { header, events } of watcher) {
        waitsSinceMs = undefined;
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

export function isCompacted(error: unknown): boolean {
  return error instanceof EtcdError && error.row === ErrCompacted;
}
