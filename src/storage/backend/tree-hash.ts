// etcd's Hash, by which members can be compared: a CRC-32C over the whole database, every bucket's name, then its keys and values. The
// meta keys that legitimately differ between equal members are left out.

import { crc32c, utf8 } from "#base";
import type { TreePin, TreeReader } from "../bbolt/tree-reader.js";
import type { TreeState } from "../bbolt/tree-writer.js";

const IGNORED_META = new Set(["consistent_index", "term", "storageVersion"]);

/** How another thread is asked for the hash. */
export interface HashRequest {
  /** The file by descriptor, since the path may name another file by now. */
  readonly path: string;
  readonly descriptor: number;
  readonly pin: TreePin;
}

/** How another thread is asked to save the heads of the leaves (bbolt/leaf-heads.ts). */
export interface HeadsRequest extends Pick<HashRequest, "path" | "descriptor"> {
  readonly state: TreeState;
  readonly target: string;
  /** Otherwise most leaves are known, and the others were written lately. */
  readonly readsAll: boolean;
}

export function hashOf(reader: TreeReader): number {
  let sum = 0;
  for (const bucket of reader.buckets()) {
    sum = crc32c(sum, utf8(bucket));
    reader.walk(bucket, undefined, (bytes, key, value, end) => {
      const isIgnored =
        bucket === "meta" && IGNORED_META.has(Buffer.from(bytes.subarray(key, value)).toString("latin1"));
      if (!isIgnored) sum = crc32c(sum, bytes, key, end);
    });
  }
  return sum;
}
