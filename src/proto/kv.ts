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
/** The lease ID of a key that is not attached to a lease. */
export const NO_LEASE: LeaseId = 0n;

/** A key with its value, its revisions and its lease. */
export class KeyValue {
  /** The bytes of the key. */
  key: Uint8Array = EMPTY_BYTES;
  /** The revision at which the key was created. */
  createRevision = 0;
  /** The revision at which the key was last written. */
  modRevision = 0;
  /** The number of writes since the key was created. */
  version = 0;
  /** The value of the key. */
  value: Uint8Array = EMPTY_BYTES;
  /** The ID of the lease that the key is attached to, or 0 if it has none. */
  lease: LeaseId = NO_LEASE;
}

/** The kinds of events that a watch reports. */
export const EventType = {
  /** The key was created or updated. */
  Put: 0,
  /** The key was deleted, or its lease has expired. */
  Delete: 1,
} as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

/** The header that every response of etcd has. */
export class ResponseHeader {
  /** The ID of the cluster. */
  clusterId = 0n;
  /** The ID of the member that responded. */
  memberId = 0n;
  /** The revision of the store when the request was applied. */
  revision = 0;
  /** The member's Raft term when the request was applied. */
  raftTerm = 0;
}

/** The directions in which a range read can sort its keys. */
export const SortOrder = {
  /** No direction is requested, which gives ascending order. */
  None: 0,
  /** The lowest value comes first. */
  Ascend: 1,
  /** The highest value comes first. */
  Descend: 2,
} as const;
/** The fields by which a range read can sort its keys. */
export const SortTarget = {
  /** Sorts by the key itself. */
  Key: 0,
  /** Sorts by the number of writes since the key was created. */
  Version: 1,
  /** Sorts by the revision at which the key was created. */
  Create: 2,
  /** Sorts by the revision at which the key was last written. */
  Mod: 3,
  /** Sorts by the value. */
  Value: 4,
} as const;

/** A request to read a key or a range of keys. */
export class RangeRequest {
  /** The first key of the range. */
  key: Uint8Array = EMPTY_BYTES;
  /** The exclusive end of the range. Empty means a single key, and one zero byte means no upper bound. */
  rangeEnd: Uint8Array = EMPTY_BYTES;
  /** The largest number of keys to return. 0 means no limit. */
  limit = 0;
  /** The revision to read at. 0 means the current one. */
  revision = 0;
  /** A `SortOrder`, or whatever number the client sent. */
  sortOrder = 0;
  /** A `SortTarget`, or whatever number the client sent. */
  sortTarget = 0;
  /** Whether the member may respond from its own data, which may be stale. */
  serializable = false;
  /** Whether to return the keys without their values. */
  keysOnly = false;
  /** Whether to return only the number of keys. */
  countOnly = false;
  /** Leaves out the keys that were last written before this revision. 0 means no bound. */
  minModRevision = 0;
  /** Leaves out the keys that were last written after this revision. 0 means no bound. */
  maxModRevision = 0;
  /** Leaves out the keys that were created before this revision. 0 means no bound. */
  minCreateRevision = 0;
  /** Leaves out the keys that were created after this revision. 0 means no bound. */
  maxCreateRevision = 0;
}

/** What is needed to validate a put before it is proposed: everything but the bytes of its key and value. */
export interface PutShape {
  /** The length of the key in bytes. */
  readonly keyLength: number;
  /** The length of the value in bytes. */
  readonly valueLength: number;
  /** The lease to attach the key to, or `NO_LEASE`. */
  readonly lease: LeaseId;
  /** Whether the key keeps its current value. */
  readonly ignoreValue: boolean;
  /** Whether the key keeps its current lease. */
  readonly ignoreLease: boolean;
}

/** The shape of an encoded put, which can be read without creating views of its key and value. */
export class PutHead implements PutShape {
  /** The position after the key in the decoded bytes. */
  keyEnd = 0;
  /** The length of the key in bytes. */
  keyLength = 0;
  /** The length of the value in bytes. */
  valueLength = 0;
  /** The lease to attach the key to, or `NO_LEASE`. */
  lease: LeaseId = NO_LEASE;
  /** Whether the key keeps its current value. */
  ignoreValue = false;
  /** Whether the key keeps its current lease. */
  ignoreLease = false;
}

export class PutRequest implements PutShape {
  /** The bytes of the key. */
  key: Uint8Array = EMPTY_BYTES;
  /** The value to write. */
  value: Uint8Array = EMPTY_BYTES;
  /** The lease to attach the key to, or `NO_LEASE`. */
  lease: LeaseId = NO_LEASE;
  /** Whether the response includes the key as it was before the put. */
  prevKv = false;
  /** Whether the key keeps its current value. */
  ignoreValue = false;
  /** Whether the key keeps its current lease. */
  ignoreLease = false;

  /** The length of the key in bytes. */
  get keyLength(): number {
    return this.key.length;
  }

  /** The length of the value in bytes. */
  get valueLength(): number {
    return this.value.length;
  }
}

