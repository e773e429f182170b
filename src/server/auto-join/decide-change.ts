// Decides the next membership change that the leader of a cluster with --auto-join proposes. It is a pure
// function of the membership and of reports that the leader has just fetched, so a new leader continues
// wherever the last one stopped. DESIGN.md explains the rules and has a table of cases, and reconciler.ts
// carries out the decision.

import { assert } from "#base";
import { hexId, type Member, quorumOf, votersOf } from "#cluster";
import { isStandby, type MemberId } from "#proto";
import { descendsFrom, isKin } from "./lineage.js";
import {
  type EmptyReport,
  entryOf,
  hasPublished,
  isListedByQuorum,
  type Listed,
  listText,
  type OutdatedReport,
  type Report,
  type RunningReport,
  sharesUrl,
} from "./report.js";

/** What the leader knows. */
export interface ChangeFacts {
  readonly own: RunningReport;
  /** The reports of one round of polling, by the joined URLs at which they were fetched. */
  readonly reports: ReadonlyMap<string, Report>;
  /** The members to which the leader has a Raft connection, and the leader itself. */
  readonly connected: ReadonlySet<MemberId>;
  /** The members that have been neither connected nor responding for several seconds. */
  readonly absent: ReadonlySet<MemberId>;
  /** The members that have all entries that were committed one round ago. */
  readonly caughtUp: ReadonlySet<MemberId>;
  readonly maxLearners: number;
}

export type Change =
  | { readonly do: "nothing" }
  /** `needsOperator` is set if waiting does not help. */
  | { readonly do: "wait"; readonly reason: string; readonly needsOperator?: boolean }
  | { readonly do: "add"; readonly id: MemberId; readonly entry: Listed }
  | { readonly do: "promote"; readonly member: Member }
  /** The member has moved with its data. `member` has its new URLs. */
  | { readonly do: "update"; readonly member: Member }
  | { readonly do: "remove"; readonly member: Member; readonly reason: "lost its data" | "no longer listed" }
  /** The leader itself is no longer listed, so another member must remove it. */
  | { readonly do: "transfer leadership"; readonly candidates: readonly Member[] };

/** The facts, sorted for the rules below. */
interface Survey extends ChangeFacts {
  readonly voters: readonly Member[];
  /** Without the standbys, which only the operator promotes or removes. */
  readonly learners: readonly Member[];
  /** The reports of current members, including the leader. */
  readonly running: readonly RunningReport[];
  /** The reports of members that have no usable data. */
  readonly waiting: readonly (EmptyReport | OutdatedReport)[];
  /** The reports of listed members whose data belongs to another cluster or history. */
  readonly strangers: readonly (OutdatedReport | RunningReport)[];
  /** The voters that are connected and have reported. */
  readonly healthy: readonly Member[];
}

export function decideChange(facts: ChangeFacts): Change {
  assert(!facts.absent.has(facts.own.id), "the leader counts itself as stopped");
  const survey = surveyOf(facts);
  const { voters, healthy } = survey;
  if (healthy.length < quorumOf(voters.length))
    return survey.waiting.length === 0
      ? (nameDisplaced(survey) ?? { do: "nothing" })
      : { do: "wait", reason: "fewer than a quorum of the voters are running with --auto-join" };
  const moved = update(survey);
  if (moved !== undefined) return moved;
  const aboutLearner = removeLearner(survey) ?? promote(survey);
  // Members join one at a time, so nothing else changes while a learner catches up.
  if (aboutLearner !== undefined) return aboutLearner;
  // An addition that has to wait must not block a removal, which may be what makes it possible.
  const steps = [add, removeLostVoter, nameStrangers, shrink, nameDisplaced].flatMap(
    (rule) => rule(survey) ?? [],
  );
  return steps.find((step) => step.do !== "wait") ?? steps[0] ?? { do: "nothing" };
}

function surveyOf(facts: ChangeFacts): Survey {
  const { own, reports, connected } = facts;
  const voters = votersOf(own.members);
  const ours = [own, ...reports.values()].filter((one) => one.state === "empty" || isKin(own, one));
  const running = ours
    .filter((report) => report.state === "running")
    .filter((report) => own.members.some(({ id }) => id === report.id));
  return {
    ...facts,
    voters,
    learners: own.members.filter((member) => member.isLearner && !isStandby(member)),
    running,
    waiting: ours.filter((report) => report.state !== "running"),
    strangers: own.list
      .flatMap(({ peerUrls }) => reports.get(peerUrls.join()) ?? [])
      .filter((report) => report.state !== "empty")
      .filter((report) => !isKin(own, report)),
    healthy: voters.filter(({ id }) => connected.has(id) && running.some((report) => report.id === id)),
  };
}

