// The output of `etcdutl recover`: what each copy of the data has, what was done, and the next commands.

import { join } from "node:path";
import type { Recovery } from "#backup";
import { shellWord } from "#text";

type Facts = Recovery["facts"];

export function reportOf(recovery: Recovery, dataDir: string): string {
  const { facts, objections } = recovery;
  const paragraphs = [
    [...copyLines(facts), ...facts.peers.map(peerLine), ...backupLines(facts)],
    objections.map((objection) => `Objection: ${objection}`),
    outcomeLines(recovery, dataDir),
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
    default:
      return `${who} cannot be reached: ${peer.reason}.`;
  }
}

function backupLines({ backups, entriesFromArchive }: Facts): string[] {
  if (backups === undefined) return ["No backups were compared, because --from is not given."];
  return [
    backups.lastIndex === 0
      ? "The backups record no entry of this history."
      : `The backups reach entry ${backups.lastIndex}.`,
    entriesFromArchive > 0 &&
      `The archive has supplied the last ${entriesFromArchive} of this copy's entries.`,
    backups.hasMoreOfParent &&
      "They also have entries that an earlier recovery went without. `etcdctl backup list` shows that history.",
  ].filter((line) => line !== false);
}

function outcomeLines({ outcome, facts, revision, original }: Recovery, dataDir: string): string[] {
  const name = nameOf(facts.self);
  if (outcome === "rejected") return [];
  if (outcome === "dry run")
    return [`Without --dry-run, ${name} would become a cluster of one at revision ${revision}.`];
  const additions = facts.peers.map(
    ({ member }) => `${shellWord(nameOf(member))} --peer-urls ${shellWord(member.peerUrls.join(","))}`,
  );
  return [
    `${name} is ${outcome === "recovered" ? "now" : "already"} a cluster of one at revision ${revision}.`,
    ...(original === undefined ? [] : [`The original data directory is kept in ${join(dataDir, original)}.`]),
    "",
    "Next steps:",
    "1. Keep the former members stopped, and move their data directories away.",
    `2. Start ${name} with its usual flags, and check it: etcdctl endpoint health`,
    "3. With --auto-join, start the others. Otherwise add one at a time, start it with the settings that the command",
    "   prints, and run `etcdctl member promote ID`:",
    ...(additions.length === 0 ? ["NAME --peer-urls URL"] : additions).map(
      (words) => `     etcdctl member add ${words} --learner`,
    ),
  ];
}

function nameOf({ id, name }: Facts["self"]): string {
  return name || id.toString(16);
}
