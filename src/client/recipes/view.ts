// A part of the key space as a Map that stays true. All keys are read at one revision, then every later change is applied in order.
// After an outage the watch resumes where it was. If the history has been compacted meanwhile, all keys are read again, and what differs
// is reported as changes. If the cluster has older data than before, all keys are reported: their revisions tell nothing then.

import { ErrFutureRev, type KeyValue } from "#proto";
import type { BaseClient } from "../base-client.js";
import type { AnyValue, Formats, ValueAt } from "../by-key.js";
import type { Codec } from "../codec.js";
import { canceled, EtcdError, WatchCanceledError } from "../errors.js";
import { Feed } from "../feed.js";
import type { Watcher, WatchResponse } from "../watcher.js";
import { onAbort } from "../within.js";
import { guarded } from "./callbacks.js";
import { type Change, decoded, putChange } from "./change.js";
import { nameOf } from "./key-name.js";
import { wholeOf } from "./pages.js";
import { pause, persist } from "./persist.js";

/** Pause before a watch that has failed is created again. */
const RESUME_MS = 200;

/** What a view shows: which keys, under which names, and how values are read. */
export interface Scope<T> {
  readonly prefix: Uint8Array;
  /** Bytes of the prefix that the names of the keys leave out. */
  readonly hiddenBytes: number;
  readonly codec: Codec<T>;
}

/** Options of views. */
export interface FollowOptions {
  /** Closes the view when it is aborted. */
  signal?: AbortSignal | undefined;
  /** Called with every error after which the view goes on, such as that the cluster cannot be reached. */
  onRetry?: ((error: Error) => void) | undefined;
}

/** The latest change of a key. */
interface Latest {
  revision: number;
  /** Why its value cannot be read. */
  readonly error: Error | undefined;
}

/** The iterators of a Map, whose type has another name in older versions of TypeScript. */
type Entries<T> = ReturnType<ReadonlyMap<string, T>["entries"]>;

/** The keys with a prefix and their values, kept up to date until it is closed. A value that cannot be read leaves the last good one in place. */
export class View<T> implements ReadonlyMap<string, T>, AsyncDisposable {
  private readonly known = new Map<string, Latest>();
  private readonly good = new Map<string, T>();
  private readonly feed = new Feed<Change<T>>(latestOfEachKey);
  private readonly over = new AbortController();
  private shown = 0;
  private watcher: Watcher | undefined;
  /** Resolves when a member tells of changes for the first time, or the view is closed. */
  private readonly followed: Promise<void>;
  private onFollowed: () => void = () => {};

  private constructor(
    private readonly client: BaseClient,
    private readonly scope: Scope<T>,
    private readonly onRetry: FollowOptions["onRetry"],
  ) {
    this.followed = new Promise((resolve) => {
      this.onFollowed = resolve;
    });
  }

  /**
   * Resolves with the first state, once changes are told.
   * @param options or the signal alone, as in earlier releases
   * @throws EtcdError when the signal is aborted before
   */
  static async open<T>(client: BaseClient, scope: Scope<T>, options?: FollowOptions | AbortSignal) {
    const { signal, onRetry }: FollowOptions =
      options instanceof AbortSignal ? { signal: options } : { ...options };
    const view = new View(client, scope, guarded("onRetry", onRetry));
    await persist(signal, () => view.read(signal), undefined, onRetry);
    const stopListening = onAbort(signal, () => view.close());
    void view.follow().finally(() => {
      stopListening();
      view.close();
    });
    await view.followed;
    if (view.over.signal.aborted) throw canceled(signal);
    return view;
  }

  /** Revision of the cluster whose state this is. Later ones may exist that have not changed these keys. */
  get revision(): number {
    return this.shown;
  }

  /** True while no member tells of changes: during an outage, and after `close`. The values are the last known ones then. */
  get stale(): boolean {
    return this.watcher?.isServed !== true;
  }

  /** Keys whose latest value cannot be read, with the reason. */
  get invalid(): ReadonlyMap<string, Error> {
    return new Map(
      [...this.known].flatMap(([key, { error }]) => (error === undefined ? [] : [[key, error]])),
    );
  }

  get size(): number {
    return this.good.size;
  }

  get(key: string): T | undefined {
    return this.good.get(key);
  }

  has(key: string): boolean {
    return this.good.has(key);
  }

