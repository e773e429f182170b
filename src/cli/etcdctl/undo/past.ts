// The past of some keys, for `history`, `undo`, `export` and `diff`. It comes from the cluster if that still
// has it, and otherwise from the backups of --from, which the cluster continues with the newest changes.
// Backups are opened only when they are needed, and checked against the cluster before they are used.

import { statSync } from "node:fs";
import type { BackupReader, ResolvedPoint, RestorePoint } from "#backup";
import { errorText, formatTime, markAt } from "#base";
import type { Client } from "#client";
import type { KeyValue } from "#proto";
import { ExitCode, ExitError, orExit } from "../../command/command.js";
import { CLUSTER_ID, type Flag, flag, HISTORY, IDENTITY } from "../../flags/index.js";
import { hexId, quoteBytes } from "../../print/index.js";
import type { Context } from "../context.js";
import { type Change, ClusterHistory, type Gap, timeOfChange } from "./cluster-history.js";
import { type Keys, nameOf } from "./plan.js";
import type { Point } from "./points.js";
import { contradiction } from "./same-history.js";
import type { Selection } from "./selection.js";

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

/** A point that a source has. */
export interface Found {
  readonly revision: number;
  /** When the cluster had this revision, if that is known. */
  readonly timeMs: number | undefined;
  /** The backups that have it; undefined if the cluster does. */
  readonly backups: Checked | undefined;
}

/** Backups that are of the cluster's history, and the last revision up to which they have its changes. */
interface Checked {
  readonly reader: BackupReader;
  readonly end: number;
}

export class Past {
  readonly cluster: ClusterHistory;
  private readonly location: string;

  constructor(
    private readonly context: Context,
    client: Client,
    private readonly selection: Selection,
  ) {
    this.cluster = new ClusterHistory(client, selection, context.timeout);
    this.location = context.flags.text("from");
  }

  /** @param point "newest" is the newest state in the backups */
  async find(point: RestorePoint): Promise<Found> {
    const known = point === "newest" ? undefined : await this.inCluster(point);
    if (known !== undefined && (await this.cluster.has(known.revision))) return known;
    if (known !== undefined && this.location === "") {
      throw new ExitError(
        ExitCode.Error,
        `revision ${known.revision} has been compacted in the cluster: name its backups with --from`,
      );
    }
    const found = await this.inBackups(known === undefined ? point : { revision: known.revision });
    return { ...found, timeMs: known?.timeMs ?? found.timeMs };
  }

  /** Returns the revision of a point, whose keys need not be available. */
  async revisionOf(point: Point): Promise<number> {
    return ((await this.inCluster(point)) ?? (await this.inBackups(point))).revision;
  }

  /** Yields the selected keys in ascending order. */
  async *keysAt({ revision, backups }: Omit<Found, "timeMs">): AsyncGenerator<KeyValue, void> {
    const keys = backups
      ? readingBackups(backups.reader.keysAt(this.selection, { revision }))
      : this.cluster.keysAt(revision);
    for await (const kv of keys) if (this.selection.has(kv.key)) yield kv;
  }

  /**
   * Yields the changes of the selected keys up to `upTo`, oldest first, and the gaps that no source has.
   * @param after undefined for as far back as the sources reach
   */
  async *changes(
    after: number | undefined,
    upTo: number,
    backups: Checked | undefined,
  ): AsyncGenerator<Change | Gap, void> {
    const end = Math.min(backups?.end ?? 0, upTo);
    if (backups !== undefined && (after ?? 0) < end) {
      const from = after === undefined ? undefined : { revision: after };
      const changes = backups.reader.changes(this.selection, from, { revision: end });
      for await (const change of readingBackups(changes)) if (this.selection.has(change.key)) yield change;
    }
    for await (const one of this.cluster.changes(Math.max(after ?? 1, end), upTo))
      if (!("key" in one) || this.selection.has(one.key)) yield one;
  }

  /** Finds a point in the backups, and checks that they are of this cluster's history. */
  async inBackups(point: RestorePoint): Promise<Found> {
    const { clusterId } = await this.cluster.header();
    const selected = this.context.flags.text("cluster-id") || (isFile(this.location) ? "" : hexId(clusterId));
    let reader = await openBackupsOf(this.context, selected);
    const found = await orExit(ExitCode.IO, () => reader.resolve(point));
    let end: ResolvedPoint = found;
    if (found.history !== undefined && point !== "newest") {
      // After a restore, two histories can have this revision. The reader then asks the operator to choose.
      await orExit(ExitCode.IO, () => reader.resolve({ revision: found.revision }));
      reader = await openBackupsOf(this.context, selected, found.history);
      // An archive with a missing file has no newest state, but the point before that file is still good.
      end = await reader.resolve("newest").catch((error: Error) => {
        this.context.streams.err(`Warning: ${error.message}\n`);
        return found;
      });
    }
    await this.checkSameHistory(reader, end.revision);
    return { revision: found.revision, timeMs: found.timeMs, backups: { reader, end: end.revision } };
  }

