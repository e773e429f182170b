// What `history`, `undo`, `export` and `diff` share: the flags that select keys and backups, and the
// functions that open the past of those keys (the undo module).

import type { BackupReader, RunningCluster } from "#backup";
import { badArgs, ExitCode, errorText, orExit, rawBytes, utf8Text } from "#base";
import { type Client, rangeOf } from "#client";
import type { KeyValue } from "#proto";
import { Past, type Point, prefixSelection, readingBackups, type Selection } from "#undo";
import type { Invocation } from "../command/command.js";
import { CLUSTER_ID, type Flag, flag, HISTORY, IDENTITY } from "../flags/index.js";
import type { Context } from "./context.js";

export const SOURCE_FLAGS: readonly Flag[] = [
  flag(
    "from",
    "",
    "backups for what the cluster has compacted: a directory, s3://bucket/prefix or a snapshot file",
  ),
  IDENTITY,
  HISTORY,
  CLUSTER_ID,
];

export const SELECTION_FLAGS: readonly Flag[] = [
  flag("exact", false, "take the argument as a single key instead of a prefix"),
  flag("match", "", "select only the keys that match this regular expression"),
];

export function selectionOf(command: string, { args, flags }: Invocation): Selection {
  if (args.length !== 1) throw badArgs(`${command} takes one prefix; '' selects all keys`);
  const isExact = flags.bool("exact");
  if (isExact && args[0] === "") throw badArgs("--exact needs a key that is not empty");
  const { key, end } = rangeOf(rawBytes(args[0]), { prefix: !isExact });
  try {
    const pattern = new RegExp(flags.text("match"), "s");
    return { key, rangeEnd: end, has: (one) => pattern.test(utf8Text(one)) };
  } catch (error) {
    throw badArgs(`--match: ${errorText(error)}`);
  }
}

/** Returns the past of the selected keys, from the cluster of `client` and the backups of --from. */
export function pastOf(context: Context, client: Client, selection: Selection): Past {
  const sources = {
    client,
    timeout: context.timeout,
    location: context.flags.text("from"),
    isHistoryNamed: context.flags.text("from") !== "" && context.flags.text("history") !== "",
    openBackups: (running: RunningCluster) => openBackupsOf(context, running),
    warn: (message: string) => context.streams.err(`Warning: ${message}\n`),
  };
  return new Past(sources, selection);
}

/**
 * Opens a client that does not log failed attempts. Some are expected, such as a read of a compacted revision
 * or a transaction that turns out to be too large, and the commands report the others.
 */
export function quietClient(context: Context, endpoints?: readonly string[]): Promise<Client> {
  return context.client(endpoints, { onAttemptFailed: undefined });
}

/**
 * Opens the backups of --from until the command ends.
 * @param running restricts them to those that can be of this cluster
 */
export async function openBackupsOf(context: Context, running?: RunningCluster): Promise<BackupReader> {
  const { loadIdentities, openBackups } = await import("#backup");
  const { flags } = context;
  const reader = await orExit(ExitCode.IO, async () => {
    const identities = await loadIdentities(flags.list("identity"));
    const selection = { history: flags.text("history"), clusterId: flags.text("cluster-id"), running };
    const warn = (message: string): void => context.streams.err(`Warning: ${message}\n`);
    return openBackups(flags.text("from"), { ...selection, identities, warn });
  });
  return context.closeAtEnd(reader);
}

/**
 * Yields the keys in ascending order. If the operator has asked for the newest backup, or has named a history
 * or a cluster, only the backups are read. That needs no cluster, and they may be of another one.
 * @param point undefined for the newest state in the backups
 */
export async function* pastKeys(
  context: Context,
  prefix: Uint8Array,
  point: Point | undefined,
  endpoints?: readonly string[],
): AsyncGenerator<KeyValue, void> {
  const { flags } = context;
  const selection = prefixSelection(prefix);
  if (point === undefined || (flags.has("from") && (flags.has("history") || flags.has("cluster-id"))))
    return yield* readingBackups((await openBackupsOf(context)).keysAt(selection, point ?? "newest"));
  const past = pastOf(context, await quietClient(context, endpoints), selection);
  const found = await past.find(point);
  // The backups may be of another history, in which this revision is another state.
  if (flags.text("from") !== "" && "revision" in point && found.backups === undefined)
    context.streams.err(
      `Warning: revision ${found.revision} is read from the cluster, which has not compacted it, and not from ${flags.text("from")}.\n`,
    );
  yield* past.keysAt(found);
}
