// Accepts HTTP/1.1 requests whose lines end in LF instead of CRLF, as happens when they are typed into a
// terminal or written by a shell script. Go's HTTP server accepts them, but node:http does not, so this file
// rewrites the line endings. Only the first request of a connection is rewritten, so it also gets
// `Connection: close`.

import { BUDGETS } from "../budgets.js";

const CR = 0x0d;
const LF = 0x0a;

/**
 * Returns the first bytes of a connection as the HTTP server should see them, or undefined if more bytes are
 * needed to decide.
 */
export function readableRequest(seen: Buffer): Buffer | undefined {
  if (seen.length > BUDGETS.typedHeadBytes) return seen;
  const lineEnd = seen.indexOf(LF);
  if (lineEnd < 0) return undefined;
  if (seen[lineEnd - 1] === CR) return seen;
  const [head] = /^.*?\n\r?\n/s.exec(seen.toString("latin1")) ?? [];
  if (head === undefined) return undefined;
  const lines = head.trimEnd().split(/\r?\n/);
  const rewritten = [...lines, "Connection: close", "", ""].join("\r\n");
  return Buffer.concat([Buffer.from(rewritten, "latin1"), seen.subarray(head.length)]);
}
