// `etcdctl get`, which reads a key, a prefix or a range, with etcd's flags for sorting, filtering and past
// revisions. `etcdctl txn` uses the same flags and request builder for its `get` lines.

import { badArgs, ExitCode, ExitError, rawBytes } from "#base";
import { encodeRange, type GetOptions, rangeRequest, rangeResponseIn } from "#client";
import type { RangeRequest } from "#proto";
import type { Invocation } from "../../command/command.js";
import { type Flag, flag } from "../../flags/index.js";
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

export const CONSISTENCY_FLAG: Flag = flag(
  "consistency",
  "l",
  "l for a linearizable read, or s for a serializable one, which needs no quorum but may be stale",
);

export const GET: CtlCommand = {
  args: "[options] <key> [range_end]",
  flags: [
    CONSISTENCY_FLAG,
    flag("order", "", "direction of the sort: ASCEND (the default) or DESCEND"),
    flag("sort-by", "", "field to sort by: KEY (the default), VALUE, VERSION, CREATE or MODIFY"),
    flag("limit", 0, "return at most this many keys (0: all)"),
    flag("prefix", false, "read every key that starts with <key>"),
    flag("from-key", false, "read <key> and every key after it in byte order"),
    flag("rev", 0, "read the keys as they were at this revision (0: the latest one)"),
    flag("keys-only", false, "omit the values"),
    flag("count-only", false, "return the number of keys instead of the keys; needs --write-out=fields"),
    flag("print-value-only", false, "omit the keys; needs --write-out=simple"),
    flag("min-create-rev", 0, "omit keys that were created before this revision"),
    flag("max-create-rev", 0, "omit keys that were created after this revision"),
    flag("min-mod-rev", 0, "omit keys that were last changed before this revision"),
    flag("max-mod-rev", 0, "omit keys that were last changed after this revision"),
    flag("stream", false, "receive the result in chunks, through the method RangeStream"),
  ],
  run: get,
};

async function get(context: Context): Promise<Output> {
  const request = encodeRange(getRequest(context));
  const caller = await context.caller();
  const responses = context.flags.bool("stream")
    ? await streamed(caller.serverStream("/etcdserverpb.KV/RangeStream", request, context.timeout))
    : [await caller.unary("/etcdserverpb.KV/Range", request, context.timeout)];
  if (context.flags.bool("count-only") && context.flags.text("write-out") !== "fields") {
    throw badArgs("--count-only is only for `--write-out=fields`");
  }
  const valuesOnly = context.flags.bool("print-value-only");
  if (valuesOnly && !context.isSimple) throw badArgs("print-value-only is only for `--write-out=simple`");
  return { kind: "get", responses, valuesOnly };
}

/** Receives the whole stream before any output, so that a slow reader cannot make the call time out. */
async function streamed(messages: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for await (const message of messages) parts.push(rangeResponseIn(message));
  return parts;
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
  const order = SORT_ORDERS[flags.text("order").toUpperCase()];
  if (order === undefined) throw badFeature(`bad sort order ${flags.text("order")}`);
  const by = SORT_TARGETS[flags.text("sort-by").toUpperCase()];
  if (by === undefined) throw badFeature(`bad sort target ${flags.text("sort-by")}`);
  checkBounds(flags.number("min-create-rev"), flags.number("max-create-rev"), "Create");
  checkBounds(flags.number("min-mod-rev"), flags.number("max-mod-rev"), "Mod");
  return rangeRequest(rawBytes(args[0]), {
    prefix,
    fromKey,
    rangeEnd: args.length > 1 ? rawBytes(args[1]) : undefined,
    limit: flags.number("limit"),
    revision: Math.max(0, flags.number("rev")),
    sort: { by, order },
    serializable,
    keysOnly: flags.bool("keys-only"),
    countOnly: flags.bool("count-only"),
    minCreateRevision: Math.max(0, flags.number("min-create-rev")),
    maxCreateRevision: Math.max(0, flags.number("max-create-rev")),
    minModRevision: Math.max(0, flags.number("min-mod-rev")),
    maxModRevision: Math.max(0, flags.number("max-mod-rev")),
  });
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
