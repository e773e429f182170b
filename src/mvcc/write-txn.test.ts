import { expect, test } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { DeleteRangeRequest, PutRequest } from "#proto";
import { Store } from "./store.js";
import { TestBackend } from "./testing/memory-backend.js";
import { TestLeases } from "./testing/session.js";
import { WatchHub, WatchStream } from "./watch/index.js";
import { pullResponse, responseText } from "./watch/testkit.js";

test("a delete with too many events cancels its watcher, which gets no part of it", () => {
  const store = new Store(new TestBackend(), { leases: new TestLeases() });
  store.restore();
  const options = { fragmentBytes: 2 ** 20, progressIntervalMs: 600_000, revisionBytesMax: 1000 };
  const hub = new WatchHub(store, { random: new SeededRandom(1), ...options });
  store.publishTo(hub);
  for (const key of "abcdef") store.applyPut(Object.assign(new PutRequest(), { key: utf8(key) }), undefined);
  const range = { key: utf8("a"), rangeEnd: utf8("z") };
  const stream = new WatchStream(hub, () => {}, 0);
  const flags = { noPut: false, noDelete: false, prevKv: false, progressNotify: false, fragment: false };
  stream.create({ ...range, ...flags, startRevision: 0, watchId: 0n });
  pullResponse(stream);
  store.applyDeleteRange(Object.assign(new DeleteRangeRequest(), range), undefined);
  hub.syncStep(stream);
  expect(responseText(pullResponse(stream)!)).toBe("rev=0 id=0 canceled compact_revision=9");
  expect(pullResponse(stream)).toBeUndefined();
});
