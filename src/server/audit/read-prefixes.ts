// Decides whether a read is logged: it is if its range overlaps a prefix of --audit-log-read-prefixes.

import { compareBytes, type KeyRange, utf8 } from "#base";

export class ReadPrefixes {
  private readonly prefixes: readonly Uint8Array[];

  /** @param texts a final `*` stands for the rest of a key, so `*` alone means all keys */
  constructor(texts: readonly string[]) {
    this.prefixes = texts.map((text) => utf8(text.replace(/\*+$/, "")));
  }

  get isEmpty(): boolean {
    return this.prefixes.length === 0;
  }

  overlaps({ key, rangeEnd }: KeyRange): boolean {
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    return this.prefixes.some(
      (prefix) =>
        prefix.every((byte, i) => key[i] === byte) ||
        (compareBytes(key, prefix) < 0 && (isOpen || compareBytes(rangeEnd, prefix) > 0)),
    );
  }
}
