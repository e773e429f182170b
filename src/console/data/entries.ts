// The file format of `etcdctl export` and `etcdctl import`, for the web console: one JSON object per line and key.
// A key or value that is not valid UTF-8 is in base64, in a field with the suffix `_base64`.

import { type Bytes, bytesOf, utf8Of } from "./bytes.js";
import { spell } from "./names.js";

export interface Entry {
  readonly key: Bytes;
  readonly value: Bytes;
  /** In decimal; undefined if the key had none. */
  readonly lease?: string | undefined;
}

export function lineOf({ key, value, lease }: Entry, revision: number): string {
  const field = (name: string, bytes: Bytes): object => {
    const text = utf8Of(bytes);
    return text === undefined ? { [`${name}_base64`]: btoa(bytes) } : { [name]: text };
  };
  const hex = lease && BigInt.asUintN(64, BigInt(lease)).toString(16);
  return `${JSON.stringify({ ...field("key", key), ...field("value", value), mod_revision: revision, lease: hex })}\n`;
}

/** @throws Error that names the first line that is wrong */
export function entriesIn(file: Uint8Array): Entry[] {
  const entries = new Map<Bytes, Entry>();
  for (const [i, line] of decoded(file)
    .split(/\r\n?|\n/)
    .entries()) {
    if (line.trim() === "") continue;
    try {
      const fields = fieldsOf(line.trim());
      const [key, value] = [bytesIn(fields, "key"), bytesIn(fields, "value")];
      if (key === "") throw new Error("its key is empty");
      if ((entries.get(key)?.value ?? value) !== value)
        throw new Error(`an earlier line has another value for ${spell(key)}`);
      const lease = leaseIn(fields);
      if (!entries.has(key)) entries.set(key, { key, value, lease });
    } catch (error) {
      throw new Error(`Line ${i + 1} cannot be imported: ${(error as Error).message}.`);
    }
  }
  return [...entries.values()];
}

/** Windows' shells write UTF-16 with a byte order mark. */
function decoded(file: Uint8Array): string {
  const encoding = { 255: "utf-16le", 254: "utf-16be" }[file[0]] ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(file);
  } catch {
    throw new Error("The file is not valid UTF-8. Save it as UTF-8, or export it again.");
  }
}

function fieldsOf(line: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(line));
  } catch {
    throw new Error(
      "it is not valid JSON. The file must have one object per line, as etcdctl export writes it",
    );
  }
}

function leaseIn(fields: Record<string, unknown>): string | undefined {
  const hex = fields["lease"] ?? "0";
  if (typeof hex !== "string" || !/^[0-9a-f]{1,16}$/i.test(hex))
    throw new Error('its "lease" must be a string of hexadecimal digits');
  const id = BigInt.asIntN(64, BigInt(`0x${hex}`));
  return id === 0n ? undefined : String(id);
}

function bytesIn(fields: Record<string, unknown>, name: string): Bytes {
  const [text, base64] = [fields[name], fields[`${name}_base64`]];
  if (typeof text === "string" && base64 === undefined && !/\p{Cs}/u.test(text)) return bytesOf(text);
  if (text === undefined && typeof base64 === "string" && /^[A-Za-z0-9+/]*={0,2}$/.test(base64))
    return atob(base64);
  throw new Error(`it needs "${name}" with a string of valid Unicode, or "${name}_base64"`);
}
