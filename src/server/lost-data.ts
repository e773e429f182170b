// Builds the errors, with remedies for the operator, that stop a member which has lost data. Such a member
// must not continue under its old ID, because the others rely on the entries that it has acknowledged and on
// the votes that it has cast.

import { errorText, Panic } from "#base";
import { hexId, type Member, type Membership, votersOf } from "#cluster";
import { ConfigError, type Environment } from "#config";
import { isStandby, type MemberId } from "#proto";
import { ForgottenEntries, LostEntries } from "#raft";
import type { Rejection } from "./voting/judge.js";

/** The properties by which an operator identifies a member. */
export type Named = Pick<Member, "id" | "name" | "peerUrls"> & Partial<Pick<Member, "isLearner">>;

function commandsFor(member: Named): { readonly remove: string; readonly add: string } {
  const { id, name, peerUrls, isLearner = false } = member;
  const role = isStandby({ id, isLearner }) ? " --standby" : " --learner";
  const add = `etcdctl member add ${name || "NAME"} --peer-urls=${peerUrls.join(",")}${isLearner ? role : ""}`;
  return { remove: `etcdctl member remove ${hexId(id)}`, add };
}

/**
 * Returns the instructions for replacing a member.
 * @param members all known members. A sole voter, or one of two, cannot be removed without its own vote.
 */
export function replacementOf(member: Named, members: readonly Member[]): string {
  const { remove, add } = commandsFor(member);
  const voters = votersOf(members);
  const isNeeded = members.length > 1 && voters.length <= 2 && voters.some(({ id }) => id === member.id);
  const other = voters.length === 1 ? "learner" : "other voter";
  const removal = isNeeded
    ? `stop the ${other}, which has no majority alone, run \`etcdutl recover\` on it, and start it again; then`
    : `while the other members run: \`${remove}\`, then`;
  return (
    `${removal} \`${add}\`, then start this member with an empty data directory, --initial-cluster-state=existing and the ` +
    "--initial-cluster that `member add` prints"
  );
}

/**
 * Stops a member whose data lacks writes that it had acknowledged, because its vote could lose them for the
 * cluster.
 */
export class LostDataError extends Panic {
  /**
   * @param isRestored this member was restored from a backup, so it may be the others whose data is outdated
   */
  constructor(
    reason: string,
    member: Named,
    members: readonly Member[],
    /** Whether this member was restored from a backup. */
    readonly isRestored = false,
  ) {
    const cause = `${reason}. If it took part, the cluster could forget acknowledged writes`;
    const replacement = replacementOf(member, members);
    super(
      isRestored
        ? `${cause}. Remedy, if the others still have the data from before a restore: stop them, move their data directories away, and restore them from the same snapshot; else, ${replacement}`
        : `${cause}. Remedy, ${replacement}`,
    );
    this.name = "LostDataError";
  }
}

/** @param members all known members of the cluster */
export function rejectionError(
  { reason, remedy }: Rejection,
  member: Named,
  members: readonly Member[],
): Panic | ConfigError {
  switch (remedy) {
    case "replace it, or force a new cluster":
      return forgottenWrites(reason, member);
    case "join as it was added":
      return new ConfigError(
        `${reason}. Remedy: start with --initial-cluster-state=existing and the --initial-cluster that \`etcdctl member add\` has printed`,
      );
    case "add it":
      return new ConfigError(
        `${reason}. Remedy: \`${commandsFor(member).add}\`, then start with the settings that it prints; or, if a new cluster shall ` +
          "replace theirs, stop them first, or give it another --initial-cluster-token",
      );
    default:
      return new LostDataError(reason, member, members, remedy === "restore all, or replace it");
  }
}

/** Wraps the failure handler so that data loss detected by Raft is reported with its remedy. */
export function withRemedies(
  { config, failure }: Pick<Environment, "config" | "failure">,
  members: Membership,
  localId: MemberId,
): Environment["failure"] {
  const report = (error: unknown): void => {
    const { name, initialAdvertisePeerUrls: peerUrls } = config;
    // The log may not name this member yet.
    const self = members.member(localId) ?? { id: localId, name, peerUrls };
    const meant = self.name === name ? undefined : members.list().find((member) => member.name === name);
    const isLoss = error instanceof LostEntries || (error instanceof LostDataError && !error.isRestored);
    if (isLoss && meant !== undefined) failure.report(wrongData(self, meant, members.list()));
    else if (error instanceof LostEntries)
      failure.report(new LostDataError(errorText(error), self, members.list()));
    else if (error instanceof ForgottenEntries)
      failure.report(forgottenWrites(errorText(error), self, error.fields));
    else failure.report(error);
  };
  return { report };
}

/** Creates the error for a start on an old copy of the data of `owner`, who may be healthy elsewhere. */
function wrongData(owner: Named, meant: Member, members: readonly Member[]): Panic {
  return new Panic(
    `this member was started as ${meant.name}, but its data directory is an old copy of that of member ${owner.name} (${hexId(owner.id)}). ` +
      `Remedy: start it on the data of ${meant.name}. If that is lost, ${replacementOf(meant, members)}`,
  );
}

/** Creates the error for a member that has acknowledged writes which the rest of the cluster has lost. */
function forgottenWrites(reason: string, member: Named, fields?: Panic["fields"]): Panic {
  const { remove, add } = commandsFor(member);
  return new Panic(
    `${reason}. This member still has those writes, so keep a copy of its data directory. Remedy: to continue without them, replace this ` +
      `member (\`${remove}\`, then \`${add}\`); to get them back, stop the others, run \`etcdutl recover\` on this one, and add the ` +
      "others again as new members",
    fields,
  );
}
