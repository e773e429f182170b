import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { WireError } from "#base";
import { rpcpb } from "./generated.js";
import { Operation } from "./operations.js";
import { withoutMisreadFields } from "./strict.js";

const GRANT = rpcpb.LeaseGrantRequestSchema;
const WATCH = rpcpb.WatchRequestSchema;

function hex(text: string): Uint8Array {
  return Buffer.from(text.replaceAll(" ", ""), "hex");
}

describe("withoutMisreadFields", () => {
  test("returns a valid message unchanged, unknown fields included", () => {
    const message = create(WATCH, {
      requestUnion: { case: "createRequest", value: { key: hex("61"), filters: [0, 1], watchId: -1n } },
    });
    const bytes = Buffer.concat([toBinary(WATCH, message), hex("a0 06 01")]);
    expect(withoutMisreadFields(WATCH, bytes)).toBe(bytes);
  });

  test("accepts repeated numbers, packed or not", () => {
    const bytes = hex("0a 06 2a 02 00 01 28 01");
    expect(withoutMisreadFields(WATCH, bytes)).toBe(bytes);
  });

  test.each([
    ["a number sent as a string", "0a 02 08 01 10 07", "10 07"],
    ["a number sent as a group", "0b 08 05 0c 10 07", "10 07"],
    ["a number sent as fixed64", "09 0102030405060708 10 07", "10 07"],
    ["nothing but that", "0d 01020304", ""],
  ])("drops %s", (_what, given, left) => {
    expect(Buffer.from(withoutMisreadFields(GRANT, hex(given)))).toEqual(Buffer.from(hex(left)));
  });

  test("drops misread fields from nested messages too", () => {
    // The key as a number between a range end and an id.
    const bytes = hex("0a 07 12 01 62 08 05 38 03");
    const request = fromBinary(WATCH, withoutMisreadFields(WATCH, bytes)).requestUnion;
    expect(request.case).toBe("createRequest");
    const { key, rangeEnd, watchId } = request.value as rpcpb.WatchCreateRequest;
    expect([key.length, Buffer.from(rangeEnd).toString(), watchId]).toEqual([0, "b", 3n]);
  });

  test.each([
    ["a field number of 0", "00 00"],
    ["a wire type that does not exist", "0e"],
    ["a truncated number", "08 80"],
    ["a string longer than the message", "0a 05 61"],
    ["a group that does not end", "0b 08 05"],
  ])("rejects %s", (_what, given) => {
    expect(() => withoutMisreadFields(GRANT, hex(given))).toThrow(WireError);
  });
});

test("a logged request is decoded without a field that etcd 3.7 has kept as unknown", () => {
  const entry = Buffer.from("0805" + "0a0107", "hex");
  expect(Operation.LeaseRevoke.decode(entry, 0, entry.length).ID).toBe(5n);
});

test("a logged request with invalid UTF-8 is decoded with replacement characters", () => {
  const entry = Buffer.from("0a02e961" + "1205" + "0801" + "1201e9", "hex");
  const { name, perm } = Operation.AuthRoleGrantPermission.decode(entry, 0, entry.length);
  expect([name, perm?.permType, [...perm!.key]]).toEqual(["\ufffda", 1, [0xe9]]);
});

test("a logged request that is truncated is an error", () => {
  expect(() => Operation.AuthRoleGet.decode(Uint8Array.of(0x0a, 5, 0x61), 0, 3)).toThrow("unexpected EOF");
});
