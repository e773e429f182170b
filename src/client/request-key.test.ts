import { expect, test } from "vitest";
import { op } from "./kv.js";
import { encodeDelete, encodePut, encodeRange, encodeTxn } from "./kv-messages.js";
import { keyIn } from "./request-key.js";
import { compare, txnRequest } from "./txn.js";

test("the key is extracted from a request, and from the first operation of a transaction", () => {
  const txn = txnRequest({
    compare: [compare.version("c", "=", 0)],
    success: [op.get("a"), op.put("b", "1")],
  });
  const keys = [
    keyIn("/etcdserverpb.KV/Range", encodeRange(op.get("a", { prefix: true }))),
    keyIn("/etcdserverpb.KV/Put", encodePut(op.put("ä", "value"))),
    keyIn("/etcdserverpb.KV/DeleteRange", encodeDelete(op.delete("d"))),
    keyIn("/etcdserverpb.KV/Txn", encodeTxn(txn)),
    keyIn("/etcdserverpb.KV/Txn", new Uint8Array(0)),
    keyIn("/etcdserverpb.Lease/LeaseGrant", Uint8Array.of(8, 1)),
  ];
  expect(keys).toEqual(["a", "ä", "d", "a", undefined, undefined]);
});