/** Followed by a prefix, this is the key whose value, such as `2GB`, raises that prefix's quota. */
export const QUOTA_KEY_PREFIX = "etcd-ts/quota/";

/** A request to delete a key or a range of keys. */
export class DeleteRangeRequest {
  /** The first key of the range. */
  key: Uint8Array = EMPTY_BYTES;
  /** The exclusive end of the range. Empty means a single key, and one zero byte means no upper bound. */
  rangeEnd: Uint8Array = EMPTY_BYTES;
  /** Whether the response includes the deleted keys and their values. */
  prevKv = false;
}

/** The operators of a condition in a transaction. */
export const CompareResult = {
  /** The key's field equals the operand. */
  Equal: 0,
  /** The key's field is greater than the operand. */
  Greater: 1,
  /** The key's field is less than the operand. */
  Less: 2,
  /** The key's field differs from the operand. */
  NotEqual: 3,
} as const;
/** The fields of a key that a condition in a transaction can compare. */
export const CompareTarget = {
  /** The number of writes since the key was created. */
  Version: 0,
  /** The revision at which the key was created. */
  Create: 1,
  /** The revision at which the key was last written. */
  Mod: 2,
  /** The value of the key. */
  Value: 3,
  /** The ID of the lease that the key is attached to, or 0 if it has none. */
  Lease: 4,
} as const;

/** The protobuf field numbers of the operands of a `Compare`, by the name of their property. */
export const Operand = { version: 4, createRevision: 5, modRevision: 6, value: 7, lease: 8 } as const;

/** One condition of a transaction. */
export class Compare {
  /** The operator, which is a `CompareResult`. */
  result = 0;
  /** The field that is compared, which is a `CompareTarget`. */
  target = 0;
  /** The key whose field is compared, or the first key of a range. */
  key: Uint8Array = EMPTY_BYTES;
  /** The exclusive end of the range. Empty means a single key, and one zero byte means no upper bound. */
  rangeEnd: Uint8Array = EMPTY_BYTES;
  /** The protobuf field number (4 to 8) of the target_union member that was sent, or 0 for none. */
  unionField = 0;
  /** The operand if the target is the version. */
  version = 0;
  /** The operand if the target is the create revision. */
  createRevision = 0;
  /** The operand if the target is the mod revision. */
  modRevision = 0;
  /** The operand if the target is the value. */
  value: Uint8Array = EMPTY_BYTES;
  /** The operand if the target is the lease. */
  lease: LeaseId = NO_LEASE;
}

/** One operation of a transaction. It is `undefined` if the client set no member of the oneof. */
export type RequestOp = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest | undefined;

/** A transaction: its conditions, and the operations for each outcome. */
export class TxnRequest {
  /** The conditions, which must all be true for the transaction to succeed. */
  compare: Compare[] = [];
  /** The operations to run if all conditions are true. */
  success: RequestOp[] = [];
  /** The operations to run if any condition is false. */
  failure: RequestOp[] = [];
}

/** A shared reader for messages without sub-messages, whose decoding never nests. */
const flat = new WireReader();

/** Deeper transactions are rejected while decoding. The default --max-txn-ops rejects them much earlier. */
const TXN_DEPTH_MAX = 128;

/** Writes a key with its value to `w`, in etcd's protobuf encoding. */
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

/**
 * Decodes the `RangeRequest` in `buf[start, end)`, and returns it in `into`. Its bytes are views into `buf`.
 */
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

/** Writes a `RangeRequest` to `w`, in etcd's protobuf encoding. */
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

/**
 * Decodes the `PutRequest` in `buf[start, end)`, and returns it in `into`. Its bytes are views into `buf`.
 */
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

/** Writes a `PutRequest` to `w`, in etcd's protobuf encoding. */
export function encodePutRequest(w: WireWriter, q: PutRequest): void {
  w.bytesField(0x0a, q.key);
  w.bytesField(0x12, q.value);
  w.bigintField(0x18, q.lease);
  w.boolField(0x20, q.prevKv);
  w.boolField(0x28, q.ignoreValue);
  w.boolField(0x30, q.ignoreLease);
}

/**
 * Decodes the `DeleteRangeRequest` in `buf[start, end)`, and returns it in `into`. Its bytes are views into
 * `buf`.
 */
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

/** Writes a `DeleteRangeRequest` to `w`, in etcd's protobuf encoding. */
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
      c.unionField = Operand.version;
    } else if (tag === 0x28) {
      c.createRevision = r.int64();
      c.unionField = Operand.createRevision;
    } else if (tag === 0x30) {
      c.modRevision = r.int64();
      c.unionField = Operand.modRevision;
    } else if (tag === 0x3a) {
      c.value = r.bytes();
      c.unionField = Operand.value;
    } else if (tag === 0x40) {
      c.lease = r.bigInt64();
      c.unionField = Operand.lease;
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

/** Returns true if a key of the database's `key` bucket belongs to the record of a deletion. */
export function isTombstoneKey(key: Uint8Array): boolean {
  return key.length === 18;
}
