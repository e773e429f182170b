// Tests that a range that is printed in pieces has the bytes that the whole message would give.

import { fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { concatBytes, utf8 } from "#base";
import { messageBytes, rpcpb } from "#proto";
import { messageJson, toJson } from "./go-json.js";
import { type Output, printerFor } from "./index.js";
import { BATCH_BYTES } from "./range-parts.js";

const SCHEMA = rpcpb.RangeResponseSchema;
const header = { clusterId: 1n, memberId: 2n, revision: 3n, raftTerm: 4n };
const pairs = (count: number, bytes: number) =>
  Array.from({ length: count }, (_, i) => ({
    key: utf8(`k${i}`),
    value: new Uint8Array(bytes).fill(i),
    lease: BigInt(-i),
  }));
const MANY = pairs(100, BATCH_BYTES / 10);

/** @returns the pieces, and how many of them were written while an earlier one was pending */
async function print(format: string, output: Output): Promise<{ pieces: Buffer[]; overlaps: number }> {
  const pieces: Buffer[] = [];
  let [isPending, overlaps] = [false, 0];
  const out = (data: string | Uint8Array): void => {
    if (isPending) overlaps++;
    isPending = true;
    pieces.push(Buffer.from(data));
  };
  const drained = async (): Promise<void> => {
    await new Promise(setImmediate);
    isPending = false;
  };
  await (await printerFor(format))(output, { out, err: out, drained }, false);
  return { pieces, overlaps };
}

/** The formats "simple" and "fields" print the range of a transaction at once. */
async function inTxn(format: string, range: rpcpb.RangeResponse, skippedLines: number): Promise<Buffer> {
  const responses = [{ response: { case: "responseRange", value: range } }] as const;
  const bytes = messageBytes(rpcpb.TxnResponseSchema, { responses: [...responses] });
  const whole = Buffer.concat((await print(format, { kind: "txn", bytes })).pieces).toString("latin1");
  return Buffer.from(whole.split("\n").slice(skippedLines).join("\n"), "latin1");
}

const WHOLE: Record<string, (range: rpcpb.RangeResponse) => Uint8Array | Promise<Uint8Array>> = {
  json: (range) => utf8(`${toJson(messageJson(SCHEMA, range))}\n`),
  protobuf: (range) => toBinary(SCHEMA, range),
  simple: (range) => inTxn("simple", range, 2),
  fields: (range) => inTxn("fields", range, 4),
};

describe.each(Object.keys(WHOLE))("the format %s", (format) => {
  test.each<[string, MessageInitShape<typeof SCHEMA>[]]>([
    ["an empty message", [{}]],
    ["no keys", [{ header }]],
    ["a count", [{ header, count: 7n }]],
    ["keys alone", [{ kvs: pairs(2, 0) }]],
    ["a page", [{ header, kvs: pairs(1, 5), more: true, count: 9n }]],
    ["many batches", [{ header, kvs: MANY, count: 100n }]],
    ["values that are larger than a batch", [{ header, kvs: pairs(3, 2 * BATCH_BYTES), count: 3n }]],
    ["a stream that ends with its header", [{ kvs: MANY }, {}, { header, kvs: pairs(2, 1), count: 102n }]],
  ])("prints %s", async (_, messages) => {
    const responses = messages.map((message) => messageBytes(SCHEMA, message));
    const { pieces } = await print(format, { kind: "get", responses });
    const whole = await WHOLE[format](fromBinary(SCHEMA, concatBytes(responses)));
    expect(Buffer.concat(pieces).toString("latin1")).toBe(Buffer.from(whole).toString("latin1"));
  });

  test("writes small pieces, and waits for each", async () => {
    const responses = [messageBytes(SCHEMA, { header, kvs: MANY })];
    const { pieces, overlaps } = await print(format, { kind: "get", responses });
    const sizes = pieces.map(({ length }) => length);
    expect(Math.max(...sizes)).toBeLessThan(sizes.reduce((a, b) => a + b) / 4);
    expect(overlaps).toBe(0);
  });
});
