// The default output format, `--write-out=simple`, which is meant for people and shell scripts. Keys and
// values are written as raw bytes on separate lines, or as \xNN escapes with --hex.

import { utf8 } from "#base";
import {
  decodeDeleteResponse,
  decodeGetResponse,
  decodePutResponse,
  decodeTxnResponse,
  type TxnResponse,
} from "#client";
import { hexBytes } from "./go-format.js";
import type { CustomOutput, Output, RangeOutput, Streams } from "./output.js";
import { pairBatches, writeEach } from "./range-parts.js";

const NEWLINE = Buffer.from("\n");
/** The event type names by number. Using the generated enum would load the schemas of all services. */
const EVENT_NAMES = ["PUT", "DELETE"];

/** A key and its value, from either codec. */
type Pair = Readonly<Record<"key" | "value", Uint8Array>>;

/** A line of text, or a key or value. */
type Line = string | Uint8Array;

export async function printSimple(output: Output, to: Streams, hex: boolean): Promise<void> {
  if (output.kind === "custom") return printCustom(output, to);
  if (output.kind === "get") return writeEach(to, rangePieces(output, hex));
  const lines = linesOf(output);
  if (lines.length > 0) to.out(bytesOf(lines, hex));
}

function* rangePieces({ responses, valuesOnly }: RangeOutput, hex: boolean): Generator<Uint8Array> {
  for (const batch of pairBatches(responses)) {
    const { kvs } = decodeGetResponse(batch);
    yield bytesOf(valuesOnly === true ? kvs.map(({ value }) => value) : pairLines(kvs), hex);
  }
}

function bytesOf(lines: readonly Line[], hex: boolean): Uint8Array {
  const parts = lines.flatMap((line) => {
    if (typeof line === "string") return [utf8(line), NEWLINE];
    return [hex ? utf8(hexBytes(line)) : line, NEWLINE];
  });
  return Buffer.concat(parts);
}

function linesOf(output: Exclude<Output, CustomOutput | RangeOutput>): Line[] {
  switch (output.kind) {
    case "put":
      return operationLines({ type: "put", ...decodePutResponse(output.bytes) });
    case "del":
      return operationLines({ type: "delete", ...decodeDeleteResponse(output.bytes) });
    case "txn": {
      const { succeeded, responses } = decodeTxnResponse(output.bytes);
      return [succeeded ? "SUCCESS" : "FAILURE", ...responses.flatMap((one) => ["", ...operationLines(one)])];
    }
    case "watch": {
      const { events } = output.response;
      return events.flatMap(({ type, prevKv, kv }) => [EVENT_NAMES[type], ...pairLines([prevKv, kv])]);
    }
  }
}

function operationLines(response: TxnResponse["responses"][number]): Line[] {
  if (response.type === "get") return pairLines(response.kvs);
  if (response.type === "put") return ["OK", ...pairLines([response.prevKv])];
  if (response.type === "delete") return [String(response.deleted), ...pairLines(response.prevKvs)];
  return ["unexpected response"];
}

function pairLines(kvs: readonly (Pair | undefined)[]): Line[] {
  return kvs.flatMap((kv) => (kv === undefined ? [] : [kv.key, kv.value]));
}

function printCustom({ text, table, complaint = "" }: CustomOutput, to: Streams): void {
  if (complaint !== "") to.err(complaint);
  to.out(text ?? (table?.rows ?? []).map((row) => `${row.join(", ")}\n`).join(""));
}
