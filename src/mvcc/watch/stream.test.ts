// Tests how a stream ends watchers, and how it sends responses whole, in fragments or in pieces.

import { describe, expect, test } from "vitest";
import { WireWriter } from "#base";
import { pullAll, specOf, TestHub } from "../testing/test-hub.js";
import { WatchStream } from "./stream.js";
import { decodeResponse, pullResponse, responseText } from "./testkit.js";

test("a closed stream takes no watcher and no response", () => {
  const kit = new TestHub();
  const stream = kit.watch("k");
  stream.close();
  stream.refuse("too late");
  expect([stream.create(specOf("k")), kit.hub.watchers, pullAll(stream)]).toEqual([undefined, 0, []]);
});

test("a stream announces its output once, and again after it was found empty", () => {
  const kit = new TestHub();
  let announced = 0;
  const stream = new WatchStream(kit.hub, () => announced++, 0);
  stream.create(specOf("k"));
  kit.put("kk");
  expect([announced, pullAll(stream), kit.hub.eventsTotal]).toEqual([1, ["created", "2x2"], 2]);
  kit.put("k");
  expect(announced).toBe(2);
});

test("a stream replays while its watcher still needs the revision at which it was created", () => {
  const kit = new TestHub();
  kit.put("k");
  const stream = kit.watch("k", { startRevision: 2 });
  expect([stream.isReplaying, kit.read(stream), stream.isReplaying]).toEqual([true, ["2"], false]);
});

test.each([
  [0, 2],
  [7, 7],
])("a watcher from revision %i that is refused twice is told to resume at %i", (startRevision, resumeAt) => {
  const stream = new TestHub().watch("k");
  stream.refuseTwice("denied", startRevision);
  expect([pullResponse(stream)!, pullResponse(stream)!].map(responseText)).toEqual([
    'rev=1 id=-1 created canceled reason="denied"',
    `rev=1 id=-1 canceled compact_revision=${resumeAt} reason="denied"`,
  ]);
});

test.each([
  { client: "reads each response", isReading: true, compactions: 1000 },
  { client: "sends without reading", isReading: false, compactions: 1 },
])("a client that $client gets each rejection, and its queue stays small", ({ isReading, compactions }) => {
  const stream = new TestHub().watch("k");
  const texts: string[] = [];
  const read = (): void => {
    for (let next = pullResponse(stream); next !== undefined; next = pullResponse(stream))
      texts.push(responseText(next));
  };
  for (let i = 0; i < 1000; i++) {
    stream.refuseTwice(`leases=${i}`, i);
    if (isReading) read();
  }
  expect(stream.proportionalBytes).toBeLessThan(1000);
  read();
  const countOf = (word: string): number => texts.filter((text) => text.includes(word)).length;
  expect({ rejections: countOf("created"), compactions: countOf("compact_revision") }).toEqual({
    rejections: 1000,
    compactions,
  });
});

test("unread rejections share their memory, but each has its own reason and revision", () => {
  const kit = new TestHub();
  const stream = kit.watch("k");
  const reasonOf = (i: number): string => (i % 2 === 0 ? "denied" : "expired");
  for (let i = 0; i < 1000; i++) stream.refuse(reasonOf(i));
  kit.put("other");
  stream.refuse("denied");
  expect(stream.proportionalBytes).toBeLessThan(1000);
  for (let i = 0; i < 1000; i++)
    expect(responseText(pullResponse(stream)!)).toBe(`rev=1 id=-1 created canceled reason="${reasonOf(i)}"`);
  expect(responseText(pullResponse(stream)!)).toBe('rev=2 id=-1 created canceled reason="denied"');
});

test("a revoked watcher gets the reason, and none of the events that were gathered for it", () => {
  const kit = new TestHub();
  const stream = kit.watch("k");
  kit.hub.onEvents(kit.batch("k"));
  stream.revoke(stream.watchers.get(0n)!, "denied");
  kit.hub.flush();
  expect(responseText(pullResponse(stream)!)).toBe('rev=2 id=0 canceled reason="denied"');
  expect([pullAll(stream), kit.hub.watchers]).toEqual([[], 0]);
});

test("the size of the next response is known unless it may be fragmented", () => {
  const kit = new TestHub();
  const streams = [kit.watch("k"), kit.watch("k", { fragment: true }), kit.watch("other")];
  kit.put("kk");
  expect(streams.map(({ wholeBytes }) => wholeBytes)).toEqual([30, 0, 0]);
});

// The header and the ID take 6 bytes, the flag 2, and each event 15.
test.each([
  [52, "abc", ["2x3"]],
  [51, "abc", ["2x2 ...", "2"]],
  [39, "abc", ["2x2 ...", "2"]],
  [38, "abc", ["2 ...", "2 ...", "2"]],
  [36, "ab", ["2 ...", "2"]],
])("a fragment stays below %i bytes, with its header, ID and flag: %s", (fragmentBytes, keys, responses) => {
  const kit = new TestHub({ fragmentBytes });
  const stream = kit.watch("a-z", { fragment: true, watchId: 1n });
  kit.put(keys);
  expect(pullAll(stream)).toEqual(responses);
});

describe("a response of three events that take 140 000 bytes each", () => {
  const BYTES = 3 * 140_000;

  function queued(queueBytesMax: number, fragment = false) {
    const kit = new TestHub({ queueBytesMax });
    const stream = kit.watch("a-z", { fragment });
    kit.put("abc", 140_000 - 21);
    return { hub: kit.hub, stream };
  }

  test("is encoded in steps before it is sent, if it fits into a queue", () => {
    const { stream } = queued(BYTES);
    expect([stream.prepareStep(), stream.prepareStep()]).toEqual([true, false]);
    stream.next(new WireWriter());
    expect([stream.body.length, stream.missingBytes, stream.prepareStep()]).toEqual([BYTES, 0, false]);
  });

  test("is not encoded in advance if it may be fragmented", () => {
    expect(queued(BYTES, true).stream.prepareStep()).toBe(false);
  });

  test("is sent in pieces if it is larger than a queue, and stays queued until the last one", () => {
    const { hub, stream } = queued(BYTES - 1);
    const out = new WireWriter();
    const state = () => [stream.missingBytes, stream.queued, hub.pendingEvents, hub.eventsTotal];
    out.raw(new Uint8Array(300_000));
    expect([stream.prepareStep(), stream.next(out), stream.body.length]).toEqual([false, true, 0]);
    expect(state()).toEqual([140_000, 1, 1, 2]);
    stream.nextPiece(out);
    expect(state()).toEqual([0, 0, 0, 3]);
    expect(decodeResponse(out.view().subarray(300_000)).events.map(({ kv }) => kv.key)).toEqual([
      "a",
      "b",
      "c",
    ]);
  });
});

test("each of two responses that are sent in pieces starts with its own first event", () => {
  const kit = new TestHub({ queueBytesMax: 1000 });
  const stream = kit.watch("a-z");
  for (const revision of [2, 3]) {
    kit.put("ab", 140_000);
    expect(pullAll(stream)).toEqual([`${revision}x2`]);
  }
});

test("a small response is sent whole, even if it is larger than a queue", () => {
  const kit = new TestHub({ queueBytesMax: 10 });
  const stream = kit.watch("k", {}, 2);
  kit.put("kk");
  expect([stream.prepareStep(), stream.next(new WireWriter()), stream.missingBytes]).toEqual([
    false,
    true,
    0,
  ]);
});
