// `etcdctl del`, which deletes a key, a prefix or a range. `etcdctl txn` uses the same flags and request
// builder for its `del` lines.

import { badArgs, quoteText, rawBytes } from "#base";
import { deleteRequest, encodeDelete } from "#client";
import type { DeleteRangeRequest } from "#proto";
import type { Invocation } from "../../command/command.js";
import { flag } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";

const GRACE_MS = 2000;

export const DEL: CtlCommand = {
  args: "[options] <key> [range_end]",
  flags: [
    flag("prefix", false, "delete every key that starts with <key>"),
    flag("prev-kv", false, "also print the keys and values that were deleted"),
    flag("from-key", false, "delete <key> and every key after it in byte order"),
    flag("range", false, "confirm that two arguments mean a range, which skips the warning and its delay"),
  ],
  run: del,
};

async function del(context: Context): Promise<Output> {
  const request = await delRequest(context, (text) => context.streams.err(text));
  const caller = await context.caller();
  const bytes = await caller.unary("/etcdserverpb.KV/DeleteRange", encodeDelete(request), context.timeout);
  return { kind: "del", bytes };
}

/**
 * Builds the request, for `del` and for the lines of a transaction. Two arguments without `--range` cause a
 * warning and a short delay in which to interrupt, because the user may have meant two keys and not a range.
 */
export async function delRequest(
  { args, flags }: Invocation,
  warn: (text: string) => void,
): Promise<DeleteRangeRequest> {
  if (args.length === 0 || args.length > 2) {
    throw badArgs("del command needs one argument as key and an optional argument as range_end");
  }
  const prefix = flags.bool("prefix");
  const fromKey = flags.bool("from-key");
  if (prefix && fromKey) {
    throw badArgs("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  }
  if (args.length > 1) {
    if (prefix || fromKey) {
      throw badArgs("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
    }
    if (!flags.bool("range")) {
      warn(
        `Warning: Keys between ${quoteText(args[0])} and ${quoteText(args[1])} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
      );
      await new Promise((resolve) => setTimeout(resolve, GRACE_MS));
    }
  }
  const rangeEnd = args.length > 1 ? rawBytes(args[1]) : undefined;
  return deleteRequest(rawBytes(args[0]), { prefix, fromKey, rangeEnd, prevKv: flags.bool("prev-kv") });
}
