import { describe, expect, test } from "vitest";
import { StreamResponse } from "./stream-response.js";

/** What a response comes to when its bytes arrive `step` at a time. */
function read(text: string, step: number) {
  const response = new StreamResponse();
  let body = "";
  for (let at = 0; at < text.length; at += step) {
    const piece = text.slice(at, at + step);
    // A buffer that is read into has old bytes behind the new ones.
    const bytes = Buffer.from(`${piece}\r\n\r\nold`, "latin1");
    body += bytes.toString("latin1", 0, response.extractBody(bytes, piece.length));
  }
  return { status: response.status, body, hasEnded: response.hasEnded };
}

const CHUNKED = "HTTP/1.1 200 OK\r\nX-Server-Version: 3.7.1\r\nTransfer-Encoding: chunked\r\n\r\n";

describe("a response is parsed the same wherever its bytes are split", () => {
  test.each([
    ["a header alone", CHUNKED, 200, "", false],
    ["half of a header", "HTTP/1.1 200 OK\r\nX", 0, "", false],
    [
      "chunks",
      `${CHUNKED}3\r\nabc\r\n0000000A\r\n0\r\n\r\n56789\r\nb\r\nhalf`,
      200,
      "abc0\r\n\r\n56789half",
      false,
    ],
    ["a chunk with an extension", `${CHUNKED}2;a=fe\r\nab\r\n1\r\nc\r\n`, 200, "abc", false],
    ["the last chunk", `${CHUNKED}1\r\na\r\n0\r\nTrailer: 1\r\n\r\n`, 200, "a", true],
    ["a length", "HTTP/1.1 410 Gone\r\ncontent-length: 7\r\n\r\nremoved member", 410, "removed", true],
    ["no body", "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", 404, "", true],
    ["a body up to the end of the connection", "HTTP/1.0 200 OK\r\n\r\n0\r\n\r\n", 200, "0\r\n\r\n", false],
  ])("%s", (_, text, status, body, hasEnded) => {
    for (let step = 1; step <= text.length; step++)
      expect(read(text, step)).toEqual({ status, body, hasEnded });
  });
});

test.each([
  ["TLS in the place of HTTP", "\x15\x03\x01\x00\x02\x02\x0a", "malformed HTTP response"],
  ["a header without a status", "HTTP/1.1 OK\r\n\r\n", "malformed HTTP response"],
  ["a header without an end", `HTTP/1.1 200 OK\r\n${"a: b\r\n".repeat(3000)}\r\n`, "does not end"],
  ["a chunk without a size", `${CHUNKED}\r\nabc`, "invalid byte in chunk length"],
  ["a chunk of an impossible size", `${CHUNKED}ffffffffffffffff\r\n`, "invalid byte in chunk length"],
  ["a chunk that is longer than its size", `${CHUNKED}1\r\nabc\r\n`, "malformed chunked encoding"],
])("%s is rejected", (_, text, reason) => {
  for (const step of [1, 5, text.length]) expect(() => read(text, step)).toThrow(reason);
});
