// The default output format, `--write-out=simple`, which is meant for people and shell scripts. Keys and
// values are written as raw bytes on separate lines, or as \xNN escapes with --hex.

import {
  type DeleteResponse,
  decodeDeleteResponse,
  decodeGetResponse,
  decodePutResponse,
  decodeTxnResponse,
  type PutResponse,
  type TxnResponse,
} from "#client";
import { hexBytes } from "./go-format.js";
import type { CustomOutput, Printer, Streams } from "./output.js";

const NEWLINE = Buffer.from("\n");
/** The event type names by number. Using the generated enum would load the schemas of all services. */
const EVENT_NAMES = ["PUT", "DELETE"];

/** A key and its value, from either codec. */
type Pair = Readonly<Record<"key" | "value", Uint8Array>>;

export function simplePrinter(hex: boolean): Printer {
  const printLines = (to: Streams, lines: readonly Uint8Array[]): void => {
    const shown = hex ? lines.map((line) => Buffer.from(hexBytes(line))) : lines;
    if (shown.length > 0) to.out(Buffer.concat(shown.flatMap((line) => [line, NEWLINE])));
  };
  const print = (kvs: readonly (Pair | undefined)[], to: Streams): void =>
    printLines(
      to,
      kvs.flatMap((kv) => (kv === undefined ? [] : [kv.key, kv.value])),
    );
  const printPut = ({ prevKv }: Pick<PutResponse, "prevKv">, to: Streams): void => {
    to.out("OK\n");
    print([prevKv], to);
  };
  const printDelete = ({ deleted, prevKvs }: Pick<DeleteResponse, "deleted" | "prevKvs">, to: Streams) => {
    to.out(`${deleted}\n`);
    print(prevKvs, to);
  };
  const printTxn = ({ succeeded, responses }: TxnResponse, to: Streams): void => {
    to.out(succeeded ? "SUCCESS\n" : "FAILURE\n");
    for (const response of responses) {
      to.out(NEWLINE);
      if (response.type === "get") print(response.kvs, to);
      else if (response.type === "put") printPut(response, to);
      else if (response.type === "delete") printDelete(response, to);
      else to.out("unexpected response\n");
    }
  };
  return (output, to) => {
    switch (output.kind) {
      case "get": {
        const { kvs } = decodeGetResponse(output.bytes);
        if (output.valuesOnly !== true) return print(kvs, to);
        return printLines(
          to,
          kvs.map(({ value }) => value),
        );
      }
      case "put":
        return printPut(decodePutResponse(output.bytes), to);
      case "del":
        return printDelete(decodeDeleteResponse(output.bytes), to);
      case "txn":
        return printTxn(decodeTxnResponse(output.bytes), to);
      case "watch":
        for (const { type, prevKv, kv } of output.response.events) {
          to.out(`${EVENT_NAMES[type]}\n`);
          print([prevKv, kv], to);
        }
        return;
      default:
        return printCustom(output, to);
    }
  };
}

function printCustom({ text, table, complaint = "" }: CustomOutput, to: Streams): void {
  if (complaint !== "") to.err(complaint);
  to.out(text ?? (table?.rows ?? []).map((row) => `${row.join(", ")}\n`).join(""));
}
