// `etcdctl put`, which writes one key, with the value from an argument or from standard input. `etcdctl txn`
// uses the same flags and request builder for its `put` lines.

import { badArgs, rawBytes } from "#base";
import { encodePut, putRequest } from "#client";
import type { PutRequest } from "#proto";
import type { Invocation } from "../../command/command.js";
import { flag } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import { parseLeaseId } from "./ids.js";

const NEEDS = "put command needs 1 argument and input from stdin or 2 arguments";

export const PUT: CtlCommand = {
  args: "[options] <key> <value> (<value> can also be given from stdin)",
  long: `Writes a value to a key. If you give neither <value> nor --ignore-value, standard input is the value:

  etcdctl put config < config.json

Write -- before a key or value that starts with a hyphen, so that it is not parsed as a flag:

  etcdctl put -- offset -5
`,
  flags: [
    flag("lease", "0", "delete the key when the lease with this ID (in hex) expires or is revoked"),
    flag("prev-kv", false, "also print the key with the value that was replaced"),
    flag("ignore-value", false, "keep the value of the key, which must exist"),
    flag("ignore-lease", false, "keep the lease of the key, which must exist"),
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
