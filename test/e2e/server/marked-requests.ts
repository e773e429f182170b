// Marks in place of secrets, and for every method a request that is full of them.

import { create, type DescField, type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { findMethod } from "../../support/index.js";

export const PASSWORD = "mark-of-a-password";
export const TOKEN = "mark-of-a-token";
export const KEY = "mark-of-a-key";
export const VALUE = "mark-of-a-value";
export const MARKS = [PASSWORD, TOKEN, KEY, VALUE];

/** Messages in messages are filled down to this depth; transactions may be nested without end. */
const DEPTH_MAX = 4;

/**
 * A good request, as far as fields can tell: passwords, keys and values are marks, names and numbers are
 * small and plain.
 */
export function markedRequest(service: string, method: string): Uint8Array {
  const { input } = findMethod(`${service}.${method}`);
  return toBinary(input, filled(input, 0));
}

function filled(desc: DescMessage, depth: number): MessageShape<DescMessage> {
  const message = create(desc) as MessageShape<DescMessage> & Record<string, unknown>;
  const unions = new Set<string>();
  for (const field of desc.fields) {
    const value = valueFor(field, depth);
    if (value === undefined) continue;
    if (field.oneof === undefined) message[field.localName] = value;
    else if (!unions.has(field.oneof.localName)) {
      unions.add(field.oneof.localName);
      message[field.oneof.localName] = { case: field.localName, value };
    }
  }
  return message;
}

function valueFor(field: DescField, depth: number): unknown {
  if (field.fieldKind === "message") return depth < DEPTH_MAX ? filled(field.message, depth + 1) : undefined;
  if (field.fieldKind === "list" && field.listKind === "message")
    return depth < DEPTH_MAX ? [filled(field.message, depth + 1)] : undefined;
  // A range from the marked key on; a hash is not a password.
  if (field.name === "range_end" || field.name === "hashedPassword") return undefined;
  if (field.name === "password") return PASSWORD;
  if (field.name === "value" && field.fieldKind === "scalar") return Buffer.from(VALUE);
  if (field.name === "key" && field.fieldKind === "scalar") return Buffer.from(KEY);
  return field.fieldKind === "scalar" && field.name.match(/^(name|user|role)$/) ? "somebody" : undefined;
}
