// Extracts the key from an encoded KV request, so that an error can report it as `EtcdError.key`. It reads
// the protobuf wire format directly, because loading the schemas would slow down a short-lived process.

import { utf8Text, WireReader } from "#base";

/**
 * For each method, the path to the key. Each step lists the field numbers that may come next. In a
 * transaction, these are the success or failure branch, then a get, put or delete, then its key.
 */
const PATHS: Readonly<Record<string, readonly (readonly number[])[]>> = {
  "/etcdserverpb.KV/Range": [[1]],
  "/etcdserverpb.KV/RangeStream": [[1]],
  "/etcdserverpb.KV/Put": [[1]],
  "/etcdserverpb.KV/DeleteRange": [[1]],
  "/etcdserverpb.KV/Txn": [[2, 3], [1, 2, 3], [1]],
};

/** Returns the key as a string, or undefined if the request has none. */
export function keyIn(method: string, request: Uint8Array): string | undefined {
  let content: Uint8Array | undefined = request;
  const path = PATHS[method];
  if (path === undefined) return undefined;
  for (const fields of path) content = content && firstOf(content, fields);
  return content && utf8Text(content);
}

/** Returns the bytes of the first length-delimited field that has one of these numbers. */
function firstOf(message: Uint8Array, fields: readonly number[]): Uint8Array | undefined {
  const r = new WireReader(message);
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if ((tag & 7) === 2 && fields.includes(tag >> 3)) return r.bytes();
    r.skip(tag);
  }
  return undefined;
}
