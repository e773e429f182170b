// Hand-written classes and protobuf codecs for the key-value messages on the hot path (etcdserverpb, mvccpb).
// Revisions, versions, limits and counts are numbers, clamped to ±(2^53 - 1) when decoded; lease IDs are
// bigints. The `Uint8Array` fields of a decoded message are views into the input buffer, so copy any that
// must outlive the call.
//
// The decoders accept fields in any order, and skip unknown ones. If a field occurs more than once, including
// a member of a oneof, the last occurrence wins. The encoders omit zero values, as proto3 does.

import { EMPTY_BYTES, varintSize, WireReader, type WireWriter, writeUint64BE } from "#base";

/** An opaque 64-bit lease ID. 0n means "no lease". */
export type LeaseId = bigint;
export const NO_LEASE: LeaseId = 0n;

export class KeyValue {
  key: Uint8Array = EMPTY_BYTES;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  value: Uint8Array = EMPTY_BYTES;
  lease: LeaseId = NO_LEASE;
}

export const EventType = { Put: 0, Delete: 1 } as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

export class ResponseHeader {
  clusterId = 0n;
  memberId = 0n;
  revision = 0;
  raftTerm = 0;
}

export const SortOrder = { None: 0, Ascend: 1, Descend: 2 } as const;
export const SortTarget = { Key: 0, Version: 1, Create: 2, Mod: 3, Value: 4 } as const;

export class RangeRequest {
  key: Uint8Array = EMPTY_BYTES;
  rangeEnd: Uint8Array = EMPTY_BYTES;
  limit = 0;
  revision = 0;
  /** A `SortOrder`, or whatever number the client sent. */
  sortOrder = 0;
  /** A `SortTarget`, or whatever number the client sent. */
  sortTarget = 0;
  serializable = false;
  keysOnly = false;
  countOnly = false;
  minModRevision = 0;
  maxModRevision = 0;
  minCreateRevision = 0;
  maxCreateRevision = 0;
}

/** What is needed to validate a put before it is proposed: everything but the bytes of its key and value. */
export interface PutShape {
  readonly keyLength: number;
  readonly valueLength: number;
  readonly lease: LeaseId;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

/** The shape of an encoded put, which can be read without creating views of its key and value. */
export class PutHead implements PutShape {
  /** The position after the key in the decoded bytes. */
  keyEnd = 0;
  keyLength = 0;
  valueLength = 0;
  lease: LeaseId = NO_LEASE;
  ignoreValue = false;
  ignoreLease = false;
}

export class PutRequest implements PutShape {
  key: Uint8Array = EMPTY_BYTES;
  value: Uint8Array = EMPTY_BYTES;
  lease: LeaseId = NO_LEASE;
  prevKv = false;
  ignoreValue = false;
  ignoreLease = false;

  get keyLength(): number {
    return this.key.length;
  }

  get valueLength(): number {
    return this.value.length;
  }
}

/** Followed by a prefix, this is the key whose value, such as `2GB`, raises that prefix's quota. */
export const QUOTA_KEY_PREFIX = "etcd-ts/quota/";

export class DeleteRangeRequest {
  key: Uint8Array = EMPTY_BYTES;
  rangeEnd: Uint8Array = EMPTY_BYTES;
  prevKv = false;
}

export const CompareResult = { Equal: 0, Greater: 1, Less: 2, NotEqual: 3 } as const;
export const CompareTarget = { Version: 0, Create: 1, Mod: 2, Value: 3, Lease: 4 } as const;

export class Compare {
  result = 0;
  target = 0;
  key: Uint8Array = EMPTY_BYTES;
  rangeEnd: Uint8Array = EMPTY_BYTES;
  /** The protobuf field number (4 to 8) of the target_union member that was sent, or 0 for none. */
  unionField = 0;
  version = 0;
  createRevision = 0;
  modRevision = 0;
  value: Uint8Array = EMPTY_BYTES;
  lease: LeaseId = NO_LEASE;
}

/** One operation of a transaction. It is `undefined` if the client set no member of the oneof. */
export type RequestOp = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest | undefined;

export class TxnRequest {
  compare: Compare[] = [];
  success: RequestOp[] = [];
  failure: RequestOp[] = [];
}

/** A shared reader for messages without sub-messages, whose decoding never nests. */
const flat = new WireReader();

/** Deeper transactions are rejected while decoding. The default --max-txn-ops rejects them much earlier. */
const TXN_DEPTH_MAX = 128;

export function encodeKeyValue(w: WireWriter, kv: KeyValue): void {
  w.bytesField(0x0a, kv.key);
  w.int64Field(0x10, kv.createRevision);
  w.int64Field(0x18, kv.modRevision);
  w.int64Field(0x20, kv.version);
  w.bytesField(0x2a, kv.value);
  w.bigintField(0x30, kv.lease);
}

/** Decodes a KeyValue; key and value are views into `buf`. */
export function decodeKeyValue(buf: Uint8Array, start = 0, end = buf.length): KeyValue {
  const r = flat.reset(buf, start, end);
  const kv = new KeyValue();
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x0a) kv.key = r.bytes();
    else if (tag === 0x10) kv.createRevision = r.int64();
    else if (tag === 0x18) kv.modRevision = r.int64();
    else if (tag === 0x20) kv.version = r.int64();
    else if (tag === 0x2a) kv.value = r.bytes();
    else if (tag === 0x30) kv.lease = r.bigInt64();
    else r.skip(tag);
  }
  return kv;
}

