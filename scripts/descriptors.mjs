// A rolldown plugin that embeds the protobuf schemas in a bundle as JSON. The generated modules contain them
// as binary descriptors, and decoding those takes a freshly started process 50 ms, because V8 first has to
// compile and optimize the decoder.

import { pathToFileURL } from "node:url";
import { create } from "@bufbuild/protobuf";
import { file_google_protobuf_descriptor as DESCRIPTOR } from "@bufbuild/protobuf/wkt";

/** This type has 64-bit integers and bytes, which JSON cannot hold. Only protoc plugins ever encounter it. */
const LEFT_OUT = "google.protobuf.UninterpretedOption";

/** Returns [type name, default field values] for a message type and its nested types. */
function defaultsOf(schema) {
  if (schema.typeName === LEFT_OUT) return [];
  const message = create(schema);
  const all = { ...Object.getPrototypeOf(message), ...message };
  return [[schema.typeName, all], ...schema.nestedMessages.flatMap(defaultsOf)];
}

/** The source code that replaces protobuf's descriptor decoder. */
const READER = `
import { createEmbeddedFileRegistry } from "../registry.js";
const DEFAULTS = ${JSON.stringify(Object.fromEntries(DESCRIPTOR.messages.flatMap(defaultsOf)))};
function messageOf(object) {
  for (const value of Object.values(object)) {
    if (Array.isArray(value)) for (const one of value) typeof one === "object" && messageOf(one);
    else if (typeof value === "object") messageOf(value);
  }
  return Object.setPrototypeOf(object, DEFAULTS[object.$typeName]);
}
export function fileDesc(text, imports = []) {
  const file = messageOf(JSON.parse(text));
  const find = (name) => imports.find(({ proto }) => proto.name === name);
  return createEmbeddedFileRegistry(file, find).getFile(file.name);
}`;

/** Returns the schema of a generated module as JSON, without the fields that have default values. */
async function schemaIn(path) {
  const { proto } = Object.values(await import(pathToFileURL(path).href)).find(({ kind }) => kind === "file");
  return JSON.stringify(proto, (_, value) => {
    if (value instanceof Uint8Array) throw new Error(`${path}: bytes do not fit JSON`);
    return Array.isArray(value) && value.length === 0 ? undefined : value;
  });
}

export const DESCRIPTORS = {
  name: "descriptors",
  transform: {
    filter: { id: /@bufbuild.*codegenv2.file\.js$|(?:@bufbuild.*wkt.google|dist.proto.gen).*_pb\.js$/ },
    handler: async (code, path) => {
      if (path.endsWith("file.js")) return READER;
      const [call] = /fileDesc\("[^"]*"/.exec(code) ?? [];
      // The schema of descriptors themselves is already an object.
      if (call === undefined) return undefined;
      const schema = JSON.stringify(await schemaIn(path));
      return code.replace(call, () => `fileDesc(${schema}`);
    },
  },
};
