// Tests the sweep's timer, the counters, and which connections a group closes to free memory.

import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { BUDGETS } from "../budgets.js";
import { recordedLog } from "../testing/scripted-connections.js";
import { ConnectionGroup, type GroupedConnection } from "./connection-group.js";
import { OutputBuffer, takeLargeBuffer } from "./output-buffer.js";

const UNIT = BUDGETS.streamQueueHighBytes;

function newGroup() {
  const clock = new ManualClock();
  const { log, logger } = recordedLog();
  const group = new ConnectionGroup(clock, logger);
  const events: string[] = [];
  const join = (name: string, properties: object = {}): GroupedConnection => {
    const connection = {
      sweep: (second: number) => void events.push(`${name} swept at ${second}`),
      cut: (reason: string, detail: string) => void events.push(`${name} cut for ${reason}: ${detail}`),
      ...properties,
    } as GroupedConnection;
    group.add(connection);
    return connection;
  };
  return { clock, events, group, join, log };
}

test("one timer sweeps all connections once a second, and no timer outlives the last of them", () => {
  const { clock, events, group, join } = newGroup();
  const [a, b] = [join("a"), join("b")];
  clock.advance(1000);
  group.remove(a);
  group.remove(a);
  clock.advance(1000);
  expect(events).toEqual(["a swept at 1", "b swept at 1", "b swept at 2"]);
  group.deadlines.arm({ dueAt: 0, slot: undefined, slotIndex: 0, onDeadline: () => {} }, clock.now() + 10);
  group.remove(b);
  expect(clock.pending).toBe(0);
});

test.each([
  ["closes the last connection leaves no timer", false, 0],
  ["replaces the last connection leaves one timer", true, 1],
])("a sweep that %s", (_what, isReplaced, timers) => {
  const { clock, group, join } = newGroup();
  const closing = join("a", {
    sweep: () => {
      group.remove(closing);
      if (isReplaced) join("b");
    },
  });
  clock.advance(1000);
  expect(clock.pending).toBe(timers);
});

test("closed connections are counted by reason, and input by the byte", () => {
  const { group } = newGroup();
  const seen: number[] = [];
  group.afterRead = () => void seen.push(group.counters.bytesRead);
  for (const reason of ["idle-frames", "header-block", "idle-frames"] as const)
    group.noteCut("@", reason, "");
  for (const bytes of [3, 4]) group.onRead(bytes);
  expect(Object.fromEntries(group.counters.cuts)).toEqual({ "idle-frames": 2, "header-block": 1 });
  expect(seen).toEqual([3, 7]);
});

test.each([
  [0, 0, []],
  [3, 0, ["b2"]],
  [4, 0, ["b2", "a"]],
  [100, 0, ["b2", "a", "b1", "c"]],
  [100, 3, ["b2", "a"]],
])("to shed %i units and spare %i, the connections %j are closed", (units, spared, names) => {
  const { events, group, join } = newGroup();
  join("b2", { account: { client: "b" }, heldBytes: 3 * UNIT });
  join("c", { heldBytes: UNIT });
  join("light", { account: { client: "b" }, heldBytes: UNIT - 1 });
  join("a", { account: { client: "a" }, heldBytes: 4 * UNIT });
  join("b1", { account: { client: "b" }, heldBytes: 2 * UNIT });
  expect(group.shed(units * UNIT, spared * UNIT, ({ heldBytes }) => heldBytes)).toBe(names.length);
  expect(events).toEqual(names.map((name) => `${name} cut for queued-bytes: the server is short of memory`));
});

test("as a last resort, light connections are closed too, but only for an unfinished upload", () => {
  const { events, group, join } = newGroup();
  join("uploading", { heldBytes: BUDGETS.frameBytes, isUploading: true });
  join("idle, with TLS buffers", { heldBytes: UNIT - 1, isUploading: false });
  const shed = (isLastResort: boolean) => group.shed(UNIT, 0, ({ heldBytes }) => heldBytes, isLastResort);
  expect([shed(false), shed(true)]).toEqual([0, 1]);
  expect(events).toEqual(["uploading cut for queued-bytes: the server is short of memory"]);
});

test("when too much output is queued, the sweep closes enough of the connections that do not read", () => {
  const { clock, group, join, log } = newGroup();
  join("a", { account: { client: "reader" }, unread: false, sender: { queuedBytes: 9 * UNIT } });
  join("b", { account: { client: "stalled" }, unread: true, sender: { queuedBytes: 2 * UNIT } });
  join("c", { account: { client: "lighter" }, unread: true, sender: { queuedBytes: UNIT } });
  group.queuedBytes = BUDGETS.queuedBytesTotal;
  clock.advance(1000);
  expect(log).toEqual([]);
  group.queuedBytes++;
  clock.advance(1000);
  expect(log).toEqual([
    ["disconnecting the client that holds the most memory", { client: "stalled", "held-bytes": 2 * UNIT }],
  ]);
});

test("the pooled output buffers are freed with the last connection", () => {
  const { group, join } = newGroup();
  const out = new OutputBuffer({} as never);
  out.reserve(BUDGETS.outputLargeBytes);
  const pooled = out.buf;
  out.discard();
  group.remove(join("a"));
  expect(takeLargeBuffer() === pooled).toBe(false);
});
