// `etcdctl compaction`, which discards the key history before a revision. Reads and watches at older
// revisions fail afterwards, and the space that the history used becomes free for reuse.

import { ExitCode, ExitError } from "#base";
import { rpcpb } from "#proto";
import { flag, parsed, parseInt64 } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";

export const COMPACTION: CtlCommand = {
  args: "[options] <revision>",
  flags: [
    flag("physical", false, "return only when the member has deleted the old revisions from its database"),
    flag(
      "if-worthwhile",
      false,
      "read all keys first, and keep the history if they take 70 % of the used space; implies --physical",
    ),
  ],
  run: compaction,
};

async function compaction(context: Context): Promise<undefined> {
  const text = context.only("compaction command needs 1 argument");
  const revision = parsed(text, parseInt64, (reason) => new ExitError(ExitCode.Error, reason));
  if (context.flags.bool("if-worthwhile")) {
    const { compactIfWorthwhile } = await import("../worthwhile-compaction.js");
    return void context.streams.out(`${await compactIfWorthwhile(context, Number(revision))}\n`);
  }
  const request = { revision, physical: context.flags.bool("physical") };
  await context.call(await context.client(), rpcpb.KV.method.compact, request);
  context.streams.out(`compacted revision ${revision}\n`);
}
