// `etcdctl get`, which reads a key, a prefix or a range, with etcd's flags for sorting, filtering and past
// revisions. `etcdctl txn` uses the same flags and request builder for its `get` lines.

import { rawBytes } from "#base";
import { encodeRange, type GetOptions, rangeRequest, rangeResponseIn } from "#client";
import type { RangeRequest } from "#proto";
import { badArgs, ExitCode, ExitError, type Invocation } from "../../command/command.js";
import { flag } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";

const SORT_TARGETS: Readonly<Record<string, NonNullable<GetOptions["sort"]>["by"]>> = {
  "": "key",
  CREATE: "create",
  KEY: "key",
  MODIFY: "mod",
  VALUE: "value",
  VERSION: "version",
};
const SORT_ORDERS: Readonly<Record<string, NonNullable<GetOptions["sort"]>["order"]>> = {
  "": "none",
  ASCEND: "ascend",
  DESCEND: "descend",
};

export const GET: CtlCommand = {
  args: "[options] <key> [range_end]",
  flags: [
    flag("consistency", "l", "Linearizable(l) or Serializable(s)"),
    flag("order", "", "Order of results; ASCEND or DESCEND (ASCEND by default)"),
    flag("sort-by", "", "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION"),
    flag("limit", 0, "Maximum number of results"),
    flag("prefix", false, "Get keys with matching prefix"),
    flag("from-key", false, "Get keys that are greater than or equal to the given key using byte compare"),
    flag("rev", 0, "Specify the kv revision"),
    flag("keys-only", false, "Get only the keys"),
    flag("count-only", false, "Get only the count"),
    flag("print-value-only", false, 'Only write values when using the "simple" output format'),
    flag("min-create-rev", 0, "Minimum create revision"),
    flag("max-create-rev", 0, "Maximum create revision"),
    flag("min-mod-rev", 0, "Minimum modification revision"),
    flag("max-mod-rev", 0, "Maximum modification revision"),
    flag("stream", false, "Use the RangeStream RPC"),
  ],
  run: get,
};

async function get(context: Context): Promise<Output> {
  const request = encodeRange(getRequest(context));
  const caller = await context.caller();
  const bytes = context.flags.bool("stream")
    ? await streamed(caller.serverStream("/etcdserverpb.KV/RangeStream", request, context.timeout))
    : await caller.unary("/etcdserverpb.KV/Range", request, context.timeout);
  if (context.flags.bool("count-only") && context.flags.text("write-out") !== "fields") {
    throw badArgs("--count-only is only for `--write-out=fields`");
  }
  const valuesOnly = context.flags.bool("print-value-only");
  if (valuesOnly && !context.isSimple) throw badArgs("print-value-only is only for `--write-out=simple`");
  return { kind: "get", bytes, valuesOnly };
}

/**
 * Merges the chunks of a stream into one RangeResponse. Concatenating protobuf encodings merges the messages.
 */
async function streamed(messages: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const message of messages) parts.push(rangeResponseIn(message));
  return Buffer.concat(parts);
}

/** Builds the request from arguments and flags, for `get` and for the lines of a transaction. */
export function getRequest({ args, flags }: Invocation): RangeRequest {
  if (args.length === 0) {
    throw badArgs("get command needs one argument as key and an optional argument as range_end");
  }
  const prefix = flags.bool("prefix");
  const fromKey = flags.bool("from-key");
  if (prefix && fromKey) {
    throw badArgs("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  }
  if (flags.bool("keys-only") && flags.bool("count-only")) {
    throw badArgs("`--keys-only` and `--count-only` cannot be set at the same time, choose one");
  }
  const serializable = isSerializable(flags.text("consistency"));
  if (args.length > 1 && (prefix || fromKey)) {
    throw badArgs("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  }
  const sort = sortOf({ args, flags });
  checkBounds(flags.number("min-create-rev"), flags.number("max-create-rev"), "Create");
  checkBounds(flags.number("min-mod-rev"), flags.number("max-mod-rev"), "Mod");
  return rangeRequest(rawBytes(args[0]), {
    prefix,
    fromKey,
    rangeEnd: args.length > 1 ? rawBytes(args[1]) : undefined,
    limit: flags.number("limit"),
    revision: Math.max(0, flags.number("rev")),
    ...sort,
    serializable,
    keysOnly: flags.bool("keys-only"),
    countOnly: flags.bool("count-only"),
    minCreateRevision: Math.max(0, flags.number("min-create-rev")),
    maxCreateRevision: Math.max(0, flags.number("max-create-rev")),
    minModRevision: Math.max(0, flags.number("min-mod-rev")),
    maxModRevision: Math.max(0, flags.number("max-mod-rev")),
  });
}

function sortOf({ flags }: Invocation): Pick<GetOptions, "sort"> {
  const order = SORT_ORDERS[flags.text("order").toUpperCase()];
  if (order === undefined) throw badFeature(`bad sort order ${flags.text("order")}`);
  const by = SORT_TARGETS[flags.text("sort-by").toUpperCase()];
  if (by === undefined) throw badFeature(`bad sort target ${flags.text("sort-by")}`);
  return { sort: { by, order } };
}

function checkBounds(min: number, max: number, what: string): void {
  if (max > 0 && min > max) throw badFeature(`getMin${what}Rev(=${min}) > getMax${what}Rev(=${max})`);
}

/** Whether the value of `--consistency` means a serializable read. */
export function isSerializable(option: string): boolean {
  if (option !== "s" && option !== "l")
    throw badFeature(`unknown consistency flag ${JSON.stringify(option)}`);
  return option === "s";
}

function badFeature(message: string): ExitError {
  return new ExitError(ExitCode.BadFeature, message);
}
