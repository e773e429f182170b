// Tests how the wrappers of Node's undocumented APIs behave on a Node that has changed them. With the real APIs,
// they are tested in tls/ and net/.

import { EventEmitter } from "node:events";
import type { Server } from "node:http";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import type { TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import {
  clientVerificationError,
  closeOnTlsError,
  keepHttpPaused,
  reviewServerVerification,
  startHttpTimeouts,
} from "./node-internals.js";

const OBJECTION = new Error("unable to verify the first certificate");
const socketWith = (handle: object | null): TLSSocket => ({ _handle: handle }) as unknown as TLSSocket;

test.each([
  ["no handle", null],
  ["a handle without verifyError", {}],
  ["an undefined verdict", { verifyError: () => undefined }],
  ["a verdict of another type", { verifyError: () => 0 }],
])("with %s, no client counts as verified", (_what, handle) => {
  const socket = socketWith(handle);
  reviewServerVerification(socket, () => true);
  expect(() => clientVerificationError(socket)).toThrow(
    `Node ${process.version} does not report whether the certificate was verified`,
  );
});

test.each([
  ["a verified certificate stays verified", null, false, undefined],
  ["an objection stands unless it is overruled", OBJECTION, false, OBJECTION],
  ["an objection may be overruled", OBJECTION, true, undefined],
])("in a review, %s", (_what, verdict, isAcceptable, error) => {
  const socket = socketWith({ verifyError: () => verdict });
  reviewServerVerification(socket, () => isAcceptable);
  expect(clientVerificationError(socket)).toBe(error);
});

test("a TLS error after the handshake destroys the socket", () => {
  const socket = new PassThrough();
  closeOnTlsError(socket as unknown as TLSSocket);
  socket.emit("_tlsError", new Error("bad record mac"));
  expect(socket.destroyed).toBe(true);
});

test.each([false, true])("the timeouts of an HTTP server are started unless it listens (%s)", (listening) => {
  let starts = 0;
  const server = Object.assign(new EventEmitter(), { listening }).on("listening", () => starts++);
  startHttpTimeouts(server as Server);
  expect(starts).toBe(listening ? 0 : 1);
});

test.each([
  [true, 0],
  [false, 1],
])(
  "a late resume is followed by a pause only if the socket is paused again (flowing: %s)",
  (readableFlowing, count) => {
    let pauses = 0;
    const socket = Object.assign(new EventEmitter(), { readableFlowing }).on("pause", () => pauses++);
    keepHttpPaused(socket as Socket);
    socket.emit("resume");
    expect(pauses).toBe(count);
  },
);
