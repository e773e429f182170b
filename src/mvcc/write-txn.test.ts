// Tests what a revision tells the leases and the watch hub, and which records a write reads.

import { describe, expect, test, vi } from "vitest";
import { printable, utf8, WireWriter } from "#base";
import { GrowingClaim } from "./free-memory.js";
import type { EventSink, Leases } from "./ports.js";
import { applyDeleteRange } from "./testing/at-once.js";
import { TestMemory } from "./testing/memory.js";
import { parseDelete, parsePut } from "./testing/requests.js";
import { applyAll, pausesOf, storeAfter, TEN_PUTS, txnOf } from "./testing/stores.js";
import type { EventBatch } from "./watch/events.js";

test("the leases hear only of keys whose lease changes", () => {
  const calls: string[] = [];
  const leases: Leases = {
    exists: () => true,
    attach: (id, key) => calls.push(`attach ${printable(key)} to ${id}`),
    detach: (id, key) => calls.push(`detach ${printable(key)} from ${id}`),
  };
  storeAfter(["put a", "put a lease=1", "put a lease=1", "put a lease=2", "put a", "del a"], { leases });
  expect(calls).toEqual(["attach a to 1", "detach a from 1", "attach a to 2", "detach a from 2"]);
});

test.each([
  ["k0 x", new WireWriter(), 0],
  ["k0 x prev", undefined, 0],
  ["k0 prev ignore_value", undefined, 1],
])("`put %s` reads the previous record only to keep it or to return it to a client", (put, out, count) => {
  const { store, backend } = storeAfter(TEN_PUTS);
  const reads = vi.spyOn(backend, "readRevision");
  store.applyPut(parsePut(put.split(" ")), out);
  expect(reads).toHaveBeenCalledTimes(count);
});

test("a delete that finds no key has an empty response", () => {
  const out = new WireWriter();
  const { store } = storeAfter([]);
  applyDeleteRange(store, parseDelete(["a"]), out);
  expect(out.length).toBe(0);
});

test("a revocation deletes the live ones of its keys in key order, and in steps", () => {
  const { store, backend } = storeAfter([...TEN_PUTS, "del k5"], { stepKeys: () => 2 });
  expect(pausesOf(store.deleteKeys(["k7", "k5", "missing", "k1"].map(utf8)))).toBe(3);
  expect(backend.rows.slice(11).map(({ value }) => printable(value.subarray(2)))).toEqual(["k1", "k7"]);
});

describe("the events of a revision", () => {
  function listening(fields: Partial<EventSink> = {}) {
    const { store } = storeAfter([], { stepKeys: () => 1 });
    const heard: string[] = [];
    const note = (how: string, { events, isPartial }: EventBatch): void =>
      void heard.push(`${how}: ${isPartial ? "partial " : ""}[${events.map(({ key }) => printable(key))}]`);
    const sink = {
      wantsEvents: true,
      onEvents: (batch: EventBatch) => note("at once", batch),
      *onEventsInSteps(batch: EventBatch) {
        yield note(`in steps at ${store.currentRevision}`, batch);
      },
      ...fields,
    };
    store.publishTo(sink);
    return { store, sink, heard };
  }

  test("are passed on in steps if there are several, before the revision becomes the current one", () => {
    const { store, heard } = listening();
    applyAll(store, ["put a", "put b; del a", "put c"]);
    expect(heard).toEqual(["at once: [a]", "in steps at 2: [b,a]", "at once: [c]"]);
  });

  test.each([true, false])(
    "are left out if a watcher comes or goes between the steps (at first: %s)",
    (wants) => {
      const { store, sink, heard } = listening({ wantsEvents: wants });
      const steps = store.txn(txnOf("put a; put b"), undefined);
      steps.next();
      sink.wantsEvents = !wants;
      pausesOf(steps);
      expect(heard).toEqual(["at once: partial []"]);
    },
  );

  test("are left out if their memory is denied, and the next revision claims anew", () => {
    const { store, heard } = listening({ revisionClaim: new GrowingClaim(new TestMemory(0), 200) });
    applyAll(store, ["put a; put b; put c", "put d; put e"]);
    expect(heard).toEqual(["at once: partial []", "in steps at 2: [d,e]"]);
  });

  test("do not include those of a write that was abandoned for a snapshot", () => {
    const { store, heard } = listening();
    store.txn(txnOf("put a; put b"), undefined).next();
    store.restore(storeAfter([]).backend);
    applyAll(store, ["put c"]);
    expect(heard).toEqual(["at once: [c]"]);
  });
});
