// Closes a rejected connection, and gives the reason in the client's own protocol, because node:tls cannot
// send a TLS alert on request.
//
// A gRPC client gets GOAWAY instead of the server's SETTINGS. It therefore counts the connection as failed
// and moves on to another member; after SETTINGS it would consider the connection healthy, and every call on
// it would fail. A peer speaks HTTP/1.1 and logs the response: ours logs the body, and etcd the status line.
// The status is 401, because 403 would tell a member that it has been removed from the cluster.

import type { Socket } from "node:net";
import { writeUint32 } from "#base";
import { ErrorCode, FRAME_HEADER_BYTES, FrameType, PREFACE, writeFrameHeader } from "../http2/protocol.js";

/** The reason given to a client that does not use TLS. All other reasons concern certificates. */
export const TLS_EXPECTED = "this port expects TLS: use https://";

/**
 * Waits for the first bytes, which reveal the protocol. The owner of `socket` is responsible for the timeout.
 */
export function reject(socket: Socket, reason: string): void {
  // Later data is read and discarded. Unread data would make the kernel reset the connection, and the client
  // could lose the reason.
  socket.once("data", (first: Buffer) => socket.end(rejection(first, reason)));
}

/** @param first the first bytes that the client sent */
export function rejection(first: Buffer, reason: string): Buffer {
  if (first[0] === PREFACE[0] && first[1] === PREFACE[1] && first[2] === PREFACE[2]) return goaway(reason);
  const text = reason.replace(/[^ -~]/g, "?"); // Names in a certificate may contain any character.
  const headers = `Content-Type: text/plain\r\nContent-Length: ${text.length}\r\nConnection: close`;
  return Buffer.from(`HTTP/1.1 401 ${text}\r\n${headers}\r\n\r\n${text}`);
}

export function goaway(reason: string): Buffer {
  const text = Buffer.from(reason);
  const head = Buffer.alloc(FRAME_HEADER_BYTES + 8);
  writeFrameHeader(head, 0, 8 + text.length, FrameType.Goaway, 0, 0);
  writeUint32(head, FRAME_HEADER_BYTES + 4, ErrorCode.InadequateSecurity);
  return Buffer.concat([head, text]);
}