  /** Converts a point to a revision. Returns undefined for a time that only the backups may know. */
  private async inCluster(point: Point): Promise<Found | undefined> {
    const now = (await this.cluster.header()).revision;
    const marks = await this.cluster.marks();
    if ("revision" in point) {
      const { revision } = point;
      if (revision <= now) return { revision, timeMs: timeOfChange(marks, revision), backups: undefined };
      throw new ExitError(ExitCode.Error, `revision ${revision} is in the future: the cluster is at ${now}`);
    }
    const mark = markAt(marks, point.timeMs);
    if (mark !== undefined || this.location !== "") return mark && { ...mark, backups: undefined };
    const cause =
      marks.length === 0
        ? "no endpoint reports the times of revisions, which the Go etcd does not record"
        : `the members have recorded the times of revisions only since ${formatTime(marks[0].timeMs)}`;
    throw new ExitError(ExitCode.Error, `${cause}: give a revision instead, or name the backups with --from`);
  }

  private async checkSameHistory(reader: BackupReader, revision: number): Promise<void> {
    const foreign = (evidence: string): ExitError =>
      new ExitError(
        ExitCode.InvalidInput,
        `the backups in ${this.location} are not of this cluster's history: ${evidence}. They are of another cluster, or from before a restore. "etcdctl backup list" shows the histories that --history selects; to copy keys from another one, use "etcdctl export --from" and "etcdctl import"`,
      );
    const now = (await this.cluster.header()).revision;
    if (revision > now) throw foreign(`they reach revision ${revision}, but the cluster is at ${now}`);
    const liveRevision = (await this.cluster.has(revision)) ? revision : now;
    const live = await collect(this.keysAt({ revision: liveRevision, backups: undefined }));
    const backedUp = await collect(this.keysAt({ revision, backups: { reader, end: revision } }));
    const kv = contradiction(backedUp, revision, live, liveRevision);
    if (kv !== undefined) throw foreign(`they disagree about ${quoteBytes(kv.key)} at revision ${revision}`);
    if (isFile(this.location) && ![...live.values()].some((one) => one.createRevision <= revision)) {
      this.context.streams.err(
        `Warning: none of the selected keys shows that ${this.location} is a snapshot of this cluster.\n`,
      );
    }
  }
}

/**
 * Whether the location is a snapshot file. That does not record its cluster, so only its keys can be checked.
 */
function isFile(location: string): boolean {
  if (location.startsWith("s3://")) return /\.db(\.gz)?(\.age)?$/.test(location);
  return statSync(location, { throwIfNoEntry: false })?.isFile() === true;
}

/**
 * Opens a client that does not log failed attempts. Some are expected, such as a read of a compacted revision
 * or a transaction that turns out to be too large, and the commands report the others.
 */
export function quietClient(context: Context, endpoints?: readonly string[]): Promise<Client> {
  return context.client(endpoints, { onAttemptFailed: undefined });
}

/** Opens the backups of --from until the command ends. */
export async function openBackupsOf(
  context: Context,
  clusterId = context.flags.text("cluster-id"),
  history = context.flags.text("history"),
): Promise<BackupReader> {
  const { loadIdentities, openBackups } = await import("#backup");
  const { flags } = context;
  const reader = await orExit(ExitCode.IO, async () => {
    const identities = await loadIdentities(flags.list("identity"));
    return openBackups(flags.text("from"), { identities, history, clusterId });
  });
  context.closeAtEnd(reader);
  return reader;
}

/** Turns an error of the backups, whose message names the file and the cause, into an exit. */
export async function* readingBackups<T>(items: AsyncIterable<T>): AsyncGenerator<T, void> {
  try {
    yield* items;
  } catch (error) {
    throw new ExitError(ExitCode.IO, errorText(error), error);
  }
}

export async function collect(kvs: AsyncIterable<KeyValue>): Promise<Keys> {
  const keys = new Map<string, KeyValue>();
  for await (const kv of kvs) keys.set(nameOf(kv.key), kv);
  return keys;
}
