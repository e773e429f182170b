// Converts protobuf messages to and from the compact text that scenario files use, such as
// `key=a lease=7 success.0.requestPut.key=b`. List elements are numbered, and bytes are written as printable
// text.

import {
  type DescField,
  type DescMessage,
  fromJson,
  type JsonObject,
  type JsonValue,
  type MessageShape,
  ScalarType,
  toJson,
} from "@bufbuild/protobuf";
import { printable } from "#base";

type Node = { [name: string]: Node | string | boolean };

export function parseMessage<Desc extends DescMessage>(
  schema: Desc,
  words: readonly string[],
): MessageShape<Desc> {
  const root: Node = {};
  for (const word of words) {
    const at = word.indexOf("=");
    const names = word.slice(0, at).split(".");
    let node = root;
    for (const name of names.slice(0, -1)) {
      node[name] ??= {};
      node = node[name] as Node;
    }
    node[names[names.length - 1]] = word.slice(at + 1);
  }
  return fromJson(schema, jsonOf(schema, root));
}

/** Formats a message, omitting the fields that have their default value. */
export function messageText<Desc extends DescMessage>(schema: Desc, message: MessageShape<Desc>): string {
  return wordsOf(schema, toJson(schema, message) as JsonObject, "").join(" ");
}

function jsonOf(schema: DescMessage, node: Node): JsonObject {
  return Object.fromEntries(
    Object.entries(node).map(([name, value]) => [name, jsonValue(fieldOf(schema, name), value)]),
  );
}

function jsonValue(field: DescField, value: Node | string | boolean): JsonValue {
  if (field.fieldKind === "list" && typeof value === "object")
    return Object.values(value).map((item) => scalarOf(field, item));
  return scalarOf(field, value);
}

function scalarOf(field: DescField, value: Node | string | boolean): JsonValue {
  if (typeof value === "object") return field.message === undefined ? null : jsonOf(field.message, value);
  if (field.scalar === ScalarType.BYTES) return Buffer.from(String(value)).toString("base64");
  return field.scalar === ScalarType.BOOL ? value === "true" : value;
}

function wordsOf(schema: DescMessage, json: JsonObject, prefix: string): string[] {
  return Object.entries(json).flatMap(([name, value]) => {
    const field = fieldOf(schema, name);
    if (!Array.isArray(value)) return itemWords(field, value, `${prefix}${name}`);
    return value.flatMap((item, i) => itemWords(field, item, `${prefix}${name}.${i}`));
  });
}

function itemWords(field: DescField, value: JsonValue, name: string): string[] {
  if (field.message !== undefined) return wordsOf(field.message, value as JsonObject, `${name}.`);
  const isBytes = field.scalar === ScalarType.BYTES;
  return [`${name}=${isBytes ? printable(Buffer.from(String(value), "base64")) : String(value)}`];
}

function fieldOf(schema: DescMessage, name: string): DescField {
  const field = schema.fields.find(({ jsonName }) => jsonName === name);
  if (field === undefined) throw new Error(`${schema.typeName} has no field ${name}`);
  return field;
}
