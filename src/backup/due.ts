// Decides when a full backup is due. It is pure.
//
// A backup is in turn when the newest one of this history has reached --backup-interval. A new history, and an
// archive without a base, need one out of turn. Retention keeps those in addition to --backup-keep, so their
// number is limited, or a member that restarts in a loop would fill the location.
//
// A backup that was once dated in the future never counts, not even when its date has come. Otherwise the backups
// of a clock that was hours ahead would stand in for all those that are due in the hours after its correction.

import { type Backup, stemOf } from "./backup-files.js";
import { type Holdings, type Owner, Ownership } from "./ownership.js";
import { copiesOf, isInFuture, type Policy } from "./retention.js";

/** How many backups beyond --backup-keep may be saved out of turn within `keep` intervals. */
export const OUT_OF_TURN_MAX = 10;

export interface Turn {
  /** The backups that stand for this history, in any format, newest first. */
  readonly own: readonly Backup[];
  readonly isInTurn: boolean;
  readonly allowsOutOfTurn: boolean;
  /** The stems of the backups that are, or have been, dated in the future. */
  readonly misdated: ReadonlySet<string>;
}

/**
 * @param runningMs how long this member has been saving backups
 * @param wereMisdated `misdated` of the previous turn
 */
export function turnOf(
  holdings: Holdings,
  owner: Owner,
  policy: Policy,
  nowMs: number,
  runningMs: number,
  wereMisdated: ReadonlySet<string> = new Set(),
): Turn {
  const { keep, intervalMs } = policy;
  const ownership = new Ownership(holdings, owner);
  const all = [...holdings.backups, ...copiesOf(holdings)];
  const isMisdated = (backup: Backup): boolean =>
    isInFuture(backup, policy, nowMs) || wereMisdated.has(stemOf(backup.name));
  const backups = all
    .filter((backup) => backup.bytes > 0 && !isMisdated(backup))
    .sort((a, b) => b.madeAt - a.madeAt);
  // Without an ID, the members that share a location can take turns only by trusting the cluster ID.
  const isOwn = ({ name }: Backup): boolean => {
    const id = ownership.ofBackup(name);
    return id === ownership.ownId || (id === undefined && owner.history === null);
  };
  const own = backups.filter(isOwn);
  const isOld = (backup: Backup | undefined): boolean =>
    backup === undefined || nowMs - backup.madeAt >= intervalMs;
  const recent = backups.filter(({ madeAt }) => nowMs - madeAt < keep * intervalMs);
  const directories = new Map(
    holdings.directories.flatMap(({ name, bases }) => bases.map((base) => [stemOf(base.name), name])),
  );
  // Of the backups that other processes saved, only the first of a history or directory was surely out of turn.
  // The rest may be those of a shorter interval, or of a second cluster with the same ID.
  const causeOf = (backup: Backup): string | undefined => {
    const stem = stemOf(backup.name);
    if (!isOwn(backup)) return ownership.ofBackup(stem);
    return owner.written.has(stem) ? stem : (directories.get(stem) ?? ownership.ownId);
  };
  const counted = new Set(recent.map(causeOf));
  return {
    own,
    isInTurn: own.length > 0 ? isOld(own[0]) : isOld(backups.at(0)) || runningMs >= intervalMs,
    allowsOutOfTurn: counted.size < keep + OUT_OF_TURN_MAX,
    misdated: new Set(all.filter(isMisdated).map(({ name }) => stemOf(name))),
  };
}
