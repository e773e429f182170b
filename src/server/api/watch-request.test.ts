// Tests the hand-written decoder of watch requests with the output of the generated codec.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { WireError } from "#base";
import { messageBytes, rpcpb } from "#proto";
import { decodeWatchRequest } from "./watch-request.js";

const { NOPUT, NODELETE } = rpcpb.WatchCreateRequest_FilterType;
const int64 = fc.bigInt({ min: -(1n << 53n) + 1n, max: (1n << 53n) - 1n });
const request = fc.record({
  key: fc.uint8Array({ maxLength: 300 }),
  rangeEnd: fc.uint8Array({ maxLength: 5 }),
  startRevision: int64,
  progressNotify: fc.boolean(),
  filters: fc.subarray([NOPUT, NODELETE]),
  prevKv: fc.boolean(),
  watchId: fc.bigInt({ min: -(1n << 63n), max: (1n << 63n) - 1n }),
  fragment: fc.boolean(),
});

function encode(kind: "createRequest" | "cancelRequest" | "progressRequest", value: object): Uint8Array {
  const requestUnion = { case: kind, value } as rpcpb.WatchRequest["requestUnion"];
  return messageBytes(rpcpb.WatchRequestSchema, { requestUnion });
}

test("create requests are decoded with all their fields", async () => {
  await fc.assert(
    fc.property(request, ({ filters, startRevision, ...fields }) => {
      const spec = decodeWatchRequest(encode("createRequest", { filters, startRevision, ...fields }));
      const [noPut, noDelete] = [filters.includes(NOPUT), filters.includes(NODELETE)];
      expect({ ...Object(spec) }).toEqual({
        ...fields,
        startRevision: Number(startRevision),
        noPut,
        noDelete,
      });
    }),
  );
});

test("other requests are decoded, unknown fields are ignored, and a truncated message is rejected", () => {
  const create = encode("createRequest", { key: new Uint8Array([1]) });
  const later = Buffer.concat([create, Buffer.from([0x50, 1])]);
  expect(decodeWatchRequest(later)).toEqual(decodeWatchRequest(create));
  // A filter that is not packed, as protobuf allows.
  expect(decodeWatchRequest(Uint8Array.of(0x0a, 2, 0x28, 1))).toMatchObject({ noPut: false, noDelete: true });
  expect(decodeWatchRequest(encode("cancelRequest", { watchId: 7n }))).toBe(7n);
  expect(decodeWatchRequest(encode("progressRequest", {}))).toBe("progress");
  expect(decodeWatchRequest(new Uint8Array())).toBeUndefined();
  expect(() => decodeWatchRequest(create.subarray(0, create.length - 1))).toThrow(WireError);
});
