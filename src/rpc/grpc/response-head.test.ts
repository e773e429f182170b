// Tests what is read from the headers and trailers of a response, and why they are malformed.

import { expect, test } from "vitest";
import { StatusCode } from "#proto";
import { HeaderField } from "../http2/header-field.js";
import { HeaderBlock } from "../http2/hpack-decoder.js";
import { ResponseHead } from "./response-head.js";

function parse(values: Record<string, string>, oversize = false): ResponseHead {
  const fields = Object.entries(values).map(([name, value]) => new HeaderField(name, value));
  return new ResponseHead(Object.assign(new HeaderBlock(), { fields, oversize }));
}

test.each([
  [{ Upper: "case" }, { malformed: 'field "Upper"' }],
  [{ ":status": "x200" }, { malformed: ":status" }],
  [{ ":status": "200x" }, { malformed: ":status" }],
  [{ ":path": "/" }, { malformed: "pseudo-header field :path" }],
  [{ upgrade: "h2c" }, { malformed: "connection-specific field upgrade" }],
  [{ "content-length": "1234" }, { contentLength: 1234 }],
  [{ "content-length": "+1" }, { contentLength: -1 }],
  [{ "content-length": "1e3" }, { contentLength: -1 }],
  [{ "grpc-status": "1e1" }, { grpcStatus: StatusCode.Unknown }],
])("the field %j is read as %j", (fields, expected) => {
  expect(parse(fields)).toMatchObject(expected);
});

test("a header list that exceeds the limit is malformed", () => {
  expect(parse({ ":status": "200" }, true).malformed).toBe("the header list is too large");
});

test.each([
  [{ "content-type": "application/grpc" }, "application/grpc"],
  [{}, ""],
])("an HTTP error with the fields %j fails the call", (fields, type) => {
  expect(parse({ ":status": "503", ...fields }).httpFailure()).toMatchObject({
    code: StatusCode.Unavailable,
    message: `unexpected HTTP status code received from server: 503; transport: received unexpected content-type "${type}"`,
  });
});
