// Tests what is read from the headers of a request, why they are malformed, and how their memory is counted.

import { expect, test } from "vitest";
import { type Fields, requestFields } from "../../../test/compatibility/http2/raw-client.js";
import { HeaderField } from "../http2/header-field.js";
import { HeaderBlock } from "../http2/hpack-decoder.js";
import { RequestHead } from "./request-head.js";

const headOf = (fields: HeaderField[]): RequestHead =>
  new RequestHead(Object.assign(new HeaderBlock(), { fields }));
const parse = (fields: Fields): RequestHead =>
  headOf(fields.map(([name, value]) => new HeaderField(name, value)));

test("optional fields have defaults, and a content-length may be repeated", () => {
  const required = requestFields().slice(0, 3);
  expect(parse(required)).toMatchObject({ authority: "", encoding: "", timeoutMs: -1, malformed: undefined });
  const length: Fields[number] = ["content-length", "1234"];
  expect(parse([...required, length, length])).toMatchObject({ contentLength: 1234, malformed: undefined });
});

test.each<[string, Fields]>([
  ['field "Upper"', [["Upper", "case"]]],
  ["pseudo-header field :protocol", [[":protocol", "websocket"]]],
  ["connection-specific field upgrade", [["upgrade", "trailers"]]],
  ["te is not trailers", [["te", "gzip"]]],
  ["content-length", [["content-length", "1".repeat(16)]]],
  [
    "content-length twice",
    [
      ["content-length", "0"],
      ["content-length", "1"],
    ],
  ],
  [
    "a pseudo-header field after the fields",
    [
      ["a", "b"],
      [":path", "/"],
    ],
  ],
  [
    "a pseudo-header field occurs twice",
    [
      [":path", "/"],
      [":path", "/"],
    ],
  ],
  [
    "a pseudo-header field is missing",
    [
      [":method", "POST"],
      [":scheme", "http"],
      [":path", ""],
    ],
  ],
])("a malformed request has the reason %j", (reason, fields) => {
  expect(parse(fields).malformed).toBe(reason);
});

test("a method is unknown, rather than its service, if any known path is of that service", () => {
  const response = parse(requestFields("/b/Missing")).unknownMethod(["/a/Get", "/b/Get"]);
  expect(response.toString()).toContain("unknown method Missing for service b");
});

test("headers count once for all of their streams, and a field once for all headers that share it", () => {
  const shared = new HeaderField("token", "x".repeat(867));
  const [a, b] = [headOf([shared]), headOf([shared, new HeaderField("n", "v")])];
  // A field takes 128 bytes beyond its name and value, and each reference to it 16.
  const steps = [
    [a, 1, 1016],
    [a, 1, 0],
    [b, 1, 162],
    [a, -1, 0],
    [a, -1, -16],
    [b, -1, -1162],
  ] as const;
  expect(steps.map(([head, by]) => head.countStream(by))).toEqual(steps.map(([, , bytes]) => bytes));
});
