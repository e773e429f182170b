// `etcdctl export`, which writes all keys under a prefix to standard output as JSON lines (../entries.ts),
// for `etcdctl import` or other tools. It reads page by page at one revision, so the result is consistent.

import { pagesOf } from "#client";
import { badArgs } from "../../command/command.js";
import { bytesOf, flag } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";
import { lineOf } from "../entries.js";

export const EXPORT: CtlCommand = {
  args: "[options] [prefix]",
  long: `Writes every key with the prefix to standard output, as one JSON object per line:

{"key":"app/a","value":"1","mod_revision":12}

Keys and values that are not valid UTF-8 are written in base64, as "key_base64" and "value_base64". All keys are
read at one revision, so concurrent writes do not affect the result. Users and roles are not exported; use
'snapshot save' for a full backup.

$ etcdctl export app/ >app.ndjson
`,
  flags: [flag("rev", 0, "revision to export (default: the latest one)")],
  run: exportKeys,
};

async function exportKeys(context: Context): Promise<undefined> {
  const { args, flags, streams } = context;
  if (args.length > 1) throw badArgs("export takes one prefix at most");
  const client = await context.client();
  const pages = pagesOf(client, bytesOf(args[0] ?? ""), { revision: flags.number("rev") || undefined });
  for await (const { kvs } of pages) {
    streams.out(kvs.map(lineOf).join(""));
    await streams.drained?.();
  }
}
