// `etcdctl history`, which lists the changes of a prefix, oldest first. It prefers the backups of --from to
// the cluster's history, because only they know who made a change.

import { formatTime } from "#base";
import { badArgs, ExitError } from "../../command/command.js";
import { quoteBytes, quoteText } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import { fieldOf } from "../entries.js";
import type { Change } from "../undo/cluster-history.js";
import { Past, quietClient, SOURCE_FLAGS } from "../undo/past.js";
import { type Point, pointFlags, pointOf, TIMES_HELP } from "../undo/points.js";
import { SELECTION_FLAGS, selectionOf } from "../undo/selection.js";

export const HISTORY_COMMAND: CtlCommand = {
  args: "[options] <prefix>",
  long: `Lists the changes of the keys with the prefix, oldest first: when, at which revision, by which user, and what
changed. Without --from it shows what the cluster has not compacted. Users are known only for changes that a
continuous backup has archived. With -w json, each line also has the new value.

${TIMES_HELP}

$ etcdctl history /app/ --since 1h
$ etcdctl history /app/ --from /backup
`,
  flags: [
    ...pointFlags("since", "list only the changes after this POINT"),
    ...pointFlags("until", "list only the changes up to this POINT"),
    ...SELECTION_FLAGS,
    ...SOURCE_FLAGS,
  ],
  run: history,
};

async function history(context: Context): Promise<undefined> {
  const { flags, streams } = context;
  const selection = selectionOf("history", context);
  const [since, until] = [pointOf(flags, "since"), pointOf(flags, "until")];
  const isJson = await context.wantsJson();
  const past = new Past(context, await quietClient(context), selection);
  const backups = flags.text("from") === "" ? undefined : (await past.inBackups("newest")).backups;
  const after = since && (await startOf(past, since, context));
  const upTo = until ? await past.revisionOf(until) : (await past.cluster.header()).revision;
  if (after !== undefined && after > upTo) throw badArgs("--since is later than --until");
  if (!isJson) streams.out(rowOf(["TIME", "REVISION", "USER", "CHANGE", "KEY"]));
  for await (const one of past.changes(after, upTo, backups)) {
    if ("key" in one) streams.out(isJson ? jsonOf(one) : lineOf(one));
    else {
      const remedy =
        backups === undefined ? "--from reads them from a continuous backup" : "the backups lack them";
      streams.err(`The changes of revisions ${one.after + 1} to ${one.upTo} are compacted; ${remedy}.\n`);
    }
    await streams.drained?.();
  }
}

/** Returns undefined if no source knows the time, as when it is before the members started. */
async function startOf(past: Past, since: Point, { streams }: Context): Promise<number | undefined> {
  try {
    return await past.revisionOf(since);
  } catch (error) {
    if (!(error instanceof ExitError) || "revision" in since) throw error;
    streams.err(
      `Warning: all known changes are listed, because --since cannot be applied: ${error.message}\n`,
    );
    return undefined;
  }
}

function kindOf({ after, cause }: Change): string {
  if (after === undefined) return cause === "lease-revoke" ? "lease-ended" : "deleted";
  return after.version === 1 ? "created" : "changed";
}

function lineOf(change: Change): string {
  const { timeMs, revision, user, key } = change;
  const time = timeMs === undefined ? "-" : new Date(timeMs).toISOString();
  const name = !user ? "-" : /^\w[\w.@:-]*$/.test(user) ? user : quoteText(user);
  return rowOf([time, String(revision), name, kindOf(change), quoteBytes(key)]);
}

function rowOf([time, revision, user, kind, key]: readonly string[]): string {
  return `${time.padEnd(24)}  ${revision.padStart(10)}  ${user.padEnd(12)}  ${kind.padEnd(11)}  ${key}\n`;
}

function jsonOf(change: Change): string {
  const { timeMs, revision, user, key, after } = change;
  const time = timeMs === undefined ? undefined : formatTime(timeMs);
  const value = after && fieldOf("value", after.value);
  return `${JSON.stringify({ time, revision, user, change: kindOf(change), ...fieldOf("key", key), ...value })}\n`;
}
