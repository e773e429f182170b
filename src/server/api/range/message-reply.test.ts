// Tests, with the limits of production, how often a long range reads its records.

import { fromBinary } from "@bufbuild/protobuf";
import { expect, onTestFinished, test, vi } from "vitest";
import { concatBytes, copyBytes, utf8 } from "#base";
import { messageBytes, Operation, rpcpb } from "#proto";
import { BboltBackend, MemoryDisk } from "#storage";
import { Life } from "../../testkit.js";

const [TXNS, PUTS] = [30, 100];
const KEYS = TXNS * PUTS;

function list(life: Life, limit: number): Promise<Uint8Array> {
  const request = { key: utf8("k"), rangeEnd: utf8("l"), limit: BigInt(limit) };
  return new Promise((resolve, reject) => {
    const pieces: Uint8Array[] = [];
    let bytesLeft = 0;
    const call = {
      cancelled: false,
      observer: undefined,
      reply: (message: Uint8Array) => resolve(copyBytes(message)),
      replyLent: resolve,
      beginReply: (length: number) => {
        bytesLeft = length;
      },
      writePiece: (bytes: Uint8Array, start = 0, end = bytes.length) => {
        pieces.push(copyBytes(bytes.subarray(start, end)));
        bytesLeft -= end - start;
        if (bytesLeft === 0) resolve(concatBytes(pieces));
        return true;
      },
      fail: (_code: number, text: string) => reject(new Error(text)),
    };
    life.server.services.kv.range(call, messageBytes(rpcpb.RangeRequestSchema, request));
  });
}

test("a page that fits into memory is read once, and a longer list hardly more than that", async () => {
  const life = await Life.begin(new MemoryDisk());
  onTestFinished(() => life.server.stop());
  const value = new Uint8Array(4000);
  for (let txn = 0; txn < TXNS; txn++) {
    const success = Array.from({ length: PUTS }, (_, i) => ({
      request: { case: "requestPut" as const, value: { key: utf8(`k${i}/${txn}`), value } },
    }));
    await life.propose(Operation.Txn, messageBytes(rpcpb.TxnRequestSchema, { success }));
  }
  await life.backend.commit();
  const reads = vi.spyOn(BboltBackend.prototype, "readRevision");
  onTestFinished(() => reads.mockRestore());
  const readsOf = async (limit: number): Promise<number> => {
    reads.mockClear();
    expect(fromBinary(rpcpb.RangeResponseSchema, await list(life, limit)).kvs.length).toBe(limit || KEYS);
    return reads.mock.calls.length;
  };
  expect(await readsOf(2000)).toBe(2000);
  // Only the records that the page has not read are read twice.
  expect(await readsOf(0)).toBeLessThan(1.25 * KEYS + (KEYS - 2000));
  expect(await readsOf(0)).toBeLessThan(1.25 * KEYS);
});
