// The soak's watches: one on each member that follows all keys for the whole run, and many that come and go.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { utf8Text } from "../../../dist/client/index.js";
import { digestOf } from "./writer.mjs";

/** @typedef {import("../../../dist/client/index.js").Client} Client */

const SILENCE_MS_MAX = 180_000;
/** One in this many watches gets an event. The others have keys that are never used again. */
const NOTIFIED_EVERY = 15;

/** Each revision has one event, so a watch of all keys must see consecutive revisions. */
export class Observer {
  /** @param {Client} client @param {number} revision @param {import("./ledger.mjs").History} history */
  constructor(client, revision, history) {
    this.client = client;
    this.revision = revision;
    this.history = history;
  }

  /**
   * Runs until the client is closed.
   * @param {import("./journal.mjs").Journal} journal
   * @param {string} load
   */
  async run(journal, load) {
    while (!this.client.isClosed) {
      await journal.attempt(load, () => this.#follow(() => journal.done[load]++));
      await sleep(100);
    }
  }

  /** @param {() => void} onEvent @returns {Promise<false>} */
  async #follow(onEvent) {
    try {
      for await (const { events } of this.client.watch.create("/", {
        prefix: true,
        startRevision: this.revision + 1,
      })) {
        for (const { type, kv } of events) {
          const expected = this.revision + 1;
          this.revision = kv.modRevision;
          assert.equal(kv.modRevision, expected, "a watch has skipped or repeated a revision");
          this.history.report(
            kv.modRevision,
            utf8Text(kv.key),
            type === "put" ? digestOf(kv.value) : undefined,
          );
          onEvent();
        }
      }
      return false;
    } catch (error) {
      // A member that was down or stalled for longer than the retention reports the gap.
      if (error.compactRevision > 0) {
        assert(error.compactRevision > this.revision, "a watch was canceled although its history exists");
        this.revision = error.compactRevision;
      }
      throw error;
    }
  }
}

/**
 * Creates watches, checks that those of `key` get the event of a put, and cancels them.
 * @param {Client} client @param {string} key @param {number} count
 * @param {() => void} [beforeCancel]
 * @returns {Promise<void>}
 */
export async function watchBriefly(client, key, count, beforeCancel) {
  const unique = randomUUID();
  const isNotified = (_, i) => i % NOTIFIED_EVERY === 0;
  const watchers = Array.from({ length: count }, (_, i) =>
    client.watch.create(isNotified(_, i) ? key : `${key}/${unique}/${i}`, {
      prefix: i % 2 === 0,
      prevKv: i % 4 === 0,
      createdNotify: true,
    }),
  );
  const cancel = () => {
    for (const watcher of watchers) watcher.close();
  };
  const deadline = setTimeout(cancel, SILENCE_MS_MAX);
  try {
    const streams = watchers.map((watcher) => watcher[Symbol.asyncIterator]());
    for (const stream of streams) assert((await stream.next()).value?.created, "a watch was not created");
    client.watch.requestProgress();
    const { header } = await client.kv.put(key, unique);
    for (const stream of streams.filter(isNotified))
      assert.equal(
        await valueAt(stream, header.revision),
        unique,
        `a watch has missed revision ${header.revision}`,
      );
    beforeCancel?.();
  } finally {
    clearTimeout(deadline);
    cancel();
  }
}

/**
 * @param {AsyncIterator<import("../../../dist/client/index.js").WatchResponse>} stream
 * @param {number} revision
 * @returns {Promise<string | undefined>} the value of the first event from this revision on
 */
async function valueAt(stream, revision) {
  for (let next = await stream.next(); !next.done; next = await stream.next()) {
    const event = next.value.events.find(({ kv }) => kv.modRevision >= revision);
    if (event !== undefined) return utf8Text(event.kv.value);
  }
  return undefined;
}
