// Selects the printer for `--write-out`. Commands return their results as data (output.ts), and one of five
// printers renders them. Only the selected one is loaded, to keep startup fast.

import { ExitCode, ExitError } from "#base";
import { type Flag, flag } from "../flags/index.js";
import type { Printer } from "./output.js";

export * from "./go-format.js";
export * from "./output.js";

const PRINTERS: Readonly<Record<string, () => Promise<Printer>>> = {
  fields: async () => (await import("./fields.js")).printFields,
  json: async () => (await import("./json.js")).printJson,
  protobuf: async () => (await import("./protobuf.js")).printProtobuf,
  simple: async () => (await import("./simple.js")).printSimple,
  table: async () => (await import("./tables.js")).printTable,
};

export const WRITE_OUT: Flag = flag(
  "write-out",
  "simple",
  "output format: simple, table, json, fields or protobuf",
  { short: "w", values: Object.keys(PRINTERS) },
);

/** @throws ExitError if the format is unknown */
export async function printerFor(format: string): Promise<Printer> {
  if (Object.hasOwn(PRINTERS, format)) return PRINTERS[format]();
  throw new ExitError(ExitCode.BadFeature, "unsupported output format");
}
