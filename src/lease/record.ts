// The storage format of a lease. In the `lease` bucket, the key is the ID as 8 big-endian bytes, and the
// value is leasepb.Lease { 1 ID int64, 2 TTL int64, 3 RemainingTTL int64 }. It is the same as etcd's, so that
// either implementation can read the other's database.

import { WireReader, WireWriter } from "#base";
import type { LeaseId } from "#proto";
import { Lease } from "./lease.js";

export function leaseKey(id: LeaseId): Uint8Array {
  const key = Buffer.alloc(8);
  key.writeBigInt64BE(id);
  return key;
}

const writer = new WireWriter(32);

export function encodeLease(lease: Lease): Uint8Array {
  writer.reset();
  writer.bigintField(0x08, lease.id);
  writer.int64Field(0x10, lease.ttl);
  writer.int64Field(0x18, lease.remainingTtl);
  return writer.finish();
}

const reader = new WireReader();

/** Decodes a lease. A TTL that was stored under another configuration is raised to this member's `ttlMin`. */
export function decodeLease(value: Uint8Array, ttlMin: number): Lease {
  reader.reset(value, 0, value.length);
  let id = 0n;
  let ttl = 0;
  let remainingTtl = 0;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x08) id = reader.bigInt64();
    else if (tag === 0x10) ttl = reader.int64();
    else if (tag === 0x18) remainingTtl = reader.int64();
    else reader.skip(tag);
  }
  return new Lease(id, Math.max(ttl, ttlMin), remainingTtl);
}
