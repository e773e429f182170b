// `Reply`, an HTTP response of the peer port as a plain value. Handlers return one, and the server writes it.

import type { OutgoingHttpHeaders, ServerResponse } from "node:http";

export interface Reply {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly body: string | Uint8Array;
}

/** Builds a plain-text error response in the format of Go's HTTP server. */
export function textReply(status: number, text: string, headers: OutgoingHttpHeaders = {}): Reply {
  const type = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" };
  return { status, headers: { ...type, ...headers }, body: `${text}\n` };
}

export function okReply(type: string, body: string | Uint8Array): Reply {
  return { status: 200, headers: { "Content-Type": type }, body };
}

export const NO_CONTENT: Reply = { status: 204, headers: {}, body: "" };

export function writeReply(response: ServerResponse, { status, headers, body }: Reply): void {
  response.writeHead(
    status,
    status === 204 ? headers : { ...headers, "Content-Length": Buffer.byteLength(body) },
  );
  response.end(body);
}
