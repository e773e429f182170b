// Computes the result of Maintenance.Hash, by which the databases of members can be compared. It is a CRC-32C
// over each bucket's name, keys and values, without the meta keys that legitimately differ between members.
// This file also defines the requests to the worker thread that reads whole databases.

import { crc32c, latin1Text, utf8 } from "#base";
import type { TreePin, TreeReader } from "../bbolt/tree-reader.js";
import type { TreeState } from "../bbolt/tree-writer.js";

const IGNORED_META = new Set(["consistent_index", "term", "storageVersion"]);

/** Asks the worker thread for the hash. */
export interface HashRequest {
  /** The file is passed by descriptor, because the path may refer to another file by now. */
  readonly path: string;
  readonly descriptor: number;
  readonly pin: TreePin;
}

/** Asks the worker thread to save the leaves without their values (bbolt/leaf-heads.ts). */
export interface HeadsRequest extends Pick<HashRequest, "path" | "descriptor"> {
  readonly state: TreeState;
  readonly target: string;
  /** Whether the whole file will be read. Otherwise most leaves are saved already, and the rest is recent. */
  readonly readsAll: boolean;
}

export function hashOf(reader: TreeReader): number {
  let sum = 0;
  for (const bucket of reader.buckets()) {
    sum = crc32c(sum, utf8(bucket));
    reader.walk(bucket, undefined, (bytes, key, value, end) => {
      const isIgnored = bucket === "meta" && IGNORED_META.has(latin1Text(bytes.subarray(key, value)));
      if (!isIgnored) sum = crc32c(sum, bytes, key, end);
    });
  }
  return sum;
}
