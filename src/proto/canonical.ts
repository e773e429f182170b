// Makes the bytes of a client's KV write safe to propose. A log entry is decoded by every member, and decoders
// disagree about unusual encodings:
//
//   encoding                     etcd 3.5 and 3.6                    etcd 3.7         kv.ts
//   an explicit empty range_end  all keys from `key` on              the key alone    the key alone
//   a message field twice        the last oneof member wins          merged           the last one wins
//   the wrong wire type          the member stops                    skipped          skipped
//   an unknown field             it may mean something to a version that knows it     skipped
//
// They agree about a canonical message: one that has only known fields, each at most once unless it is
// repeated, at most one member of a oneof, no explicit default outside a oneof, and varints of minimal length.
// The order of the fields is free, because it means nothing then, and etcd's own versions differ in it.
//
// Nearly all clients send such messages, and those are proposed without a copy. Any other is encoded again
// from what we decoded, which is also what was validated. The check is on the hot path (the put rows of
// `npm run bench`). It skips keys and values without reading them.

import { WireReader, WireWriter } from "#base";
import {
  type DeleteRangeRequest,
  decodePutRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
  type TxnRequest,
} from "./kv.js";
import { encodeTxnRequest } from "./txn-encoder.js";

/**
 * Returns `message` itself if it is a canonical PutRequest, and otherwise its canonical encoding.
 * @throws WireError if the bytes are not a valid protobuf message
 */
export function canonicalPut(message: Uint8Array): Uint8Array {
  if (isCanonical(PUT, message)) return message;
  return encoded(encodePutRequest, decodePutRequest(message), message.length);
}

/** Like `canonicalPut`. @param request the decoded message */
export function canonicalDeleteRange(message: Uint8Array, request: DeleteRangeRequest): Uint8Array {
  if (isCanonical(DELETE_RANGE, message)) return message;
  return encoded(encodeDeleteRangeRequest, request, message.length);
}

/** Like `canonicalPut`. @param request the decoded message, which proves that its nesting is bounded */
export function canonicalTxn(message: Uint8Array, request: TxnRequest): Uint8Array {
  return isCanonical(TXN, message) ? message : encodedTxn(request, message.length);
}

/** Returns the canonical encoding of a transaction. @param bytes its expected size */
export function encodedTxn(request: TxnRequest, bytes: number): Uint8Array {
  return encoded(encodeTxnRequest, request, bytes);
}

function encoded<T>(encode: (out: WireWriter, request: T) => void, request: T, bytes: number): Uint8Array {
  // The writer reserves ten bytes for every varint.
  const out = new WireWriter(bytes + 10);
  encode(out, request);
  return out.view();
}

/** The fields of a message, indexed by their tags. */
type Fields = (Field | undefined)[];

interface Field {
  /** A mask. Fields that exclude each other share a bit, and a repeated field has none. */
  readonly slot: number;
  /** Whether the field may be present with its default value. */
  readonly mayBeZero: boolean;
  /** For a bool or an enum, the largest value. Decoders truncate larger ones in different ways. */
  readonly valueMax: number | undefined;
  readonly message: Fields | undefined;
}

type Kind = "bytes" | "int64" | "bool" | "enum" | Fields;
type Row = readonly [number: number, kind: Kind, label?: "oneof" | "repeated"];

const ONEOF_SLOT = 1;

/** @param fields an existing table to fill, for a message that contains itself */
function fieldsOf(rows: readonly Row[], fields: Fields = []): Fields {
  for (const [i, [number, kind, label]] of rows.entries()) {
    const message = typeof kind === "string" ? undefined : kind;
    const isDelimited = kind === "bytes" || message !== undefined;
    fields[number * 8 + (isDelimited ? 2 : 0)] = {
      slot: label === "repeated" ? 0 : label === "oneof" ? ONEOF_SLOT : 2 << i,
      mayBeZero: label !== undefined,
      valueMax: kind === "bool" ? 1 : kind === "enum" ? 0x7f : undefined,
      message,
    };
  }
  return fields;
}

// biome-ignore format: as in the schema
const RANGE = fieldsOf([
  [1, "bytes"], [2, "bytes"], [3, "int64"], [4, "int64"], [5, "enum"], [6, "enum"], [7, "bool"], [8, "bool"],
  [9, "bool"], [10, "int64"], [11, "int64"], [12, "int64"], [13, "int64"],
]);
// biome-ignore format: as in the schema
const PUT = fieldsOf([[1, "bytes"], [2, "bytes"], [3, "int64"], [4, "bool"], [5, "bool"], [6, "bool"]]);
// biome-ignore format: as in the schema
const DELETE_RANGE = fieldsOf([[1, "bytes"], [2, "bytes"], [3, "bool"]]);
// biome-ignore format: as in the schema
const COMPARE = fieldsOf([
  [1, "enum"], [2, "enum"], [3, "bytes"], [64, "bytes"],
  [4, "int64", "oneof"], [5, "int64", "oneof"], [6, "int64", "oneof"], [7, "bytes", "oneof"], [8, "int64", "oneof"],
]);
const TXN: Fields = [];
// biome-ignore format: as in the schema
const REQUEST_OP = fieldsOf([[1, RANGE, "oneof"], [2, PUT, "oneof"], [3, DELETE_RANGE, "oneof"], [4, TXN, "oneof"]]);
// biome-ignore format: as in the schema
fieldsOf([[1, COMPARE, "repeated"], [2, REQUEST_OP, "repeated"], [3, REQUEST_OP, "repeated"]], TXN);

const reader = new WireReader();

function isCanonical(fields: Fields, message: Uint8Array): boolean {
  return readsAsCanonical(fields, reader.reset(message, 0, message.length));
}

function readsAsCanonical(fields: Fields, r: WireReader): boolean {
  let seen = 0;
  while (!r.done) {
    const tagAt = r.pos;
    const tag = r.tag();
    const field = tag < fields.length ? fields[tag] : undefined;
    if (field === undefined || isPadded(r, tagAt) || (seen & field.slot) !== 0) return false;
    seen |= field.slot;
    const valueAt = r.pos;
    if (r.buf[valueAt] === 0 && !field.mayBeZero) return false;
    if ((tag & 7) === 0) {
      r.varint64();
      if (isPadded(r, valueAt)) return false;
      if (field.valueMax !== undefined && r.buf[valueAt] > field.valueMax) return false;
      continue;
    }
    const end = r.delimited();
    if (isPadded(r, valueAt)) return false;
    if (field.message !== undefined) {
      const outerEnd = r.end;
      r.end = end;
      if (!readsAsCanonical(field.message, r)) return false;
      r.end = outerEnd;
    }
    r.pos = end;
  }
  return true;
}

/** Whether the varint that was just read from `start` on is longer than necessary. */
function isPadded({ buf, pos }: WireReader, start: number): boolean {
  return pos - start > 1 && buf[pos - 1] === 0;
}
