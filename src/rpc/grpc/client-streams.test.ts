// Tests how a client's connection opens streams: their headers, the calls that wait for one, and its last stream.

import { expect, test } from "vitest";
import { StatusCode } from "#proto";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { ErrorCode, Setting } from "../http2/protocol.js";
import { scriptedClient } from "../testing/scripted-connections.js";
import type { RpcStatusError } from "./call-status.js";
import type { CallOptions } from "./client-connection.js";

const IGNORE = { onMessage: () => {}, onEnd: () => {} };
const limit = (count: number): Buffer => h2.settings([Setting.MaxConcurrentStreams, count]);
const statusOf = (call: Promise<unknown>) => call.catch((error: RpcStatusError) => error.status);
const goaway = h2.frame(h2.GOAWAY, 0, 0, Buffer.alloc(8));

test("each call has its own path, metadata and timeout, whatever the previous one had", async () => {
  const { clock, connection, peer } = await scriptedClient();
  const calls: [string, CallOptions, string][] = [
    ["/a", {}, ""],
    ["/a", { timeoutMs: 5 }, " grpc-timeout=5m"],
    ["/a", {}, ""],
    ["/a", { metadata: [["token", "t"]] }, " token=t"],
    ["/a", {}, ""],
    ["/b", {}, ""],
  ];
  connection.onUnusable = expect.unreachable;
  for (const [path, options] of calls) await connection.stream(path, IGNORE, options);
  expect(await peer.send()).toEqual(
    calls.map(
      ([path, , more], i) =>
        `HEADERS ${2 * i + 1} [:method=POST :scheme=http :path=${path} :authority=member content-type=application/grpc user-agent=etcd-ts te=trailers${more}]`,
    ),
  );
  clock.advance(5);
  expect([connection.group.counters.streamsOpened, clock.pending]).toEqual([6, 1]);
  connection.onUnusable = undefined;
});

test("streams beyond the limit open in order, each time that one ends, and wait without a timer", async () => {
  const { clock, connection, peer } = await scriptedClient();
  await peer.send(limit(1));
  const opened: string[] = [];
  const open = (path: string): void =>
    void connection.stream(path, IGNORE).then(({ id }) => opened.push(`${path} ${id}`));
  for (const path of ["a", "b", "c"]) open(path);
  await peer.send();
  expect([opened, clock.pending]).toEqual([["a 1"], 1]);
  for (const id of [1, 3]) await peer.send(h2.rstStream(id, ErrorCode.Cancel));
  open("d");
  await peer.send(h2.rstStream(5, ErrorCode.Cancel));
  expect(opened).toEqual(["a 1", "b 3", "c 5", "d 7"]);
});

test("a call keeps its place while a lowered limit leaves no stream free", async () => {
  const { connection, peer } = await scriptedClient();
  for (let i = 0; i < 2; i++) await connection.stream("/open", IGNORE);
  await peer.send(limit(1));
  const [first, second] = ["/first", "/second"].map((path) => connection.stream(path, IGNORE));
  for (const id of [1, 3, 5]) await peer.send(h2.rstStream(id, ErrorCode.Cancel));
  expect([(await first).id, (await second).id]).toEqual([5, 7]);
});

test.each([
  ["its deadline", { timeoutMs: 10 }, StatusCode.DeadlineExceeded, "context deadline exceeded"],
  [
    "a signal that was aborted before",
    { signal: AbortSignal.abort() },
    StatusCode.Canceled,
    "context canceled",
  ],
])("a call that waits for a stream ends as unprocessed by %s", async (_what, options, code, message) => {
  const { clock, connection, peer } = await scriptedClient();
  await peer.send(limit(0));
  const status = statusOf(connection.stream("/a", IGNORE, options));
  clock.advance(10);
  expect(await status).toEqual({ code, message, unprocessed: true });
});

test("a call whose signal was aborted before is cancelled at once", async () => {
  const { connection } = await scriptedClient();
  const status = statusOf(connection.unary("/a", Buffer.alloc(0), { signal: AbortSignal.abort() }));
  expect([connection.openStreams, await status]).toMatchObject([0, { code: StatusCode.Canceled }]);
});

test("a connection in the background keeps the process alive only while a call is open", async () => {
  const events: string[] = [];
  const socket = { ref: () => events.push("ref"), unref: () => events.push("unref") };
  const { connection } = await scriptedClient({}, socket);
  const open = () => connection.stream("/a", IGNORE);
  (await open()).cancel();
  const first = await open();
  connection.moveToBackground();
  expect(events).toEqual([]);
  first.cancel();
  const calls = [await open(), await open(), await open()];
  calls[2].cancel();
  calls[0].cancel();
  expect(events).toEqual(["unref", "ref"]);
  calls[1].cancel();
  connection.moveToBackground();
  expect(events).toEqual(["unref", "ref", "unref", "unref"]);
});

test("closing a connection tells the server and the open calls why, but not its owner", async () => {
  const { connection, peer } = await scriptedClient();
  const status = statusOf(connection.unary("/a", Buffer.alloc(0)));
  await peer.send();
  connection.onUnusable = expect.unreachable;
  connection.close();
  expect(await peer.send()).toEqual(["GOAWAY 0 NO_ERROR [the connection was closed here]"]);
  expect(await status).toMatchObject({
    code: StatusCode.Unavailable,
    message: "the connection was closed here",
  });
});

test.each([
  ["a GOAWAY", goaway, "server sent GOAWAY: NO_ERROR", "GOAWAY 0 NO_ERROR []"],
  [
    "HEADERS on an idle stream",
    h2.headers(1),
    "HEADERS on an idle stream",
    "GOAWAY 0 PROTOCOL_ERROR [HEADERS on an idle stream]",
  ],
])(
  "after %s, an idle connection closes, and tells its owner at once",
  async (_what, input, reason, response) => {
    const { connection, peer } = await scriptedClient();
    const reasons: string[] = [];
    connection.onUnusable = (text) => void reasons.push(text);
    expect([await peer.send(input), reasons]).toEqual([[response], [reason]]);
  },
);

test("frames for a call that was cancelled are ignored, however many there are", async () => {
  const { connection, peer } = await scriptedClient();
  (await connection.stream("/a", IGNORE)).cancel();
  await peer.send();
  // With the budget for idle frames used up, a single frame that is charged would close the connection.
  connection.abuse.idleFrames.consume(Number.POSITIVE_INFINITY, 0);
  expect(await peer.send(h2.headers(1), h2.data(1, Buffer.alloc(1)))).toEqual([]);
});
