// `client.watch`: creates watches, and assigns each to a stream. Watches with the same gRPC metadata share
// one. watch-stream.ts describes how they are multiplexed and how they resume after a failure.

import { create } from "@bufbuild/protobuf";
import { hideProperties } from "#base";
import { rpcpb } from "#proto";
import { type Caller, ServiceClient } from "./caller.js";
import { type BytesLike, choice, numberOption } from "./check.js";
import { canceled } from "./errors.js";
import { checkOptions, type OptionNames } from "./options.js";
import { RANGE_OPTIONS, rangeOf } from "./range.js";
import { type Seen, WatchStream } from "./watch-stream.js";
import { Watcher, type WatchOptions } from "./watcher.js";
import { shareSignal } from "./within.js";

const WATCH_OPTIONS: OptionNames<WatchOptions> = {
  ...RANGE_OPTIONS,
  startRevision: true,
  prevKv: true,
  filters: true,
  progressNotify: true,
  createdNotify: true,
  fragment: true,
  requireLeader: true,
  signal: true,
  metadata: true,
};

const FILTERS = {
  put: rpcpb.WatchCreateRequest_FilterType.NOPUT,
  delete: rpcpb.WatchCreateRequest_FilterType.NODELETE,
} as const;

/** Creates watches. It is available as `client.watch`. */
export class WatchClient extends ServiceClient {
  /** The streams that have watches, keyed by their metadata. */
  private readonly streams = new Map<string, WatchStream>();
  private readonly seen: Seen = { revision: 0 };
  private closed = false;

  constructor(caller: Caller) {
    super(caller);
    hideProperties(this, "streams");
  }

  /**
   * Watches a key or a range. After a lost connection the watch resumes on any endpoint, without losing or
   * duplicating events.
   */
  create(key: BytesLike, options: WatchOptions = {}): Watcher {
    if (this.closed) throw canceled();
    checkOptions(options, WATCH_OPTIONS, "watch.create");
    shareSignal(options.signal);
    const range = rangeOf(key, options);
    const stream = this.streamFor(options);
    const request = create(rpcpb.WatchCreateRequestSchema, {
      key: range.key,
      rangeEnd: range.end,
      startRevision: BigInt(numberOption(options.startRevision, "startRevision")),
      prevKv: options.prevKv ?? false,
      progressNotify: options.progressNotify ?? false,
      fragment: options.fragment ?? false,
      filters: (options.filters ?? []).map((type) => choice(FILTERS, type, "a filter")),
    });
    const watcher = new Watcher(stream, request, options);
    watcher.start();
    return watcher;
  }

  /**
   * Requests a progress response, which has `progress` set, for every watch on the stream. The server sends
   * none while any of them is still catching up.
   */
  requestProgress(options: Pick<WatchOptions, "requireLeader" | "metadata"> = {}): void {
    this.streamFor(options).requestProgress();
  }

  /** Closes all watches. `client.close` calls this. */
  close(): void {
    this.closed = true;
    for (const stream of this.streams.values()) stream.close();
  }

  private streamFor({ requireLeader, metadata }: Pick<WatchOptions, "requireLeader" | "metadata">) {
    const name = JSON.stringify([requireLeader === true, metadata]);
    const existing = this.streams.get(name);
    if (existing !== undefined) return existing;
    const stream = new WatchStream(this.caller, { requireLeader, metadata }, this.seen, () => {
      if (this.streams.get(name) === stream) this.streams.delete(name);
    });
    this.streams.set(name, stream);
    return stream;
  }
}
