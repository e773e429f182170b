import { fromBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { allocateWithHeadroom } from "#base";
import { internalpb } from "./generated.js";
import { Operation } from "./operations.js";
import { encodeCaller, ParsedRequest, parseRequest, wrapRequest } from "./raft-request.js";

describe("InternalRaftRequest", () => {
  test("wraps a client's bytes so that the generated codec reads them, and reads itself back", async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 0x4000, max: 0x7fff }),
        fc.integer({ min: 1, max: 2 ** 48 - 1 }),
        fc.uint8Array({ maxLength: 300 }),
        fc.option(fc.string({ minLength: 1, maxLength: 200 }), { nil: "" }),
        (prefix, counter, value, username) => {
          const body = new Uint8Array([0x0a, 1, 0x6b, 0x12, ...varint(value.length), ...value]);
          const caller = username === "" ? new Uint8Array(0) : encodeCaller(username, 70_000);
          const data = wrapRequest(prefix, counter, caller, Operation.Put.field, body, 0, body.length);
          const theirs = fromBinary(internalpb.InternalRaftRequestSchema, data);
          expect(theirs.header?.ID).toBe((BigInt(prefix) << 48n) | BigInt(counter));
          expect(theirs.header?.username).toBe(username);
          expect(Array.from(theirs.put?.value ?? [])).toEqual(Array.from(value));
          const parsed = new ParsedRequest();
          parseRequest(data, parsed);
          expect(parsed).toMatchObject({
            prefix,
            counter,
            username,
            authRevision: username === "" ? 0 : 70_000,
            field: Operation.Put.field,
            end: data.length,
          });
          expect(Array.from(data.subarray(parsed.start, parsed.end))).toEqual(Array.from(body));
        },
      ),
    );
  });

  test("prepends the header to a long request in place the first time, and copies the request the next time", () => {
    const body = allocateWithHeadroom(70_000).fill(7);
    const wrap = (counter: number) =>
      wrapRequest(0x4001, counter, new Uint8Array(0), Operation.Put.field, body, 0, body.length);
    const [first, second] = [wrap(1), wrap(2)];
    expect([first.buffer === body.buffer, second.buffer === body.buffer]).toEqual([true, false]);
    for (const [data, counter] of [
      [first, 1],
      [second, 2],
    ] as const) {
      const parsed = new ParsedRequest();
      parseRequest(data, parsed);
      expect(parsed).toMatchObject({ prefix: 0x4001, counter, field: Operation.Put.field, end: data.length });
      expect(body.equals(data.subarray(parsed.start))).toBe(true);
    }
  });

  test("wraps operations with large field numbers and empty bodies", () => {
    const data = wrapRequest(
      0x4001,
      7,
      new Uint8Array(0),
      Operation.ClusterVersionSet.field,
      new Uint8Array(0),
      0,
      0,
    );
    expect(fromBinary(internalpb.InternalRaftRequestSchema, data).clusterVersionSet).toBeDefined();
  });
});

test("every operation has the number and the message of etcd's schema", () => {
  const { fields } = internalpb.InternalRaftRequestSchema;
  const messages = new Map(fields.map((field) => [field.number, field.message?.typeName]));
  for (const { field, schema } of Object.values(Operation)) expect(messages.get(field)).toBe(schema.typeName);
});

function varint(n: number): number[] {
  return n < 0x80 ? [n] : [(n & 0x7f) | 0x80, n >>> 7];
}
