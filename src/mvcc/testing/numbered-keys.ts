// A key index for tests of its leaves. Its keys are numbers, which are padded so that they sort by value.

import { printable, utf8 } from "#base";
import { KeyIndex } from "../keys/key-index.js";

export const keyOf = (n: number): Uint8Array => utf8(`k${String(n).padStart(5, "0")}`);
export const numberOf = (key: Uint8Array): number => Number(printable(key).slice(1));

/** Returns the numbers in [from, to). */
export function numbers(from: number, to: number, step = 1): number[] {
  return Array.from({ length: Math.ceil((to - from) / step) }, (_, i) => from + i * step);
}

export function putAll(index: KeyIndex, keys: readonly number[], main: number): KeyIndex {
  for (const key of keys.map(keyOf)) index.put(key, index.find(key), main, 0, 0n);
  return index;
}

export function deleteAll(index: KeyIndex, keys: readonly number[], main: number): KeyIndex {
  for (const key of keys.map(keyOf)) index.tombstone(index.find(key), main, 0);
  return index;
}

/** Returns an index whose keys were created at revision 2. In ascending order, they fill leaves of 127 keys. */
export function indexOf(keys: readonly number[]): KeyIndex {
  return putAll(new KeyIndex(), keys, 2);
}

/** Returns the number of keys in each leaf. */
export function leafSizes({ order }: KeyIndex): number[] {
  return numbers(0, order.leafCount).map((position) => order.keyCount(position));
}
