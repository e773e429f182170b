// Converts an object that Kubernetes has stored as protobuf to YAML. It is what `kubectl get -o yaml` prints,
// except that it has the numbers that are 0 and the flags that are false, and lacks the resourceVersion.
// A stored object is "k8s\0" and an envelope, which has its API version, its kind and the encoded object. The
// names of the fields are in gen/fields.ts. A field that is missing there is shown by its number, and not dropped.

import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { stringify } from "yaml";
import { arrayOf, type Bytes, bytesFrom } from "../data/bytes.js";
import { hideSecret } from "../data/secrets.js";
import { MESSAGES } from "./gen/fields.js";

type Decoded = Record<string, unknown>;
/** The wire format tells only numbers from byte strings. */
type Raw = bigint | Uint8Array;

const MAGIC_BYTES = 4;
const TEXT = new TextDecoder();
/** The API groups whose Go package is not named after the group's first word. */
const PACKAGES: Readonly<Record<string, string>> = { "": "core", internal: "apiserverinternal" };

/** Messages that Kubernetes prints as something else than an object with their fields. */
const PRINTED: Readonly<Record<string, (fields: Decoded) => unknown>> = {
  "meta.v1.Time": (time) => timeOf(time, 0),
  "meta.v1.MicroTime": (time) => timeOf(time, 6),
  "meta.v1.FieldsV1": ({ Raw }) => embedded(Raw),
  "pkg.runtime.RawExtension": ({ raw }) => embedded(raw),
  "api.resource.Quantity": ({ string }) => string,
  "util.intstr.IntOrString": ({ type, intVal, strVal = "" }) => (type === 1n ? strVal : intVal),
};

/** @throws Error if the kind is unknown, or the encoding is corrupt */
export function decode(value: Bytes, isRevealed: boolean): { kind: string; yaml: string } {
  const envelope = new Map(fieldsIn(arrayOf(value.slice(MAGIC_BYTES))));
  const { apiVersion, kind } = messageOf("pkg.runtime.TypeMeta", bytesIn(envelope.get(1))) as Record<
    string,
    string
  >;
  const [version, group = ""] = String(apiVersion).split("/").reverse();
  const [word] = group.split(".");
  const type = `${PACKAGES[word] ?? word}.${version}.${kind}`;
  if (!Object.hasOwn(MESSAGES, type))
    throw new Error(`the console does not know the fields of ${apiVersion} ${kind}`);
  const object = { apiVersion, kind, ...messageOf(type, bytesIn(envelope.get(2))) };
  if (kind === "Secret" && !isRevealed) hideSecret(object as Decoded);
  return { kind, yaml: stringify(object, { lineWidth: 0, indentSeq: false, compat: "yaml-1.1" }) };
}

function messageOf(type: string, bytes: Uint8Array): Decoded {
  const object: Decoded = Object.create(null);
  for (const [number, raw] of fieldsIn(bytes)) {
    const unknown = [`(field ${number})`, typeof raw === "bigint" ? "int" : "bytes", "list"];
    const [name, fieldType, shape] = MESSAGES[type][number]?.split(" ") ?? unknown;
    if (shape === "inline") Object.assign(object, messageOf(fieldType, bytesIn(raw)));
    else if (shape === "list") {
      object[name] ??= [];
      (object[name] as unknown[]).push(valueIn(fieldType, raw));
    } else if (shape === "map") {
      const entry = new Map(fieldsIn(bytesIn(raw)));
      object[name] ??= Object.create(null);
      (object[name] as Decoded)[TEXT.decode(bytesIn(entry.get(1)))] = valueIn(fieldType, entry.get(2));
    } else {
      // Kubernetes also encodes the strings and times that are not set.
      const value = valueIn(fieldType, raw);
      if (value !== "" && value !== null) object[name] = value;
    }
  }
  return object;
}

function valueIn(type: string, raw: Raw | undefined): unknown {
  if (type === "int") return raw;
  if (type === "bool") return raw !== 0n;
  if (type === "string") return TEXT.decode(bytesIn(raw));
  if (type === "bytes") return btoa(bytesFrom(bytesIn(raw)));
  const fields = messageOf(type, bytesIn(raw));
  if (type.endsWith(".ExtraValue")) return fields.items ?? [];
  return PRINTED[type] === undefined ? fields : PRINTED[type](fields);
}

function* fieldsIn(bytes: Uint8Array): Generator<[number, Raw]> {
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
    const [number, type] = reader.tag();
    if (type === WireType.Varint) yield [number, BigInt(reader.int64())];
    else yield [number, type === WireType.LengthDelimited ? reader.bytes() : reader.skip(type, number)];
  }
}

function bytesIn(raw: Raw = new Uint8Array()): Uint8Array {
  if (typeof raw === "bigint") throw new Error("a field has an unexpected type");
  return raw;
}

function timeOf({ seconds, nanos = 0n }: Decoded, digits: number): string | null {
  if (seconds === undefined) return null;
  const fraction = digits === 0 ? "" : `.${String(nanos).padStart(9, "0").slice(0, digits)}`;
  return `${new Date(Number(seconds) * 1000).toISOString().slice(0, 19)}${fraction}Z`;
}

/** These fields hold JSON. Anything else stays in base64. */
function embedded(base64: unknown): unknown {
  if (typeof base64 !== "string") return null;
  try {
    return JSON.parse(TEXT.decode(arrayOf(atob(base64))));
  } catch {
    return base64;
  }
}