/** Returns the new URLs of a member that responds at a listed address, unless a copy runs at its former one. */
function update({ own, reports, voters, running }: Survey): Change | undefined {
  for (const report of running) {
    const entry = entryOf(report);
    if (!report.hasMoved || entry === undefined || !isListedByQuorum(entry, voters, running)) continue;
    if (own.members.some((member) => sharesUrl(member, entry))) continue;
    const member = own.members.find(({ id }) => id === report.id)!;
    const responseAt = ({ peerUrls }: Listed): RunningReport | undefined => {
      const there = reports.get(peerUrls.join());
      return there?.state === "running" && isKin(own, there) && there.id === member.id ? there : undefined;
    };
    // A former address such as localhost may still lead to the member itself, which then reports its new one.
    const former = responseAt(member);
    const hasOriginal = former !== undefined && !sharesUrl(entryOf(former) ?? member, entry);
    if (responseAt(entry) !== undefined && !hasOriginal)
      return { do: "update", member: { ...member, peerUrls: entry.peerUrls } };
  }
  return undefined;
}

function removeLearner(survey: Survey): Change | undefined {
  const { learners, running } = survey;
  const lost = learners.find((learner) => hasLostData(learner, survey));
  if (lost !== undefined) return { do: "remove", member: lost, reason: "lost its data" };
  const unlisted = learners.find(
    (learner) => hasLeft(learner, survey) && !running.some(({ list }) => isIn(list, learner)),
  );
  return unlisted && { do: "remove", member: unlisted, reason: "no longer listed" };
}

function promote({ learners, voters, running, connected, caughtUp }: Survey): Change | undefined {
  const listed = learners.filter((learner) => isListedByQuorum(learner, voters, running));
  if (listed.length === 0) return undefined;
  const ready = listed.find(
    (learner) =>
      hasPublished(learner) &&
      connected.has(learner.id) &&
      caughtUp.has(learner.id) &&
      running.some(({ id }) => id === learner.id),
  );
  if (ready !== undefined) return { do: "promote", member: ready };
  return { do: "wait", reason: `the learner ${nameOf(listed[0])} has not caught up yet` };
}

function add(survey: Survey): Change | undefined {
  const { own, voters, running, waiting, strangers, healthy, maxLearners } = survey;
  // A sole voter may be the one with the wrong data, and must not win by taking the empty members.
  if (voters.length === 1 && strangers.some((report) => !descendsFrom(own, report))) return undefined;
  for (const report of waiting) {
    const entry = entryOf(report);
    if (report.state !== "empty" || entry === undefined || own.removed.includes(report.reservedId)) continue;
    if (own.members.some((member) => member.id === report.reservedId || sharesUrl(member, entry))) continue;
    // The newcomer's own list gives it no right to join. Only the lists of the voters do.
    if (!isListedByQuorum(entry, voters, running)) continue;
    const rival = voters.length === 1 ? formerMemberWithLeader(survey) : undefined;
    if (rival !== undefined)
      return {
        do: "wait",
        reason: `${entry.name} cannot be added while the removed ${rival.name} has a leader`,
      };
    if (own.members.length - voters.length >= maxLearners)
      return {
        do: "wait",
        reason: `${entry.name} cannot be added, because --max-learners is reached`,
        needsOperator: true,
      };
    if (voters.length > 1 && healthy.length < quorumOf(voters.length + 1))
      return { do: "wait", reason: `${entry.name} cannot be added while other voters are down` };
    return { do: "add", id: report.reservedId, entry };
  }
  return undefined;
}

/** After --force-new-cluster, the former cluster may still be running, and may add the same empty member. */
function formerMemberWithLeader({ own, reports }: Survey): Report | undefined {
  return own.list
    .flatMap(({ peerUrls }) => reports.get(peerUrls.join()) ?? [])
    .find((report) => report.state === "running" && report.hasLeader && own.removed.includes(report.id));
}

function removeLostVoter(survey: Survey): Change | undefined {
  const lost = survey.voters.find((voter) => hasLostData(voter, survey));
  return lost && { do: "remove", member: lost, reason: "lost its data" };
}

