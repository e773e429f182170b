// Selects the printer for `--write-out`. Commands return their results as data (output.ts), and one of five
// printers renders them. Only the selected one is loaded, to keep startup fast.

import type { Printer } from "./output.js";

export * from "./go-format.js";
export * from "./output.js";

const PRINTERS: Readonly<Record<string, (hex: boolean) => Promise<Printer>>> = {
  fields: async (hex) => (await import("./fields.js")).fieldsPrinter(hex),
  json: async () => (await import("./json.js")).printJson,
  protobuf: async () => (await import("./protobuf.js")).printProtobuf,
  simple: async (hex) => (await import("./simple.js")).simplePrinter(hex),
  table: async () => (await import("./tables.js")).printTable,
};

export const FORMATS: readonly string[] = Object.keys(PRINTERS);

/** Returns the printer for a format, or undefined if the format is unknown. */
export async function printerFor(format: string, hex: boolean): Promise<Printer | undefined> {
  return Object.hasOwn(PRINTERS, format) ? PRINTERS[format](hex) : undefined;
}
