// The file format of `etcdctl export` and `etcdctl import`: one JSON object per line and key. A key or value
// that is not valid UTF-8 is written in base64, in a field with the suffix `_base64`. A key's lease is exported
// by its ID alone, which is valid only in the cluster that granted it.

import { ValueError } from "#base";
import type { KeyValue } from "#client";

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 0 if the key had none. */
  readonly lease: bigint;
}

/** Returns the JSON field for these bytes: `name` for valid UTF-8, and `name_base64` otherwise. */
export function fieldOf(name: string, bytes: Uint8Array): Readonly<Record<string, string>> {
  const text = Buffer.from(bytes).toString("utf8");
  if (Buffer.from(text).equals(bytes)) return { [name]: text };
  return { [`${name}_base64`]: Buffer.from(bytes).toString("base64") };
}

export function lineOf({ key, value, modRevision, lease }: KeyValue): string {
  const line = {
    ...fieldOf("key", key),
    ...fieldOf("value", value),
    mod_revision: modRevision,
    lease: lease === 0n ? undefined : BigInt.asUintN(64, lease).toString(16),
  };
  return `${JSON.stringify(line)}\n`;
}

/** @throws ValueError that describes what is wrong with the line */
export function entryOf(line: string): Entry {
  let fields: Record<string, unknown>;
  try {
    fields = Object(JSON.parse(line));
  } catch {
    throw new ValueError("this is not valid JSON");
  }
  return { key: bytesIn(fields, "key"), value: bytesIn(fields, "value"), lease: leaseIn(fields) };
}

function leaseIn(fields: Record<string, unknown>): bigint {
  const lease = fields["lease"] ?? "0";
  if (typeof lease === "string" && /^[0-9a-f]{1,16}$/i.test(lease))
    return BigInt.asIntN(64, BigInt(`0x${lease}`));
  throw new ValueError('its "lease" must be a string of hexadecimal digits');
}

function bytesIn(fields: Record<string, unknown>, name: "key" | "value"): Uint8Array {
  const [text, base64] = [fields[name], fields[`${name}_base64`]];
  if (typeof text === "string" && base64 === undefined) {
    const bytes = Buffer.from(text);
    if (bytes.toString() === text) return bytes;
    throw new ValueError(`its ${name} has bytes that are not UTF-8: save the file as UTF-8`);
  }
  if (text === undefined && typeof base64 === "string" && /^[A-Za-z0-9+/]*={0,2}$/.test(base64)) {
    return Buffer.from(base64, "base64");
  }
  throw new ValueError(`it needs "${name}" with a string, or "${name}_base64"`);
}
