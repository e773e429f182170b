import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { compareBytes, utf8 } from "#base";
import { parseEndpoint } from "./endpoint.js";
import { OPEN_END, prefixEnd, rangeOf, rangeRequest } from "./range.js";

describe("ranges", () => {
  test("of a prefix hold exactly the keys that start with it", async () => {
    const bytes = fc.uint8Array({ minLength: 1, maxLength: 4 }).map((a) => a.map((b) => (b > 128 ? 255 : b)));
    await fc.assert(
      fc.property(bytes, bytes, (prefix, key) => {
        const end = prefixEnd(prefix);
        const inside = compareBytes(key, prefix) >= 0 && (end === OPEN_END || compareBytes(key, end) < 0);
        const starts = key.length >= prefix.length && prefix.every((byte, i) => key[i] === byte);
        expect(inside).toBe(starts);
      }),
    );
  });

  test("do not modify the prefix, even if it is a Buffer", () => {
    const prefix = Buffer.from("a/");
    expect(rangeOf(prefix, { prefix: true })).toEqual({ key: Buffer.from("a/"), end: utf8("a0") });
  });

  test("of an empty key cover all keys", () => {
    expect(rangeOf("", { prefix: true })).toEqual({ key: OPEN_END, end: OPEN_END });
    expect(rangeOf("", { fromKey: true })).toEqual({ key: OPEN_END, end: OPEN_END });
  });

  test("do not request the default sort order", () => {
    expect(rangeRequest("a", { sort: { order: "ascend" } }).sortOrder).toBe(0);
    expect(rangeRequest("a", { sort: { order: "ascend", by: "mod" } })).toMatchObject({
      sortOrder: 1,
      sortTarget: 3,
    });
  });
});

describe("endpoints", () => {
  test.each([
    ["127.0.0.1:2379", { kind: "tcp", host: "127.0.0.1", port: 2379, tls: false }],
    ["http://localhost:1", { kind: "tcp", host: "localhost", port: 1, tls: false }],
    ["https://[::1]:2379", { kind: "tcp", host: "::1", port: 2379, tls: true }],
    ["unix:///tmp/s", { kind: "unix", path: "/tmp/s", tls: false }],
    ["unix://localhost:m1", { kind: "unix", path: "localhost:m1", tls: false }],
  ])("%s", (text, target) => {
    expect(parseEndpoint(text)).toEqual(target);
    const typed = ` ${text.replace(/^\w+(?=:\/\/)/, (scheme) => scheme.toUpperCase())} `;
    expect(parseEndpoint(typed)).toEqual(target);
  });

  test("need a port", () => {
    expect(() => parseEndpoint("localhost")).toThrow("missing port in address");
  });
});
