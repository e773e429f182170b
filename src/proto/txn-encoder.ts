// Encodes a transaction canonically (canonical.ts), for the client and for the log.

import type { WireWriter } from "#base";
import {
  type Compare,
  DeleteRangeRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
  encodeRangeRequest,
  Operand,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type TxnRequest,
} from "./kv.js";
import { beginMessage, endMessage } from "./nested.js";

/** Omits the operations that are undefined. A server rejects a request that has one. */
export function encodeTxnRequest(out: WireWriter, request: TxnRequest): void {
  for (const compare of request.compare) embed(out, 0x0a, encodeCompare, compare);
  for (const op of request.success) if (op !== undefined) embed(out, 0x12, encodeOp, op);
  for (const op of request.failure) if (op !== undefined) embed(out, 0x1a, encodeOp, op);
}

function embed<T>(out: WireWriter, tag: number, encode: (out: WireWriter, from: T) => void, from: T): void {
  const mark = beginMessage(out, tag);
  encode(out, from);
  endMessage(out, mark);
}

function encodeOp(out: WireWriter, op: NonNullable<RequestOp>): void {
  if (op instanceof RangeRequest) embed(out, 0x0a, encodeRangeRequest, op);
  else if (op instanceof PutRequest) embed(out, 0x12, encodePutRequest, op);
  else if (op instanceof DeleteRangeRequest) embed(out, 0x1a, encodeDeleteRangeRequest, op);
  else embed(out, 0x22, encodeTxnRequest, op);
}

function encodeCompare(out: WireWriter, c: Compare): void {
  out.int64Field(0x08, c.result);
  out.int64Field(0x10, c.target);
  out.bytesField(0x1a, c.key);
  // The member of a oneof is written even if it is zero or empty.
  if (c.unionField === Operand.value) {
    out.byte(0x3a);
    out.bytes(c.value);
  } else if (c.unionField !== 0) {
    out.byte(c.unionField << 3);
    if (c.unionField === Operand.lease) out.bigint(c.lease);
    else if (c.unionField === Operand.version) out.int64(c.version);
    else out.int64(c.unionField === Operand.createRevision ? c.createRevision : c.modRevision);
  }
  if (c.rangeEnd.length > 0) {
    out.varint((64 << 3) | 2);
    out.bytes(c.rangeEnd);
  }
}
