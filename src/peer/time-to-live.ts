// The codec of a lease's TTL and keys. It works in steps, because a lease can have millions of keys.

import { type Steps, WireReader, type WireWriter } from "#base";
import type { LeaseTimeToLive } from "./ports.js";

const STEP_KEYS = 1024;

/** Appends the fields of a LeaseTimeToLiveResponse that follow its header. */
export function* writeTimeToLive(out: WireWriter, { id, ttl, grantedTtl, keys }: LeaseTimeToLive): Steps {
  out.bigintField(0x10, id);
  out.int64Field(0x18, ttl);
  out.int64Field(0x20, grantedTtl);
  for (let i = 0; i < keys.length; i++) {
    out.bytesField(0x2a, keys[i]);
    if ((i + 1) % STEP_KEYS === 0) yield;
  }
}

/** Decodes a LeaseInternalResponse, whose only field is that response. @throws WireError */
export function* readTimeToLive(body: Uint8Array): Steps<LeaseTimeToLive | undefined> {
  const outer = new WireReader(body);
  if (outer.done || outer.tag() !== 0x0a) return undefined;
  const reader = new WireReader(outer.bytes());
  const lease = { id: 0n, ttl: 0, grantedTtl: 0, keys: [] as Uint8Array[] };
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x10) lease.id = reader.bigInt64();
    else if (tag === 0x18) lease.ttl = reader.int64();
    else if (tag === 0x20) lease.grantedTtl = reader.int64();
    else if (tag !== 0x2a) reader.skip(tag);
    else if (lease.keys.push(reader.bytes()) % STEP_KEYS === 0) yield;
  }
  return lease;
}
