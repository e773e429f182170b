// The workloads of `etcdctl benchmark` that measure watches: watch, watch-latency and watch-get. The client
// puts watches with different gRPC metadata on different streams, so a counter in the metadata yields the
// requested number of streams.

import { randomBytes } from "node:crypto";
import type { Watcher, WatchOptions, WatchResponse } from "#client";
import { type Bench, dueAt, flood, keyOf, type Load } from "./bench.js";
import { Samples } from "./samples.js";

/**
 * Opens `perStream` watches on each of `streams` streams.
 * @param keyOfWatch gets the index of the watch
 */
function open(
  { clients, signal }: Bench,
  streams: number,
  perStream: number,
  keyOfWatch: (i: number) => Uint8Array | string,
  options: WatchOptions = {},
): Watcher[] {
  return Array.from({ length: streams * perStream }, (_, i) => {
    const metadata = { "benchmark-stream": String(i % streams) };
    return clients[i % clients.length].watch.create(keyOfWatch(i), { ...options, metadata, signal });
  });
}

/** Consumes the response that confirms the creation of a watch. Its events follow. */
async function created(responses: AsyncIterator<unknown>): Promise<void> {
  await responses.next();
}

export const watch: Load = async (bench) => {
  const { flags } = bench;
  const [creations, events] = [new Samples("Watches created"), new Samples("Events received")];
  const [watched, keys] = [bench.positive("watched-key-total"), bench.positive("key-space-size")];
  const [streams, perStream] = [bench.positive("streams"), bench.positive("watch-per-stream")];
  const key = (i: number): Buffer => keyOf(flags.number("key-size"), i % watched);
  const begin = performance.now();
  const watchers = open(bench, streams, perStream, key, { createdNotify: true });
  const responses = watchers.map((watcher) => watcher[Symbol.asyncIterator]());
  await Promise.all(responses.map((one) => created(one).then(() => creations.add(begin))));

  /** When each put was sent, indexed by the value that it writes. */
  const sentAt: number[] = [];
  const total = flags.number("put-total");
  const numberOf = (i: number): number =>
    (flags.bool("sequential-keys") ? i : Math.floor(Math.random() * keys)) % keys;
  const numbers = Array.from({ length: total }, (_, i) => numberOf(i));
  const puts = flood(bench, total, flags.number("put-rate"), async ({ kv }, i) => {
    sentAt[i] = performance.now();
    await kv.put(keyOf(flags.number("key-size"), numbers[i]), String(i));
  });
  const follow = async (one: AsyncIterator<WatchResponse>, i: number): Promise<void> => {
    let missing = numbers.filter((number) => number === i % watched).length;
    while (missing > 0) {
      const { value, done } = await one.next();
      if (done === true) return;
      for (const { kv } of value.events) events.add(sentAt[Number(Buffer.from(kv.value).toString())]);
      missing -= value.events.length;
    }
  };
  await Promise.all([puts, ...responses.map(follow)]);
  for (const watcher of watchers) watcher.close();
  return [creations, events];
};

export const watchLatency: Load = async (bench) => {
  const { flags, signal } = bench;
  const samples = new Samples("Events received");
  const [key, value] = [randomBytes(flags.number("key-size")), randomBytes(flags.number("val-size"))];
  const options = { createdNotify: true, prevKv: flags.bool("prevkv") };
  const watchers = open(
    bench,
    bench.positive("streams"),
    bench.positive("watchers-per-stream"),
    () => key,
    options,
  );
  const responses = watchers.map((watcher) => watcher[Symbol.asyncIterator]());
  await Promise.all(responses.map(created));
  const rate = flags.number("put-rate");
  const started = performance.now();
  for (let i = 0; i < flags.number("total") && !signal.aborted; i++) {
    await dueAt(started, i, rate);
    const sent = performance.now();
    const received = responses.map((one) =>
      one.next().then(({ done }) => done === true || samples.add(sent)),
    );
    await Promise.all([bench.clients[0].kv.put(key, value), ...received]);
  }
  for (const watcher of watchers) watcher.close();
  return [samples];
};

const WATCHED = "watchkey";

export const watchGet: Load = async (bench) => {
  const { clients } = bench;
  const samples = new Samples("Gets during watches");
  const events = bench.positive("events");
  let startRevision = 0;
  for (let i = 0; i < events; i++) {
    const { header } = await clients[0].kv.put(WATCHED, String(i));
    if (i === 0) startRevision = header.revision;
  }
  const streams = bench.positive("streams");
  const perStream = Math.ceil(bench.positive("watchers") / streams);
  const watchers = open(bench, streams, perStream, () => WATCHED, { startRevision });
  let running = watchers.length;
  const follow = async (watcher: Watcher): Promise<void> => {
    let missing = events;
    for await (const response of watcher) {
      missing -= response.events.length;
      if (missing <= 0) break;
    }
    running--;
  };
  const gets = async (): Promise<void> => {
    while (running > 0) await samples.measure(() => clients[0].kv.get("abc", { serializable: true }));
  };
  await Promise.all([gets(), ...watchers.map(follow)]);
  return [samples];
};
