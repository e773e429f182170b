// Serializes a protobuf message as Go's encoding/json serializes its struct, which is what etcdctl prints for
// `-w json`. This differs from protobuf's JSON mapping. Field names are those of the .proto files, 64-bit
// integers are exact JSON numbers, bytes are base64, enums are numbers, and zero values are omitted. A oneof
// becomes a nested object named after it, as with Go's wrapper types.

import type { DescMessage, Message } from "@bufbuild/protobuf";
import { isReflectMessage, type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import { hexId } from "#base";
import { rpcpb } from "#proto";
import { jsonString } from "./go-format.js";

export type JsonValue =
  string | number | bigint | boolean | null | Uint8Array | EncodedJson | readonly JsonValue[] | JsonObject;
type JsonObject = { readonly [name: string]: JsonValue | undefined };

/** JSON that is serialized already. A long list is much faster to write this way than as objects. */
export class EncodedJson {
  constructor(readonly text: string) {}
}

/** Serializes a value as encoding/json does. Undefined properties are omitted. */
export function toJson(value: JsonValue): string {
  if (value === null) return "null";
  if (typeof value === "string") return jsonString(value);
  if (typeof value !== "object") return String(value);
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString("base64")}"`;
  if (value instanceof EncodedJson) return value.text;
  if (isList(value)) return `[${value.map(toJson).join(",")}]`;
  const members: string[] = [];
  for (const name in value) {
    const member = value[name];
    if (member !== undefined) members.push(`${JSON.stringify(name)}:${toJson(member)}`);
  }
  return `{${members.join(",")}}`;
}

function isList(value: object): value is readonly JsonValue[] {
  return Array.isArray(value);
}

/**
 * Converts a message to the object that encoding/json writes for its struct.
 * @param inHex the fields whose IDs are written as hexadecimal strings, at any depth
 */
export function messageJson(
  schema: DescMessage,
  message: Message,
  inHex: readonly string[] = [],
): JsonObject {
  return objectOf(reflect(schema, message), inHex);
}

/** Returns an object that starts with the fields of a response header, as a Go struct that embeds one. */
export function flatJson(header: rpcpb.ResponseHeader | undefined, rest: JsonObject): JsonObject {
  return { ...(header && messageJson(rpcpb.ResponseHeaderSchema, header)), ...rest };
}

function objectOf(message: ReflectMessage, inHex: readonly string[]): JsonObject {
  const itemOf = (item: unknown) => (isReflectMessage(item) ? objectOf(item, inHex) : (item as JsonValue));
  const object: Record<string, JsonValue> = {};
  for (const field of message.desc.fields) {
    if (!message.isSet(field)) continue;
    const { name, oneof } = field;
    const value =
      field.fieldKind === "list" ? Array.from(message.get(field), itemOf) : itemOf(message.get(field));
    if (oneof === undefined) object[name] = inHex.includes(name) ? hexId(value as bigint) : value;
    else object[oneof.name[0].toUpperCase() + oneof.name.slice(1)] = { [name]: value };
  }
  return object;
}
