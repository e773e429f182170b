// Reads keys and their changes from backups, without a server. Each call replays the archive on a temporary
// database that has only the keys which matter for its range (relevant-keys.ts), so a small range of a large
// backup takes little memory.

import { EMPTY_BYTES } from "#base";
import { OfflineError } from "#offline";
import type { KeyValue } from "#proto";
import { KeyRanges } from "./key-ranges.js";
import { type Route, replay } from "./route.js";
import { BackupSource, type SourceOptions } from "./source.js";
import type { BackupReader, KeyChange, KeyRange, ResolvedPoint, RestorePoint } from "./types.js";

const NO_KEYS: KeyRange = { key: EMPTY_BYTES, rangeEnd: EMPTY_BYTES };

/**
 * Opens backups for reading. The caller must close the reader.
 * @param location a directory, s3://BUCKET/PREFIX, or one snapshot file
 */
export async function openBackups(location: string, options: SourceOptions = {}): Promise<BackupReader> {
  return new Reader(await BackupSource.open(location, options, { hash: "optional", isForKeys: true }));
}

class Reader implements BackupReader {
  /** Finding a route reads segments, and callers ask for the same point several times. */
  private readonly routes = new Map<string, Route>();

  constructor(private readonly source: BackupSource) {}

  async resolve(point: RestorePoint): Promise<ResolvedPoint> {
    const route = await this.routeTo(point);
    const revision =
      route.revision ??
      (await this.source.withStateAt(route, NO_KEYS, async ({ replayer }) => replayer.revision));
    return { revision, timeMs: route.timeMs, history: route.history?.id, backup: route.backup };
  }

  async *keysAt(range: KeyRange, point: RestorePoint): AsyncGenerator<KeyValue, void> {
    const route = await this.routeTo(point);
    const copy = await this.source.copyFor(route, range);
    try {
      await this.source.replayAll(route, copy);
      yield* copy.replayer.keys(range);
    } finally {
      await copy.close();
    }
  }

  async *changes(
    range: KeyRange,
    from?: RestorePoint,
    to: RestorePoint = "newest",
  ): AsyncGenerator<KeyChange, void> {
    const start = from === undefined ? undefined : await this.resolve(from);
    const after = start?.revision ?? 0;
    const route = await this.routeBetween(start, to);
    const { oldestRevision, source } = await this.source.startOf(route);
    if (start !== undefined && after < oldestRevision) {
      throw new OfflineError(
        `the changes from revision ${after + 1} to ${oldestRevision} are in a gap: they are not archived, and are compacted in ${source}`,
      );
    }
    const wanted = KeyRanges.of(range);
    const wants = (key: Uint8Array): boolean => wanted.has(key);
    const copy = await this.source.copyFor(route, range);
    try {
      const { replayer } = copy;
      for (const change of replayer.changesFrom(Math.max(after, oldestRevision) + 1, wants))
        yield { ...change, timeMs: undefined, user: undefined, cause: change.after ? "put" : "delete" };
      for await (const timeMs of replay(this.source.segments, route, replayer, true)) {
        if (replayer.revision <= after) continue;
        for (const change of replayer.changesFrom(replayer.revision, wants))
          yield { ...change, timeMs, ...replayer.origin };
      }
    } finally {
      await copy.close();
    }
  }

  async close(): Promise<void> {
    this.source.close();
  }

  private async routeTo(point: RestorePoint): Promise<Route> {
    const name = JSON.stringify(point);
    const route = this.routes.get(name) ?? (await this.source.routeTo(point));
    this.routes.set(name, route);
    return route;
  }

  /** Returns a route to `to` that passes through `start`, or that begins as early as its span allows. */
  private async routeBetween(start: ResolvedPoint | undefined, to: RestorePoint): Promise<Route> {
    const end = await this.routeTo(to);
    const { history, base } = end;
    if (start !== undefined) this.checkSameLog(start, end);
    const span = base && history?.spans.findLast(({ from }) => from.index <= base.index);
    if (history === undefined || span === undefined) return end;
    const revision = Math.min(start?.revision ?? 0, end.base?.revision ?? 0);
    const route = await this.source.routeIn({ history, span }, { revision }, "newest");
    const segments = route.segments.filter(({ first }) => first <= (end.segments.at(-1)?.last ?? end.index));
    const isEarlier = route.base!.index < base!.index && route.index >= base!.index;
    return isEarlier ? { ...end, backup: route.backup, base: route.base, segments } : end;
  }

  private checkSameLog(start: ResolvedPoint, end: Route): void {
    const backups = this.source.inventory?.backups ?? [];
    const [first, last] = [start, end].map(
      ({ backup }) => backups.find(({ name }) => name === backup)?.clusterId,
    );
    if (start.history !== undefined && end.history !== undefined && start.history !== end.history.id) {
      throw new OfflineError(
        `revision ${start.revision} is in history ${start.history}, but the last change is in history ${end.history.id}: choose one with --history`,
      );
    }
    if (first !== last) {
      throw new OfflineError(
        `revision ${start.revision} is of cluster ${first}, but the last change is of cluster ${last}: choose one with --cluster-id`,
      );
    }
  }
}