/** Returns true only on positive evidence: a process at the member's address says that it lacks the data. */
function hasLostData(member: Member, { running, waiting, connected }: Survey): boolean {
  if (connected.has(member.id) || running.some(({ id }) => id === member.id)) return false;
  const founders = [...running, ...waiting].flatMap((report) => report.founders);
  return waiting.some((report) => {
    // A copy of the member's data on another machine says nothing about the original.
    const entry = entryOf(report);
    if (entry === undefined || !sharesUrl(entry, member)) return false;
    if (report.state === "outdated") return report.id === member.id;
    const { reservedId } = report;
    const isItsDisk =
      member.id === reservedId ||
      founders.some((one) => one.id === member.id && one.reservedId === reservedId);
    // A member is also empty just before its first start.
    return !isItsDisk || hasPublished(member);
  });
}

function shrink(survey: Survey): Change | undefined {
  const { voters, healthy, absent, own } = survey;
  const list = agreedList(survey);
  if (list === undefined) return undefined;
  const unlisted = voters.filter((voter) => !isIn(list, voter));
  if (unlisted.length === 0) return undefined;
  const stopped = unlisted.find(({ id }) => absent.has(id));
  if (stopped !== undefined) return { do: "remove", member: stopped, reason: "no longer listed" };
  const names = unlisted.map(nameOf).join(", ");
  const staying = healthy.filter((voter) => isIn(list, voter));
  if (staying.length < list.length) {
    const missing = list.filter((entry) => !staying.some((voter) => sharesUrl(voter, entry)));
    return {
      do: "wait",
      reason: `keep ${names} running until these are healthy voters: ${listText(missing)}`,
    };
  }
  const leaving = unlisted.filter((voter) => hasLeft(voter, survey));
  if (leaving.length === 0)
    return {
      do: "wait",
      reason: `${names} will be removed once stopped, or restarted with the new list; if a proxy responds for a stopped member, use \`etcdctl member remove\``,
    };
  if (healthy.length - 1 < quorumOf(voters.length - 1))
    return { do: "wait", reason: "a running voter is removed only if a quorum of healthy voters remains" };
  const other = leaving.find(({ id }) => id !== own.id);
  if (other !== undefined) return { do: "remove", member: other, reason: "no longer listed" };
  return { do: "transfer leadership", candidates: staying };
}

function nameStrangers({ strangers }: Survey): Change | undefined {
  if (strangers.length === 0) return undefined;
  const names = strangers.map(({ name }) => name).join(", ");
  const remedy = "find out which data is the right one, and move the data directories with the other away";
  const reason = `the data of ${names} is from another bootstrap or restore; ${remedy}`;
  return { do: "wait", reason, needsOperator: true };
}

/** Two members that have exchanged their addresses block each other's update, and cannot receive snapshots. */
function nameDisplaced({ own, running }: Survey): Change | undefined {
  for (const report of running) {
    const entry = entryOf(report);
    const holder = entry && own.members.find((member) => member.id !== report.id && sharesUrl(member, entry));
    if (!report.hasMoved || holder === undefined) continue;
    const remedy =
      "correct both peer URLs with `etcdctl member update`, by way of an unused one, or move the members back";
    const reason = `${report.name} runs at the address that the cluster has for ${nameOf(holder)}; if they have exchanged addresses, ${remedy}`;
    return { do: "wait", reason, needsOperator: true };
  }
  return undefined;
}

/** Returns the list that a quorum of the voters and every member on it have just reported, if there is one. */
function agreedList({ voters, healthy, running, waiting }: Survey): readonly Listed[] | undefined {
  return running.find(({ list }) => {
    const isSame = (report: Report): boolean => listText(report.list) === listText(list);
    const agreeing = healthy.filter(({ id }) => running.some((one) => one.id === id && isSame(one)));
    const hasAgreed = ({ name }: Listed): boolean =>
      [...running, ...waiting].some((report) => report.name === name && isSame(report));
    return agreeing.length >= quorumOf(voters.length) && list.every(hasAgreed);
  })?.list;
}

/** Returns true if the member has stopped, or runs with a list that does not contain it. */
function hasLeft({ id }: Member, { absent, running }: Survey): boolean {
  return absent.has(id) || running.some((report) => report.id === id && entryOf(report) === undefined);
}

function isIn(list: readonly Listed[], member: Member): boolean {
  return list.some((entry) => sharesUrl(entry, member));
}

function nameOf({ id, name, peerUrls }: Member): string {
  return `${name || peerUrls[0]} (${hexId(id)})`;
}
