// Checks --bump-revision against the archives and the other full backups at a location, and against the data that
// the restore replaces. The flag is meant to
// pass every revision that clients have seen, and after an earlier restore the same amount no longer does. The
// amount is never raised here, because all members must use the same one, whatever their copies of the backups
// contain.
//
// --auto-bump computes the amount for the first member (../fresh-revision.ts).

import { lstatSync, realpathSync } from "node:fs";
import { errorText, NODE_CLOCK, withDeadline } from "#base";
import { OfflineError } from "#offline";
import { IDLE_WAIT_MS } from "../archive/schedule.js";
import { type Backup, backupOf } from "../backup-files.js";
import { splitSource } from "../fetch-backup.js";
import { freshRevision } from "../fresh-revision.js";
import { fileIn, type Identities, withStore } from "../store/index.js";
import { FullBackup } from "./full-backup.js";
import { type Inventory, inventoryOf, loadInventory } from "./inventory.js";
import { hasBackup, hasUnknownOrigin, type Line, linesOf, shareHistory, successorsOf } from "./lines.js";
import { Scratch } from "./scratch.js";

/** A cluster whose archive has not advanced for this long is taken to have stopped. */
const STOPPED_MS = 4 * IDLE_WAIT_MS;

/**
 * The cluster of an earlier restore went on after its last backup. This share of its lead over the restored
 * revision is kept free for those writes, up to the 10 million revisions that a bump of a billion gives.
 */
const UNRECORDED_SHARE = 0.01;
const UNRECORDED_MAX = 1e7;

/** An outage of the member's backup location may be the very reason why a file from elsewhere is restored. */
const RESPONSE_MS_MAX = 5000;

export interface BumpRequest {
  readonly bumpRevision: number;
  readonly autoBump?: boolean;
  /** The ID of the cluster that the restore creates, in hex. */
  readonly newClusterId: string;
  readonly memberCount: number;
  readonly identities?: Identities;
  /** What else shows the revisions that the member's clients have seen. */
  readonly replaced?: Replaced | undefined;
}

/** The member whose data a restore replaces. */
export interface Replaced {
  /** The highest revision that its data directory has served. */
  readonly revision: number;
  /** Returns its backup location, or "". It throws if the settings do not show where that is. */
  readonly location: () => string;
}

interface Bump extends BumpRequest {
  /** The path or URL of the full backup with which the restore begins. */
  readonly file: string;
  /** The revision to which the amount is added. */
  readonly revision: number;
  /** Whether `file` itself has later revisions than that. */
  readonly isRewound?: boolean;
  /** Whether the arguments name one state, as those do that a restore prints for the other members. */
  readonly isPinned: boolean;
  /** Where other backups are downloaded, one at a time. */
  readonly scratchParent: string;
  readonly warn: (message: string) => void;
}

/** A range of revisions that a cluster has served. */
interface Served {
  readonly line: Line;
  readonly from: number;
  readonly to: number;
  readonly hasStopped: boolean;
  /** Whether nothing but the location connects that cluster with the backup or the new cluster. */
  readonly mayBeUnrelated: boolean;
}

type Revisions = Pick<Served, "from" | "to" | "hasStopped">;

/**
 * Evidence that cannot be read only causes a warning, because the restore does not depend on it.
 * @param listed the location of the file, if the caller has listed it
 * @returns the amount to add
 * @throws OfflineError if the amount is too small
 */
export async function checkBump(bump: Bump, listed?: Inventory): Promise<number> {
  const { bumpRevision, revision, autoBump = false } = bump;
  if (bumpRevision === 0 && !autoBump) return 0;
  const [location, name] = placeOf(bump);
  const isBackup = backupOf(name, 0) !== undefined;
  const served = isBackup ? await servedRevisions(bump, location, name, listed) : [];
  const inData = bump.replaced?.revision ?? 0;
  if (autoBump) {
    const atLocation = await revisionsOfMember(bump, isBackup ? location : undefined);
    const highest = Math.max(revision, inData, ...[...served, ...atLocation].map(({ to }) => to));
    return freshRevision(highest, Date.now()) - revision;
  }
  // The error names no amount, because each member would derive another one from its own data and clock.
  if (revision + bumpRevision < inData)
    throw new OfflineError(
      `--bump-revision ${bumpRevision} leads to revision ${revision + bumpRevision}, but this member's data has served revision ${inData}: ` +
        "repeat the command without --bump-revision and --mark-compacted on only one member, such as this one. " +
        "Then restore all others, even those that are already restored, with the command that it prints. " +
        "If no client remembers that data, move it out of the data directory instead",
    );
  checkAmount(bump, served, name);
  return bumpRevision;
}

