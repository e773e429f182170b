// Represents arbitrary bytes in a JavaScript string. Command-line arguments and input lines are handled as
// strings, but keys and values may be binary. In input that is not valid UTF-8, each non-ASCII byte is
// therefore stored as the lone surrogate U+DC00 + byte, and `bytesOf` converts it back.

import { utf8 } from "#base";

const RAW = /[\udc80-\udcff]/;

export function rawText(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = buffer.toString("utf8");
  if (!text.includes("\ufffd") || Buffer.from(text, "utf8").equals(buffer)) return text;
  return Array.from(bytes, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)).join("");
}

/** Returns the bytes that a string represents. */
export function bytesOf(text: string): Uint8Array {
  if (!RAW.test(text)) return utf8(text);
  return Uint8Array.from(
    [...text].flatMap((character) => {
      const code = character.charCodeAt(0);
      return character.length === 1 && code >= 0xdc80 && code <= 0xdcff
        ? [code - 0xdc00]
        : [...utf8(character)];
    }),
  );
}

/** Whether the string represents bytes that are not valid UTF-8. */
export function isRaw(text: string): boolean {
  return RAW.test(text) && text !== Buffer.from(text).toString();
}
