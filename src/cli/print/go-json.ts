// Serializes a protobuf message as Go's encoding/json serializes its struct, which is what etcdctl prints for
// `-w json`. This differs from protobuf's JSON mapping. Field names are those of the .proto files, 64-bit
// integers are exact JSON numbers, bytes are base64, enums are numbers, and zero values are omitted. A oneof
// becomes a nested object named after it, as with Go's wrapper types.

import type { DescField, DescMessage, Message } from "@bufbuild/protobuf";
import { type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import { rpcpb } from "#proto";
import { jsonString } from "./go-format.js";

/** JSON that is already serialized. */
export class RawJson {
  constructor(readonly text: string) {}
}

export type JsonValue =
  | string
  | number
  | bigint
  | boolean
  | null
  | RawJson
  | Uint8Array
  | readonly JsonValue[]
  | { readonly [name: string]: JsonValue | undefined };

/** Serializes a value as encoding/json does. Undefined properties are omitted. */
export function toJson(value: JsonValue): string {
  if (value === null) return "null";
  if (typeof value === "string") return jsonString(value);
  if (typeof value !== "object") return String(value);
  if (value instanceof RawJson) return value.text;
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString("base64")}"`;
  if (isList(value)) return `[${value.map(toJson).join(",")}]`;
  const members: string[] = [];
  for (const name in value) {
    const member = value[name];
    if (member !== undefined) members.push(`${jsonString(name)}:${toJson(member)}`);
  }
  return `{${members.join(",")}}`;
}

function isList(value: object): value is readonly JsonValue[] {
  return Array.isArray(value);
}

/** Serializes a message as encoding/json serializes its struct. */
export function messageJson(schema: DescMessage, message: Message): RawJson {
  return new RawJson(`{${membersOf(reflect(schema, message)).join(",")}}`);
}

/** Serializes an object that starts with the fields of a response header, as a Go struct that embeds one. */
export function flatJson(
  header: rpcpb.ResponseHeader | undefined,
  rest: Readonly<Record<string, JsonValue>>,
): RawJson {
  const members = header === undefined ? [] : membersOf(reflect(rpcpb.ResponseHeaderSchema, header));
  for (const name in rest) members.push(`${jsonString(name)}:${toJson(rest[name])}`);
  return new RawJson(`{${members.join(",")}}`);
}

function membersOf(message: ReflectMessage): string[] {
  const members: string[] = [];
  for (const field of message.desc.fields) {
    if (!message.isSet(field)) continue;
    const member = `"${field.name}":${fieldJson(message, field)}`;
    const union = field.oneof?.name;
    members.push(union === undefined ? member : `"${union[0].toUpperCase()}${union.slice(1)}":{${member}}`);
  }
  return members;
}

function fieldJson(message: ReflectMessage, field: DescField): string {
  if (field.fieldKind !== "list") return itemJson(message.get(field));
  return `[${Array.from(message.get(field), itemJson).join(",")}]`;
}

function itemJson(item: unknown): string {
  if (item instanceof Uint8Array) return toJson(item);
  if (typeof item === "object" && item !== null && "desc" in item) {
    return `{${membersOf(item as ReflectMessage).join(",")}}`;
  }
  return typeof item === "string" ? jsonString(item) : String(item);
}
