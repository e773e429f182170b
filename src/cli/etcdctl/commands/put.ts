// `etcdctl put`, which writes one key, with the value from an argument or from standard input. `etcdctl txn`
// uses the same flags and request builder for its `put` lines.

import { rawBytes } from "#base";
import { encodePut, putRequest } from "#client";
import type { PutRequest } from "#proto";
import { badArgs, type Invocation } from "../../command/command.js";
import { flag } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import { parseLeaseId } from "./ids.js";

const NEEDS = "put command needs 1 argument and input from stdin or 2 arguments";

export const PUT: CtlCommand = {
  args: "[options] <key> <value> (<value> can also be given from stdin)",
  long: `
Puts the given key into the store.

A <value> that begins with '-' is taken for a flag. Put '--' before it:

$ put <key> -- <value>
$ put -- <key> <value>

Without <value>, and without '--ignore-value', the value is read from standard input:

$ cat file | put <key>
`,
  flags: [
    flag("lease", "0", "lease ID (in hexadecimal) to attach to the key"),
    flag("prev-kv", false, "return the previous key-value pair before modification"),
    flag("ignore-value", false, "updates the key using its current value"),
    flag("ignore-lease", false, "updates the key using its current lease"),
  ],
  run: put,
};

async function put(context: Context): Promise<Output> {
  const request = await putRequestOf(context, () => context.host.stdin.rest());
  const caller = await context.caller();
  const bytes = await caller.unary("/etcdserverpb.KV/Put", encodePut(request), context.timeout);
  return { kind: "put", bytes };
}

/**
 * Builds the request from arguments and flags, for `put` and for the lines of a transaction.
 * @param readValue reads the value if it is not an argument
 */
export async function putRequestOf(
  { args, flags }: Invocation,
  readValue: () => Promise<Uint8Array>,
): Promise<PutRequest> {
  if (args.length === 0) throw badArgs(NEEDS);
  const ignoreValue = flags.bool("ignore-value");
  if (ignoreValue && args.length > 1)
    throw badArgs("put command needs only 1 argument when 'ignore-value' is set");
  let value = args.length > 1 ? rawBytes(args[1]) : new Uint8Array(0);
  if (!ignoreValue && args.length === 1) {
    value = await readValue();
    if (value.length === 0) throw badArgs(NEEDS);
  }
  const lease = parseLeaseId(flags.text("lease"), "bad lease ID");
  const [prevKv, ignoreLease] = [flags.bool("prev-kv"), flags.bool("ignore-lease")];
  return putRequest(rawBytes(args[0]), value, { lease, prevKv, ignoreValue, ignoreLease });
}
