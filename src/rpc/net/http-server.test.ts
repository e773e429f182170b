// Tests how the HTTP server counts pipelined requests, with simulated connections. listener.test.ts sends real
// ones.

import { EventEmitter, once } from "node:events";
import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { turns } from "#testing";
import { BUDGETS } from "../budgets.js";
import { BoundedHttpServer } from "./http-server.js";

const AT_ONCE = BUDGETS.pipelinedRequests;

/** Returns a server on which two requests may wait, and the responses that it has begun. */
function serving() {
  const begun: EventEmitter[] = [];
  const server = new BoundedHttpServer({}, (_, response) => begun.push(response), 2);
  const send = (count: number, socket = new PassThrough()): PassThrough => {
    for (let i = 0; i < count; i++) server.emit("request", { socket }, new EventEmitter());
    return socket;
  };
  const finish = async (count: number): Promise<void> => {
    for (const response of begun.splice(0, count)) response.emit("finish");
    await turns(2);
  };
  return { begun, send, finish };
}

test("headers have 10 s, less the interval of 250 ms at which Node checks them", () => {
  expect(new BoundedHttpServer({}, () => {}).headersTimeout).toBe(9750);
});

test("a finished response makes room for the next request at once", async () => {
  const { begun, send } = serving();
  const socket = send(AT_ONCE);
  begun[0].emit("finish");
  send(1, socket);
  expect([begun.length, socket.isPaused()]).toEqual([AT_ONCE + 1, false]);
});

test("a connection is read again only when none of its requests waits", async () => {
  const { send, finish } = serving();
  const socket = send(AT_ONCE + 2);
  let resumes = 0;
  socket.on("resume", () => resumes++);
  await finish(1);
  expect([resumes, socket.isPaused()]).toEqual([0, true]);
  await finish(1);
  expect([resumes, socket.isPaused()]).toEqual([1, false]);
});

test("requests that have waited and were served count against no limit", async () => {
  const { begun, send, finish } = serving();
  const socket = send(AT_ONCE + 2);
  await finish(AT_ONCE);
  await finish(2);
  send(AT_ONCE + 2, socket);
  expect([begun.length, socket.destroyed]).toEqual([AT_ONCE, false]);
});

test("the waiting requests of a closed connection are dropped, and make room for those of others", async () => {
  const { begun, send, finish } = serving();
  await once(send(AT_ONCE + 2).destroy(), "close");
  await finish(AT_ONCE);
  expect(begun).toEqual([]);
  expect(send(AT_ONCE + 2).destroyed).toBe(false);
});

test("a connection that exceeds the limit gives its places back at once, and takes no more", () => {
  const { send } = serving();
  expect(send(AT_ONCE + 5).destroyed).toBe(true);
  expect(send(AT_ONCE + 2).destroyed).toBe(false);
});
