// Formats strings, ids and bytes as Go's fmt and encoding/json packages do, so that the tools' output is
// identical to etcd's.

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, "0");
}

/**
 * Quotes a string as encoding/json does, with JSON's escapes and additional ones that make it safe in HTML.
 */
export function jsonString(text: string): string {
  return JSON.stringify(text)
    .replace(/[<>&\u2028\u2029]/g, (c) => `\\u${hex(c.charCodeAt(0), 4)}`)
    .replaceAll("\\ufffd", "\ufffd");
}

/** Formats a signed 64-bit id like Go's %016x, where a minus sign counts toward the width. */
export function leaseHex(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}

/** Formats every byte as \xNN. */
export function hexBytes(bytes: Uint8Array): string {
  let out = "";
  for (const byte of bytes) out += `\\x${hex(byte, 2)}`;
  return out;
}

/** Formats a lease id for the fields format. */
export function leaseField(name: string, id: bigint, hex: boolean): string {
  return field(name, hex ? leaseHex(id) : id);
}

export function field(name: string, value: string | bigint | number | boolean): string {
  return `"${name}" : ${value}`;
}
