// After a file has turned out to be corrupt or missing, this finds the last point before it that can still be
// restored. It reads the files, because their names cannot show that they are intact.

import { ArchiveError, type Base, chainFrom, type History, type Point } from "../archive/index.js";
import { type Inventory, pointText } from "./inventory.js";
import { areUnrelated, hasBackup, type Line, linesOf } from "./lines.js";
import { isFileFault, type SegmentReader } from "./segment-reader.js";

/** The part of a `BackupSource` that reads files. */
interface Files {
  readonly segments: SegmentReader;
  startOf(start: { backup: string; base: Base | undefined }): Promise<{ readonly revision: number }>;
  pathOf(name: string): string;
}

/**
 * Returns a sentence that names the point, or undefined if no backup can be read.
 * @param backup the full backup of the route that has failed
 * @param failure the error of that route
 */
export async function lastPointText(
  source: Files,
  inventory: Inventory,
  backup: string,
  failure: Error,
): Promise<string | undefined> {
  const lines = linesOf(inventory);
  const lineOf = (name: string): Line => lines.find((line) => hasBackup(line, { name }))!;
  const failed = lineOf(backup);
  const from = inventory.backups.findIndex(({ name }) => name === backup);
  for (const { name, madeAt } of inventory.backups.slice(from)) {
    const line = lineOf(name);
    if (
      line.clusterId !== failed.clusterId ||
      (line !== failed && areUnrelated(inventory.labels, line, failed))
    )
      continue;
    const { history } = line;
    const base = history?.bases.find((one) => one.name === name);
    const opened = await source.startOf({ backup: name, base }).catch((error: unknown) => {
      if (!isFileFault(error)) throw error;
    });
    if (opened === undefined) continue;
    const start = "The last point before it that can be restored is";
    if (history === undefined || base === undefined)
      return `${start} ${pointText({ revision: opened.revision, timeMs: madeAt })}: name the file ${source.pathOf(name)}`;
    const end = await intactEnd(source, history, base, failure);
    return `${start} ${pointText(end)}: ask for that revision, with --history ${history.id}`;
  }
  return undefined;
}

async function intactEnd(source: Files, history: History, base: Base, failure: Error): Promise<Point> {
  let end: Point = base;
  try {
    for await (const { path, marks } of source.segments.readChain(chainFrom(history, base.index))) {
      // A segment whose checksum matches can still fail in the replay.
      if (failure instanceof ArchiveError && failure.message.includes(path)) break;
      end = marks.findLast(({ index }) => index > end.index) ?? end;
    }
  } catch (error) {
    if (!isFileFault(error)) throw error;
  }
  return end;
}