/** @param name the name of the backup that is restored */
function checkAmount(bump: Bump, served: readonly Served[], name: string): void {
  const { bumpRevision, revision, newClusterId } = bump;
  const safeAbove = ({ line, to }: Served): number => {
    // Without a history ID, a line may be that of the other members of this restore, which has to be matched.
    if (line.lineage === undefined || hasBackup(line, { name })) return to;
    const margin = Math.min(UNRECORDED_MAX, Math.ceil((to - revision) * UNRECORDED_SHARE));
    // The amount that --auto-bump has printed since that cluster stopped must pass for the other members.
    return Math.min(to + margin, freshRevision(to, line.endMs));
  };
  const bumped = revision + bumpRevision;
  const higher = served.filter((one) => safeAbove(one) > bumped);
  if (higher.length === 0) return;
  const highest = Math.max(...higher.map(({ to }) => to));
  const amount = Math.max(highest + bumpRevision, ...higher.map(safeAbove)) - revision;
  const later = highest > bumped ? "" : ", and may have seen later ones";
  const problem =
    `--bump-revision ${bumpRevision} leads to revision ${bumped}, but the backups show that clients have seen revision ${highest}${later}: ` +
    `restore every member with --bump-revision ${amount}`;
  // The other members of this very restore may be saving backups already, if they are a quorum. They get no
  // history ID before this member has started.
  const mayAwaitMember = ({ line, from }: Served): boolean =>
    line.clusterId === newClusterId && line.lineage === undefined && from >= bumped;
  const related = higher.filter(({ mayBeUnrelated }) => !mayBeUnrelated);
  if (related.length === 0)
    return bump.warn(`${problem}, unless cluster ${higher[0].line.clusterId} has other clients`);
  if (bump.memberCount < 3 || !related.every(mayAwaitMember)) throw new OfflineError(problem);
  if (!bump.isPinned && related.every(({ hasStopped }) => hasStopped))
    throw new OfflineError(
      `${problem}. To join members that are already restored, use the arguments that their restore printed`,
    );
  bump.warn(`${problem}, unless this member joins others that were restored with the same arguments`);
}

/**
 * Follows a symbolic link such as `latest.db` to the backup that it stands for. A readable file may have no real
 * path, as when it has been unlinked, or the user may not enter a parent of the working directory.
 */
function placeOf(bump: Bump): [location: string, name: string] {
  const { file } = bump;
  const place = splitSource(file);
  if (file.startsWith("s3://") || backupOf(place[1], 0) !== undefined) return place;
  try {
    return lstatSync(file).isSymbolicLink() ? splitSource(realpathSync(file)) : place;
  } catch (error) {
    skipping(`the location of ${file}`, bump)(error);
    return place;
  }
}

async function servedRevisions(
  bump: Bump,
  location: string,
  name: string,
  listed: Inventory | undefined,
): Promise<Served[]> {
  const inventory = listed ?? (await inventoryOf(location).catch(skipping(location, bump)));
  const own = inventory?.backups.find((backup) => backup.name === name);
  if (inventory === undefined || own === undefined) return [];
  const served: Served[] = [];
  const lines = successorsOf(inventory, name);
  const ownLine = lines.find((line) => hasBackup(line, own))!;
  for (const line of lines) {
    const mayBeUnrelated =
      hasUnknownOrigin(inventory.labels, line) &&
      !shareHistory(ownLine, line) &&
      ![own.clusterId, bump.newClusterId].includes(line.clusterId);
    const add = (revisions: Revisions): number => served.push({ ...revisions, line, mayBeUnrelated });
    archivedIn(line).forEach(add);
    // Another history may have had higher revisions earlier, as before a restore without a bump.
    const isLater = (one: Backup): boolean =>
      one.madeAt > own.madeAt || (bump.isRewound === true && one === own);
    const evidence = hasBackup(line, own) ? line.backups.filter(isLater) : line.backups;
    if (inventory.converted.includes(evidence[0])) {
      skipping(evidence[0].name, bump)("it is in an unknown format");
      continue;
    }
    const newest = await firstReadable(inventory, evidence, bump);
    // Full backups may be days apart, so their age does not show that a cluster has stopped.
    if (newest !== undefined) add({ from: newest.oldestRevision, to: newest.revision, hasStopped: false });
  }
  return served;
}

/**
 * Returns what the member's own location shows, when a file from elsewhere is restored. A given amount is not
 * checked against it, because the other members of the same restore may be saving backups there already.
 * @param read the location that has been read already
 */
async function revisionsOfMember(bump: Bump, read: string | undefined): Promise<Pick<Served, "to">[]> {
  const inventory = await inventoryOfMember(bump, read).catch(skipping("this member's backups", bump));
  if (inventory === undefined) return [];
  const newest = await firstReadable(inventory, inventory.backups.slice(0, 1), bump);
  return [...linesOf(inventory).flatMap(archivedIn), { to: newest?.revision ?? 0 }];
}

async function inventoryOfMember(bump: Bump, read: string | undefined): Promise<Inventory | undefined> {
  const location = bump.replaced?.location() ?? "";
  if (location === "" || location === read) return undefined;
  return withStore(location, async (store) => {
    // A whole location can take long to list, so the deadline applies to a short listing.
    await withDeadline(store.list("", `etcd-${bump.newClusterId}-`), NODE_CLOCK, RESPONSE_MS_MAX, () => {
      throw new Error(`${store.location} did not respond within ${RESPONSE_MS_MAX / 1000}s`);
    });
    return loadInventory(store);
  });
}

/** The names of an archive's files show what was served, whether or not it can be restored. */
function archivedIn(line: Line): Revisions[] {
  const { bases = [], segments = [] } = line.history ?? {};
  const revisions = [...bases, ...segments].map(({ revision }) => revision).sort((a, b) => a - b);
  if (revisions.length === 0) return [];
  const hasStopped = Date.now() - line.endMs > STOPPED_MS;
  return [{ from: revisions[0], to: revisions[revisions.length - 1], hasStopped }];
}

async function firstReadable(
  inventory: Inventory,
  backups: readonly Backup[],
  bump: Bump,
): Promise<Pick<FullBackup, "oldestRevision" | "revision"> | undefined> {
  for (const { name } of backups) {
    const scratch = new Scratch(bump.scratchParent);
    const opening = FullBackup.open(fileIn(inventory, name), scratch, bump.identities ?? [], "required");
    const backup = await opening.catch(skipping(name, bump)).finally(scratch.close);
    if (backup !== undefined) return backup;
  }
  return undefined;
}

function skipping(evidence: string, { warn }: Bump): (error: unknown) => undefined {
  return (error) => void warn(`--bump-revision is not checked against ${evidence}: ${errorText(error)}`);
}
