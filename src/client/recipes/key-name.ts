// Converts between binary keys and the strings by which applications name them in the client's typed APIs
// (`Namespace` and `View`). Every key has a distinct name, also one that is not valid UTF-8.

import { rawBytes, rawText } from "#base";
import type { KeyValue } from "#proto";
import { bytesOf } from "../check.js";

/** @param prefixLength the number of leading bytes to omit from the name */
export function nameOf({ key }: KeyValue, prefixLength: number): string {
  return rawText(key.subarray(prefixLength));
}

/** The inverse of `nameOf`. */
export function keyOf(prefix: Uint8Array, name: string): Uint8Array {
  return Buffer.concat([prefix, typeof name === "string" ? rawBytes(name) : bytesOf(name, "the key")]);
}
