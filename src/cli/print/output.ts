// The types of the results that etcdctl's commands return, which are then printed in the format that
// `--write-out` selects. Results of get, put, del and txn are still encoded, so that the simple printer can
// decode them without loading the protobuf schemas. Watch responses are messages. Every other result carries
// its own representation for each format that it supports.

import type { DescMessage, Message } from "@bufbuild/protobuf";
import { ExitCode, ExitError } from "#base";
import type { rpcpb } from "#proto";
import type { JsonValue } from "./go-json.js";

export type Output =
  | RangeOutput
  | { readonly kind: "put" | "del" | "txn"; readonly bytes: Uint8Array }
  /** The response as applications see it, without watch ids or fragments. */
  | { readonly kind: "watch"; readonly response: rpcpb.WatchResponse }
  | CustomOutput;

export interface RangeOutput {
  readonly kind: "get";
  /** Encoded RangeResponses that merge into the result. A stream has several. */
  readonly responses: readonly Uint8Array[];
  /** Omits the keys in the simple format. */
  readonly valuesOnly?: boolean;
}

/** A result with its own representations. As in etcd, requesting a format that it lacks is an error. */
export interface CustomOutput {
  readonly kind: "custom";
  /** The server's response, if the result is a single message. */
  readonly message?: Message & { header?: rpcpb.ResponseHeader };
  readonly schema?: DescMessage;
  /** The output of the simple format. Default: the rows of `table`, separated by commas. */
  readonly text?: string | Uint8Array;
  /** Additional output of the simple format, for standard error. */
  readonly complaint?: string;
  readonly table?: Cells;
  /** The lines of the fields format. The fields of the message's header are printed before them. */
  readonly fields?: readonly string[];
  /** The value for the json format. Default: `message`. */
  readonly json?: () => JsonValue;
}

export interface Cells {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** A command's output streams. Data goes to `out`, and everything else to `err`. */
export interface Streams {
  out(data: string | Uint8Array): void;
  err(text: string): void;
  /** Resolves when all output so far has been written. */
  drained?(): Promise<void>;
}

/** @param hex whether keys, values and IDs are shown in hexadecimal */
export type Printer = (output: Output, streams: Streams, hex: boolean) => Promise<void>;

/** Creates the error for an output format that a command does not support, with etcd's message. */
export function unsupported(format: string): ExitError {
  return new ExitError(ExitCode.BadFeature, `${format} not supported as output format`);
}
