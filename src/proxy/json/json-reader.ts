// Converts a JSON request (proto3 JSON) to an encoded protobuf message. Field names may be in camel case or
// snake case, 64-bit integers may be strings or numbers, and unknown fields are ignored.

import { type DescMessage, fromJson, toBinary } from "@bufbuild/protobuf";
import { errorText } from "#base";
import { StatusCode } from "#proto";
import { failure } from "./errors.js";

const UTF8 = new TextDecoder("utf-8", { fatal: true });

/**
 * Matches a string, which is skipped, or an integer that JSON.parse might round, such as a lease ID, which is
 * then quoted.
 */
const STRING_OR_LONG = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.])-?\d{16,}(?![\d.eE])/g;

/** Throws RpcStatusError if the JSON is not a valid message of this type. */
export function readJsonMessage(schema: DescMessage, json: Uint8Array): Uint8Array {
  try {
    const text = quoteLongIntegers(UTF8.decode(json));
    // Some clients send null for every unset field, even for the members of a oneof, so drop nulls.
    const fields = JSON.parse(text, text.includes("null") ? (_name, value) => value ?? undefined : undefined);
    return toBinary(schema, fromJson(schema, fields, { ignoreUnknownFields: true }));
  } catch (error) {
    throw failure(StatusCode.InvalidArgument, errorText(error));
  }
}

function quoteLongIntegers(text: string): string {
  if (!/\d{16}/.test(text)) return text;
  return text.replace(STRING_OR_LONG, (found) => (found.startsWith('"') ? found : `"${found}"`));
}