/** Writes the header as field 1 of a response. */
export function writeResponseHeader(w: WireWriter, header: ResponseHeader): void {
  w.byte(0x0a);
  const lengthAt = w.length;
  w.byte(0);
  w.bigintField(0x08, header.clusterId);
  w.bigintField(0x10, header.memberId);
  w.int64Field(0x18, header.revision);
  w.int64Field(0x20, header.raftTerm);
  // Four fields of at most 11 bytes each, so the length always fits into one byte.
  w.buf[lengthAt] = w.length - lengthAt - 1;
}

/** Writes a header with only a revision as field 1, as the inner responses of a transaction have it. */
export function writeRevisionHeader(w: WireWriter, revision: number): void {
  w.byte(0x0a);
  if (revision === 0) return w.byte(0);
  w.byte(1 + varintSize(revision));
  w.byte(0x18);
  w.varint(revision);
}

export function decodeRangeRequest(
  buf: Uint8Array,
  start = 0,
  end = buf.length,
  into = new RangeRequest(),
): RangeRequest {
  const r = flat.reset(buf, start, end);
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x0a) into.key = r.bytes();
    else if (tag === 0x12) into.rangeEnd = r.bytes();
    else if (tag === 0x18) into.limit = r.int64();
    else if (tag === 0x20) into.revision = r.int64();
    else if (tag === 0x28) into.sortOrder = r.int32();
    else if (tag === 0x30) into.sortTarget = r.int32();
    else if (tag === 0x38) into.serializable = r.bool();
    else if (tag === 0x40) into.keysOnly = r.bool();
    else if (tag === 0x48) into.countOnly = r.bool();
    else if (tag === 0x50) into.minModRevision = r.int64();
    else if (tag === 0x58) into.maxModRevision = r.int64();
    else if (tag === 0x60) into.minCreateRevision = r.int64();
    else if (tag === 0x68) into.maxCreateRevision = r.int64();
    else r.skip(tag);
  }
  return into;
}

export function encodeRangeRequest(w: WireWriter, q: RangeRequest): void {
  w.bytesField(0x0a, q.key);
  w.bytesField(0x12, q.rangeEnd);
  w.int64Field(0x18, q.limit);
  w.int64Field(0x20, q.revision);
  w.int64Field(0x28, q.sortOrder);
  w.int64Field(0x30, q.sortTarget);
  w.boolField(0x38, q.serializable);
  w.boolField(0x40, q.keysOnly);
  w.boolField(0x48, q.countOnly);
  w.int64Field(0x50, q.minModRevision);
  w.int64Field(0x58, q.maxModRevision);
  w.int64Field(0x60, q.minCreateRevision);
  w.int64Field(0x68, q.maxCreateRevision);
}

export function decodePutRequest(
  buf: Uint8Array,
  start = 0,
  end = buf.length,
  into = new PutRequest(),
): PutRequest {
  const r = flat.reset(buf, start, end);
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x0a) into.key = r.bytes();
    else if (tag === 0x12) into.value = r.bytes();
    else if (tag === 0x18) into.lease = r.bigInt64();
    else if (tag === 0x20) into.prevKv = r.bool();
    else if (tag === 0x28) into.ignoreValue = r.bool();
    else if (tag === 0x30) into.ignoreLease = r.bool();
    else r.skip(tag);
  }
  return into;
}

/** Decodes the shape of a put, overwriting all fields of `into`. */
export function decodePutHead(buf: Uint8Array, start: number, end: number, into: PutHead): PutHead {
  const r = flat.reset(buf, start, end);
  into.keyEnd = into.keyLength = into.valueLength = 0;
  into.lease = NO_LEASE;
  into.ignoreValue = into.ignoreLease = false;
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x0a) {
      into.keyLength = r.skipBytes();
      into.keyEnd = r.pos;
    } else if (tag === 0x12) into.valueLength = r.skipBytes();
    else if (tag === 0x18) into.lease = r.bigInt64();
    else if (tag === 0x28) into.ignoreValue = r.bool();
    else if (tag === 0x30) into.ignoreLease = r.bool();
    else r.skip(tag);
  }
  return into;
}

export function encodePutRequest(w: WireWriter, q: PutRequest): void {
  w.bytesField(0x0a, q.key);
  w.bytesField(0x12, q.value);
  w.bigintField(0x18, q.lease);
  w.boolField(0x20, q.prevKv);
  w.boolField(0x28, q.ignoreValue);
  w.boolField(0x30, q.ignoreLease);
}

