// The output of `etcdutl recover`: what each copy of the data has, what was done, and the next commands.

import { join } from "node:path";
import type { Recovery } from "#backup";
import { serviceName, THIS_MACHINE } from "#takeover";
import { abandonCommand, type Directories, nameOf, nextSteps } from "./recover-steps.js";

type Facts = Recovery["facts"];

/** What the next steps depend on. It is undefined if a program takes them. */
type ByHand = { readonly hasAutoJoin: boolean } | undefined;

export function reportOf(recovery: Recovery, directories: Directories, byHand: ByHand): string {
  const { facts, objections } = recovery;
  const paragraphs = [
    [...copyLines(facts), ...facts.peers.map(peerLine), ...backupLines(facts, byHand)],
    objections.map((objection) => `Objection: ${objection}`),
    outcomeLines(recovery, byHand),
    originalLines(recovery, directories),
  ];
  return paragraphs.flatMap((lines) => (lines.length === 0 ? [] : `${lines.join("\n")}\n`)).join("\n");
}

function copyLines({ self, record, last, revision, keys, leases, users }: Facts): string[] {
  return [
    `This copy is of the ${self.isLearner ? "learner" : "member"} ${nameOf(self)} in cluster ${record.clusterId.toString(16)}.`,
    `It reaches entry ${last.index} of term ${last.term} and revision ${revision} (keys: ${keys}, leases: ${leases}, users: ${users}).`,
  ];
}

function peerLine(peer: Facts["peers"][number]): string {
  const who = `${nameOf(peer.member)} at ${peer.member.peerUrls.join(",")}`;
  switch (peer.state) {
    case "running":
      return `${who} is running, and reaches entry ${peer.last.index} of term ${peer.last.term}.`;
    case "unknown log":
      return `${who} is running, but does not report its log. Compare its revision in \`etcdctl endpoint status\`.`;
    case "successor":
    case "other data":
      return `${who} is running with other data, or none.`;
    case "unidentified":
      return `${who} responds, but cannot be asked: ${peer.reason}.`;
    default:
      return `${who} cannot be reached: ${peer.reason}.`;
  }
}

function backupLines({ backups, entriesFromArchive }: Facts, byHand: ByHand): string[] {
  const remedy =
    " If the cluster has any, repeat this command before you start the member, with --from LOCATION and without --no-backups.";
  if (backups === undefined) return [`No backups were compared.${byHand === undefined ? "" : remedy}`];
  return [
    backups.lastIndex === 0
      ? "The backups record no entry with this history ID."
      : `The backups reach entry ${backups.lastIndex}.`,
    entriesFromArchive > 0 &&
      `The archive has supplied the last ${entriesFromArchive} of this copy's entries.`,
    backups.hasMoreOfParent &&
      "They also have entries that an earlier recovery went without. `etcdctl backup list` shows their archive directory.",
  ].filter((line) => line !== false);
}

function outcomeLines({ outcome, facts, revision }: Recovery, byHand: ByHand): string[] {
  const name = nameOf(facts.self);
  if (outcome === "rejected") return [];
  if (outcome === "dry run")
    return [`Without --dry-run, ${name} would become a cluster of one at revision ${revision}.`];
  return [
    `${name} is ${outcome === "recovered" ? "now" : "already"} a cluster of one at revision ${revision}.`,
    ...(byHand === undefined
      ? []
      : ["", ...nextSteps(facts, byHand.hasAutoJoin, outcome !== "recovered", serviceName(THIS_MACHINE))]),
  ];
}

function originalLines({ original }: Recovery, directories: Directories): string[] {
  if (original === undefined) return [];
  return [
    `The original data directory is kept in ${join(directories.dataDir, original)}.`,
    "Only to abandon the recovery and all writes since, stop the new cluster, and put the original back:",
    abandonCommand(directories, original),
  ];
}
