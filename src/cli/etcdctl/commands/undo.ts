// `etcdctl undo`, which brings a prefix back to an earlier state while the cluster serves. It shows a plan
// (undo/plan.ts), asks for confirmation, and writes the plan in guarded transactions (undo/writer.ts).

import { badArgs, ExitCode, ExitError } from "#base";
import type { Client } from "#client";
import { type Prepared, prepare, type Request, UndoWriter } from "#undo";
import { flag } from "../../flags/index.js";
import { pointFlags, pointOf, TIMES_HELP } from "../../flags/points.js";
import type { Context, CtlCommand } from "../context.js";
import { exitOnFailure } from "../failure.js";
import { pastOf, quietClient, SELECTION_FLAGS, SOURCE_FLAGS, selectionOf } from "../past.js";
import { planJson, planText, resultJson, resultText } from "../undo-report.js";

export const UNDO: CtlCommand = {
  args: "[options] <prefix>",
  long: `Brings the keys with the prefix back to a time or revision. It shows what it will create, change and delete, and
asks before it writes. The old keys come from the cluster's history, or from --from if that has been compacted.
With --from alone, the target is the newest state in the backups.

Find the mistake with "etcdctl history", and go back to the revision before it. The mistake ends at --until, by
default at the first revision after the target that changed these keys. A key that was written or deleted after
the mistake is a conflict, and stays as it is. Without --until, a mistake that deleted keys includes the
deletions that follow, until they pause for a minute. Keys whose lease is gone are left out.

${TIMES_HELP}

$ etcdctl undo /app/ --to-revision 1200
$ etcdctl undo /app/config --exact --to-revision 1200 --yes
$ etcdctl undo /app/ --to "2026-12-26 14:05" --until "2026-12-26 14:20" --from /backup

The exit code is 0 if the whole plan was written. Otherwise the same command can be run again. If undo warns
that further deletions may be part of the mistake, name its end with --until. If neither this run nor an
earlier one has restored anything, that warning is an error.
`,
  flags: [
    ...pointFlags("to", "POINT to go back to"),
    ...pointFlags("until", "POINT at which the mistake ended; later writes and deletions are conflicts"),
    ...SELECTION_FLAGS,
    ...SOURCE_FLAGS,
    flag("overwrite-conflicts", false, "also undo the changes that were made after the mistake"),
    flag(
      "fail-in-doubt",
      false,
      "exit with 1 if deletions that stay as conflicts may be part of the mistake, even if other keys were written",
    ),
    flag("dry-run", false, "show the plan, without writing anything"),
    flag("yes", false, "write the plan without asking", { short: "y" }),
  ],
  run: undo,
};

async function undo(context: Context): Promise<undefined> {
  const { flags, streams } = context;
  const selection = selectionOf("undo", context);
  const request = requestOf(context);
  const isJson = await context.wantsJson();
  const client = await quietClient(context);
  const prepared = await prepare(pastOf(context, client, selection), client, context.timeout, request);
  streams.out(isJson ? `${JSON.stringify(planJson(prepared))}\n` : planText(prepared, flags.text("from")));
  if (flags.bool("dry-run")) return;
  const hasWrites = prepared.plan.writes.length > 0;
  if (hasWrites) await write(context, client, prepared, isJson);
  if (!prepared.isInDoubt) return;
  const hasRestored = hasWrites || prepared.isRepeat;
  if (!hasRestored || flags.bool("fail-in-doubt")) throw new ExitError(ExitCode.Error, IN_DOUBT);
  streams.err(`Warning: ${IN_DOUBT}\n`);
}

const IN_DOUBT =
  "the deleted keys in conflict were not restored, because the history does not show whether they are part of the mistake. If they are, run the undo again with its last revision as --until-revision";

async function write(context: Context, client: Client, prepared: Prepared, isJson: boolean): Promise<void> {
  const { flags, streams, host } = context;
  const { writes } = prepared.plan;
  if (!flags.bool("yes")) await confirm(context);
  const writer = new UndoWriter(client, context.timeout, prepared.revision);
  const interrupted = host.interrupted();
  const incomplete = (text: string): string => `${text}: the undo is incomplete; ${RUN_AGAIN}`;
  try {
    await exitOnFailure(ExitCode.Error, writer.write(writes, interrupted), incomplete);
  } finally {
    const words = selectingWords(context);
    streams.out(
      isJson ? `${JSON.stringify(resultJson(writer, words))}\n` : resultText(writer, writes.length, words),
    );
  }
  if (writer.written.length === writes.length) return;
  if (interrupted.aborted)
    throw new ExitError(ExitCode.Interrupted, `the undo was interrupted; ${RUN_AGAIN}`);
  const cause =
    writer.rejected.length > 0
      ? "the cluster rejected them: remove the cause that is listed, and run the undo again with the target revision of this plan"
      : "they or their leases changed after the plan was made";
  throw new ExitError(ExitCode.Error, `some keys were left out, because ${cause}`);
}

const RUN_AGAIN = "to continue, run it again with the target revision of this plan";

function requestOf({ flags, host }: Context): Request {
  const to = pointOf(flags, "to") ?? (flags.text("from") === "" ? undefined : "newest");
  if (to === undefined)
    throw badArgs('undo needs --to or --to-revision: "etcdctl history" shows when the keys changed');
  const until = pointOf(flags, "until");
  if (!flags.bool("yes") && !flags.bool("dry-run") && host.terminal === undefined)
    throw badArgs(
      "undo cannot ask for confirmation without a terminal: add --dry-run to see the plan, or --yes to write it",
    );
  return { to, until, overwritesConflicts: flags.bool("overwrite-conflicts") };
}

async function confirm({ host, streams }: Context): Promise<void> {
  streams.err("Write this plan? [y/N] ");
  await streams.drained?.();
  if (!/^y(es)?$/i.test((await host.stdin.lineOrRest()).trim()))
    throw new ExitError(ExitCode.Error, "the plan was not confirmed, so nothing was written");
}

/** Returns the arguments that select the same keys again. */
function selectingWords({ args: [prefix], flags }: Context): string[] {
  const words = flags.has("match") ? ["--match", flags.text("match")] : [];
  if (flags.bool("exact")) words.push("--exact");
  return [...words, ...(prefix.startsWith("-") ? ["--"] : []), prefix];
}