export function decodeDeleteRangeRequest(
  buf: Uint8Array,
  start = 0,
  end = buf.length,
  into = new DeleteRangeRequest(),
): DeleteRangeRequest {
  const r = flat.reset(buf, start, end);
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x0a) into.key = r.bytes();
    else if (tag === 0x12) into.rangeEnd = r.bytes();
    else if (tag === 0x18) into.prevKv = r.bool();
    else r.skip(tag);
  }
  return into;
}

export function encodeDeleteRangeRequest(w: WireWriter, q: DeleteRangeRequest): void {
  w.bytesField(0x0a, q.key);
  w.bytesField(0x12, q.rangeEnd);
  w.boolField(0x18, q.prevKv);
}

/** How many more comparisons and operations are allowed. */
interface Allowance {
  parts: number;
}

/**
 * Decodes a transaction.
 * @param partsMax the limit on comparisons and operations, including those of nested transactions
 * @returns undefined if there are more than that, or if the nesting is too deep
 */
export function decodeTxnRequest(
  buf: Uint8Array,
  start = 0,
  end = buf.length,
  partsMax = Number.POSITIVE_INFINITY,
): TxnRequest | undefined {
  return readTxn(buf, start, end, 0, { parts: partsMax });
}

function readTxn(
  buf: Uint8Array,
  start: number,
  end: number,
  depth: number,
  allowance: Allowance,
): TxnRequest | undefined {
  if (depth > TXN_DEPTH_MAX) return undefined;
  const r = new WireReader(buf, start, end);
  const txn = new TxnRequest();
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag !== 0x0a && tag !== 0x12 && tag !== 0x1a) {
      r.skip(tag);
      continue;
    }
    if (--allowance.parts < 0) return undefined;
    if (tag === 0x0a) txn.compare.push(r.message(decodeCompare));
    else {
      const op = r.message((inner, from, to) => readRequestOp(inner, from, to, depth, allowance));
      if (op === TOO_MUCH) return undefined;
      (tag === 0x12 ? txn.success : txn.failure).push(op);
    }
  }
  return txn;
}

const TOO_MUCH = Symbol("transactions nested too deep, or with too many parts");

function readRequestOp(
  buf: Uint8Array,
  start: number,
  end: number,
  depth: number,
  allowance: Allowance,
): RequestOp | typeof TOO_MUCH {
  const r = new WireReader(buf, start, end);
  let op: RequestOp;
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x0a) op = r.message(decodeRangeRequest);
    else if (tag === 0x12) op = r.message(decodePutRequest);
    else if (tag === 0x1a) op = r.message(decodeDeleteRangeRequest);
    else if (tag === 0x22) {
      op = r.message((inner, from, to) => readTxn(inner, from, to, depth + 1, allowance));
      if (op === undefined) return TOO_MUCH;
    } else r.skip(tag);
  }
  return op;
}

function decodeCompare(buf: Uint8Array, start: number, end: number): Compare {
  const r = flat.reset(buf, start, end);
  const c = new Compare();
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x08) c.result = r.int32();
    else if (tag === 0x10) c.target = r.int32();
    else if (tag === 0x1a) c.key = r.bytes();
    else if (tag === 0x20) {
      c.version = r.int64();
      c.unionField = 4;
    } else if (tag === 0x28) {
      c.createRevision = r.int64();
      c.unionField = 5;
    } else if (tag === 0x30) {
      c.modRevision = r.int64();
      c.unionField = 6;
    } else if (tag === 0x3a) {
      c.value = r.bytes();
      c.unionField = 7;
    } else if (tag === 0x40) {
      c.lease = r.bigInt64();
      c.unionField = 8;
    } else if (tag === 0x202)
      c.rangeEnd = r.bytes(); // field 64, length-delimited
    else r.skip(tag);
  }
  return c;
}

/**
 * Writes the key of a revision in etcd's bucket `key`, and returns its length, 17 or 18:
 *
 *   offset  size  content
 *   0       8     main revision, big-endian
 *   8       1     '_'
 *   9       8     sub revision, big-endian
 *   17      1     't', only for a tombstone
 */
export function writeRevisionKey(
  into: Uint8Array,
  main: number,
  sub: number,
  tombstone: boolean,
  at = 0,
): number {
  writeUint64BE(into, at, main);
  into[at + 8] = 0x5f;
  writeUint64BE(into, at + 9, sub);
  if (!tombstone) return 17;
  into[at + 17] = 0x74;
  return 18;
}

/**
 * Advances `reader` over an encoded KeyValue to the end of its value. Returns where the value field begins.
 */
export function passValue(reader: WireReader): number {
  while (!reader.done) {
    const start = reader.pos;
    const tag = reader.tag();
    reader.skip(tag);
    if (tag === 0x2a) return start;
  }
  return reader.pos;
}

export function isTombstoneKey(key: Uint8Array): boolean {
  return key.length === 18;
}
