// Decides which backups have a revision of a running cluster. A restore and a disk that is rolled back both use
// revisions again, so the archive that has the number may hold writes which the cluster has discarded. A full
// backup also has the revisions that it had not compacted, which only opening it shows.

import { assertOneLine, select } from "./choose.js";
import type { FullBackup } from "./full-backup.js";
import type { Inventory } from "./inventory.js";
import { hasBackup, type Line, linesOf, mayHaveForked } from "./lines.js";
import { isFileFault } from "./segment-reader.js";

type Revisions = Pick<FullBackup, "oldestRevision" | "revision">;

/** The part of a `BackupSource` that opens full backups. */
interface Files {
  fullBackup(name: string): Promise<Revisions>;
}

/**
 * Leaves out the ancestors of the nearest history that reaches back to a revision. That history either has the
 * revision, or wrote it after it had left them.
 */
export async function withoutAncestors(
  files: Files,
  inventory: Inventory,
  revision: number,
): Promise<Inventory> {
  const { running } = inventory;
  if (running === undefined) return inventory;
  const lines = linesOf(inventory);
  const ids = running.historyIds.filter((id) => lines.some(({ lineage }) => lineage?.id === id));
  for (const [place, id] of ids.slice(0, -1).entries()) {
    for (const line of lines.filter(({ lineage }) => lineage?.id === id)) {
      const reachesBack =
        beginsBy(line, revision) ||
        ((await oldestBackupOf(files, inventory, line))?.oldestRevision ?? Number.POSITIVE_INFINITY) <=
          revision;
      if (reachesBack)
        return select(inventory, { running: { ...running, historyIds: ids.slice(0, place + 1) } });
    }
  }
  return inventory;
}

/**
 * @param history the archive that has the revision
 * @throws OfflineError if the first backup of another copy of the data has that revision too
 */
export async function assertNoCopyHas(
  files: Files,
  inventory: Inventory,
  history: NonNullable<Line["history"]>,
  revision: number,
): Promise<void> {
  if (inventory.running === undefined) return;
  const lines = linesOf(inventory);
  const line = lines.find((one) => one.history === history)!;
  for (const copy of lines.filter((one) => mayHaveForked(one, line) && !beginsBy(one, revision))) {
    const first = await oldestBackupOf(files, inventory, copy);
    if (first !== undefined && first.oldestRevision <= revision && revision <= first.revision)
      assertOneLine(inventory, { revision }, (one) => one.history === history || hasBackup(one, first));
  }
}

function beginsBy({ history }: Line, revision: number): boolean {
  return history?.spans.some(({ from }) => from.revision <= revision) === true;
}

/** Skips corrupt backups, which prove nothing. A route that needs one reports it. */
async function oldestBackupOf(
  files: Files,
  { backups }: Inventory,
  line: Line,
): Promise<(Revisions & { readonly name: string }) | undefined> {
  for (const { name } of backups.filter((backup) => hasBackup(line, backup)).reverse()) {
    try {
      const { oldestRevision, revision } = await files.fullBackup(name);
      return { name, oldestRevision, revision };
    } catch (error) {
      if (!isFileFault(error)) throw error;
    }
  }
  return undefined;
}