  keys(): ReturnType<ReadonlyMap<string, T>["keys"]> {
    return this.good.keys();
  }

  values(): ReturnType<ReadonlyMap<string, T>["values"]> {
    return this.good.values();
  }

  entries(): Entries<T> {
    return this.good.entries();
  }

  forEach(callback: (value: T, key: string, view: ReadonlyMap<string, T>) => void): void {
    for (const [key, value] of this.good) callback(value, key, this);
  }

  [Symbol.iterator](): Entries<T> {
    return this.entries();
  }

  /** The changes after the state shown now, until the view is closed. A loop 10 000 changes behind gets only the latest change of each key. */
  changes(): AsyncIterableIterator<Change<T>> {
    return this.feed.subscribe();
  }

  /** Ends the updates and the loops over `changes`. What has been read stays. */
  close(): void {
    this.over.abort();
    this.feed.end();
    this.onFollowed();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /** Reads all keys, and reports what differs from what was known. */
  private async read(signal: AbortSignal | undefined): Promise<void> {
    const { kvs, revision } = await wholeOf(this.client, this.scope.prefix, { signal });
    const found = new Map(kvs.map((kv) => [this.nameOf(kv), kv]));
    for (const key of this.known.keys()) if (!found.has(key)) this.remove(key, revision);
    for (const [key, kv] of found) this.set(key, kv);
    this.shown = revision;
  }

  private async follow(): Promise<void> {
    const { signal } = this.over;
    let isLost = false;
    while (!signal.aborted && !this.client.isClosed) {
      try {
        if (isLost) await this.read(signal);
        isLost = false;
        for await (const response of this.watch(signal)) this.apply(response);
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        // Everything may pass: another member has a leader, and a user gets a permission back.
        isLost ||= error instanceof WatchCanceledError && error.compactRevision > 0;
        this.onRetry?.(error);
        if (error.row === ErrFutureRev) for (const latest of this.known.values()) latest.revision = 0;
        await pause(RESUME_MS, signal);
      }
    }
  }

  private watch(signal: AbortSignal): Watcher {
    this.watcher = this.client.watch.create(this.scope.prefix, {
      ...{ prefix: true, startRevision: this.shown + 1, signal },
      ...{ requireLeader: true, progressNotify: true, createdNotify: true },
    });
    return this.watcher;
  }

  private apply({ events, header, created, progress }: WatchResponse): void {
    if (created) this.onFollowed();
    for (const { type, kv } of events) {
      const key = this.nameOf(kv);
      if (type === "delete") this.remove(key, kv.modRevision);
      else this.set(key, kv);
      this.shown = kv.modRevision;
    }
    if (progress) this.shown = Math.max(this.shown, header.revision);
  }

  private set(key: string, { value: bytes, modRevision: revision }: KeyValue): void {
    const before = this.known.get(key);
    if (before?.revision === revision) return;
    const result = decoded(this.scope.codec, key, bytes);
    const previous = this.good.get(key);
    if ("value" in result) this.good.set(key, result.value);
    this.known.set(key, { revision, error: "error" in result ? result.error : undefined });
    this.feed.push(putChange(key, result, previous, revision));
  }

  private remove(key: string, revision: number): void {
    if (!this.known.delete(key)) return;
    const previous = this.good.get(key);
    this.good.delete(key);
    this.feed.push({ type: "delete", key, previous, revision });
  }

  private nameOf(kv: KeyValue): string {
    return nameOf(kv, this.scope.hiddenBytes);
  }
}

type ValueBelow<Prefix extends string, F, Key extends string> = string extends Key | Prefix
  ? AnyValue<F>
  : Key extends `${Prefix}${infer Name}`
    ? ValueAt<F, Name>
    : never;

/** A view of keys below `Prefix` whose values have different types. */
export type KeyedView<Prefix extends string, F extends Formats> = {
  get<Key extends string>(key: Key): ValueBelow<Prefix, F, Key> | undefined;
} & View<AnyValue<F>>;

/** For a reader that is far behind: one change for each key, from the value that the reader has to the present one. */
function latestOfEachKey<T>(unread: Change<T>[]): Change<T>[] {
  const latest = new Map<string, Change<T>>();
  for (const change of unread) {
    const { previous } = latest.get(change.key) ?? change;
    latest.delete(change.key);
    latest.set(change.key, { ...change, previous });
  }
  return [...latest.values()];
}
