// Extracts the key from an encoded KV request, so that an error can report it as `EtcdError.key`. It reads
// the protobuf wire format directly, because loading the schemas would slow down a short-lived process.

import { delimitedFields, utf8Text } from "#base";

/**
 * For each method, the path to the key. Each step lists the field tags that may come next. In a
 * transaction, these are the success or failure branch, then a get, put or delete, then its key.
 */
const PATHS: Readonly<Record<string, readonly (readonly number[])[]>> = {
  "/etcdserverpb.KV/Range": [[0x0a]],
  "/etcdserverpb.KV/RangeStream": [[0x0a]],
  "/etcdserverpb.KV/Put": [[0x0a]],
  "/etcdserverpb.KV/DeleteRange": [[0x0a]],
  "/etcdserverpb.KV/Txn": [[0x12, 0x1a], [0x0a, 0x12, 0x1a], [0x0a]],
};

/** Returns the key as a string, or undefined if the request has none. */
export function keyIn(method: string, request: Uint8Array): string | undefined {
  let content: Uint8Array | undefined = request;
  const path = PATHS[method];
  if (path === undefined) return undefined;
  for (const tags of path) if (content !== undefined) [content] = delimitedFields(content, ...tags);
  return content && utf8Text(content);
}
