// Decides what a member without usable data does: bootstrap a cluster, join one, move its data aside, wait,
// or refuse to start. It is a pure function of the reports of the listed members. DESIGN.md explains the rules
// and has a table of cases, and joiner.ts carries out the decision.

import { assert } from "#base";
import { type Member, quorumOf, votersOf } from "#cluster";
import type { MemberId } from "#proto";
import { descendsFrom, isKin, type Lineage } from "./lineage.js";
import type { Owner } from "./owner.js";
import { isReport, type Response } from "./poll.js";
import {
  type EmptyReport,
  entryOf,
  type Founder,
  hasPublished,
  isListedByQuorum,
  listText,
  type OutdatedReport,
  type RunningReport,
  sharesUrl,
} from "./report.js";

/** What a waiting member knows. */
export interface StartFacts {
  readonly own: EmptyReport | OutdatedReport;
  /** The responses of all other listed members, by name. */
  readonly responses: ReadonlyMap<string, Response>;
  /** True if this data directory has accepted its addition to a running cluster. */
  readonly wasAdded: boolean;
  /** Set if the member is outdated because its data was written for another member. */
  readonly owner?: Owner | undefined;
  /** True if the member has the owner's name, and the owner's address is another spelling of its own. */
  readonly isAtOwnersAddress?: boolean;
  /** Whether members of some cluster send requests here. It is "unknown" shortly after the start. */
  readonly peerTraffic: "unknown" | "none" | "seen";
}

export type WaitCause =
  | "not listed"
  | "leader"
  | "no quorum"
  | "foreign data"
  | "other history"
  | "unreachable"
  | "no auto-join"
  | "other settings"
  | "backup location"
  | "had data"
  | "join only"
  | "peer traffic"
  | "bootstrap";

export interface Wait {
  readonly do: "wait";
  readonly cause: WaitCause;
  /** The members that the cause concerns, with details. */
  readonly members: readonly string[];
  /** True if the member is not listed yet, and every member on its own list responds. */
  readonly needsOnlyRestarts?: boolean;
}

export type StartDecision =
  | Wait
  /** Bootstrap a new cluster with these data directories, by name. */
  | { readonly do: "bootstrap"; readonly reservedIds: ReadonlyMap<string, MemberId> }
  /** Start as one of the founders of a cluster that has been bootstrapped. */
  | { readonly do: "start as founder"; readonly founders: readonly Founder[] }
  /** `claim` has the cluster's history ID, or is null if no member has reported one. */
  | ({ readonly do: "join"; readonly members: readonly Member[] } & Lineage)
  /** Move the data aside and reserve another ID. */
  | { readonly do: "start over" }
  /** Continue with the data of this directory, although it was written for another name or address. */
  | { readonly do: "take over" }
  /** All members are empty, but these have backups. */
  | { readonly do: "refuse"; readonly members: readonly string[] };

export function decideStart(facts: StartFacts): StartDecision {
  const { own, responses } = facts;
  const isPolled = own.list.every(({ name }) => name === own.name || responses.has(name));
  assert(isPolled, "a start is decided without polling every listed member");
  const running = [...responses.values()].filter((response) => response.state === "running");
  if (own.state === "outdated") return decideOutdated(own, facts, running);
  const entrance = entranceOf(own, facts, running);
  if (entrance !== undefined) return entrance;
  const all = [own, ...responses.values()];
  return all.every(isUnclaimed) ? decideBootstrap(own, all, facts) : waitForCluster(facts, running);
}

function decideOutdated(
  own: OutdatedReport,
  facts: StartFacts,
  running: readonly RunningReport[],
): StartDecision {
  const { owner, responses } = facts;
  if (facts.isAtOwnersAddress === true) return { do: "take over" };
  const kin = running.filter((report) => isKin(own, report));
  const led = kin.filter(({ hasLeader }) => hasLeader);
  const successors = running.filter((report) => report.hasLeader && descendsFrom(report, own));
  // The old data stays in place until the others continue without it: they have removed its ID, or the ID
  // belongs to the machine from which this directory was cloned.
  const hasRemoved = ({ removed }: RunningReport): boolean => removed.includes(own.id);
  // A follower still reports a leader for a while after the others have stopped, as for a swap of their volumes.
  const hasQuorum = (voters: readonly Member[]): boolean =>
    voters.filter(({ id }) => kin.some((report) => report.id === id)).length >= quorumOf(voters.length);
  const isElsewhere = ({ members }: RunningReport): boolean =>
    members.some((member) => member.id === own.id && !isAt(own, member)) && hasQuorum(votersOf(members));
  if (led.length > 0 ? led.some((one) => hasRemoved(one) || isElsewhere(one)) : successors.some(hasRemoved))
    return { do: "start over" };
  if (owner !== undefined) {
    const isListed = own.list.some((entry) => entry.name === owner.name || sharesUrl(entry, owner));
    if (owner.isAlone && !isListed && [...responses.values()].every(isUnclaimed)) return { do: "take over" };
    return wait("foreign data", [`${owner.name || "a new member"} at ${owner.peerUrls.join(",")}`]);
  }
  const others = running.filter((report) => !kin.includes(report)).map(({ name }) => name);
  return led.length === 0 && others.length > 0 ? wait("other history", others) : waitForCluster(facts, kin);
}

/** Returns how the member enters a cluster that has accepted this data directory, if there is one. */
function entranceOf(
  own: EmptyReport,
  { responses, wasAdded }: StartFacts,
  running: readonly RunningReport[],
): StartDecision | undefined {
  const isOwn = ({ name, reservedId }: Founder): boolean =>
    name === own.name && reservedId === own.reservedId;
  const reports = wasAdded ? [] : [own, ...responses.values()].filter(isReport);
  const founders = reports.find((report) => report.founders.some(isOwn))?.founders;
  const id = founders?.find(isOwn)?.id ?? own.reservedId;
  // A member has run under this ID if it has published its URLs. This directory is then an old copy.
  const isSpent = ({ members, removed }: RunningReport): boolean =>
    removed.includes(id) || members.some((member) => member.id === id && hasPublished(member));
  // Every bootstrap derives the same IDs, so what the members of another one know about them does not count.
  const fellows = running.filter((report) => report.founders.some(isOwn));
  const isOfOtherBootstrap = (report: RunningReport): boolean =>
    founders !== undefined &&
    !fellows.includes(report) &&
    (report.founders.length > 0 || fellows.some((fellow) => !isKin(fellow, report)));
  if (running.some((report) => isSpent(report) && !isOfOtherBootstrap(report))) return { do: "start over" };
  if (founders !== undefined) return { do: "start as founder", founders };
  for (const report of running) {
    const { clusterId, members } = report;
    const added = members.find((member) => member.id === id);
    if (added === undefined) continue;
    // With other URLs the ID belongs to the machine from which this directory was cloned.
    if (!isAt(own, added)) return { do: "start over" };
    const adders = running.filter((one) => isKin(report, one) && one.members.some((each) => each.id === id));
    const holder = adders.find(({ claim }) => claim?.history);
    return { do: "join", clusterId, members, claim: holder?.claim ?? null };
  }
  return undefined;
}

/** Returns true for a member that has no data and is not about to start as a founder. */
function isUnclaimed(response: Response): response is EmptyReport {
  return response.state === "empty" && response.founders.length === 0;
}

function decideBootstrap(
  own: EmptyReport,
  all: readonly EmptyReport[],
  { peerTraffic }: StartFacts,
): StartDecision {
  const names = (test: (report: EmptyReport) => boolean): string[] =>
    all.filter(test).map(({ name }) => name);
  const withBackups = names(({ backups }) => backups === "found");
  if (withBackups.length > 0) return { do: "refuse", members: withBackups };
  const isDifferent = ({ list, newClusterId }: EmptyReport): boolean =>
    listText(list) !== listText(own.list) || newClusterId !== own.newClusterId;
  const objections: readonly (readonly [WaitCause, string[]])[] = [
    ["backup location", names(({ backups }) => backups === "unknown")],
    ["had data", names(({ hasSeenCluster }) => hasSeenCluster)],
    ["other settings", names(isDifferent)],
    ["join only", names(({ isJoinOnly }) => isJoinOnly)],
  ];
  if (peerTraffic === "seen") return wait("peer traffic");
  for (const [cause, members] of objections) if (members.length > 0) return wait(cause, members);
  // Only one member decides, so that all agree on the data directories that belong to the new cluster.
  const [first] = own.list;
  if (first.name !== own.name || peerTraffic === "unknown") return wait("bootstrap", [first.name]);
  return { do: "bootstrap", reservedIds: new Map(all.map(({ name, reservedId }) => [name, reservedId])) };
}

/** Explains why the member cannot enter yet, although another member has data or may have some. */
function waitForCluster({ own, responses }: StartFacts, running: readonly RunningReport[]): Wait {
  const describe = (only?: Response["state"]): string[] =>
    [...responses]
      .filter(([, one]) => only === undefined || one.state === only)
      .map(([name, one]) => `${name}: ${stateText(one)}`);
  const unsupported = describe("unsupported");
  if (unsupported.length > 0) return wait("no auto-join", unsupported);
  const led = running.find(({ hasLeader }) => hasLeader);
  if (led !== undefined) {
    const voters = votersOf(led.members);
    const entry = entryOf(own);
    const isMember = led.members.some((member) => isAt(own, member));
    if (isMember || (entry !== undefined && isListedByQuorum(entry, voters, running))) return wait("leader");
    const hasEntry = ({ list }: RunningReport): boolean => list.some((listed) => isAt(own, listed));
    const names = running.filter((report) => !hasEntry(report)).map(({ name }) => name);
    // A learner that replays the log reports former voters, which may be gone although all members list this one.
    if (names.length === 0) return wait("leader");
    return { ...wait("not listed", names), needsOnlyRestarts: [...responses.values()].every(isReport) };
  }
  const hasData = (response: Response): boolean => response.state !== "unreachable" && !isUnclaimed(response);
  if ([own, ...responses.values()].some(hasData)) return wait("no quorum", describe());
  return wait("unreachable", describe("unreachable"));
}

function stateText(response: Response): string {
  return response.state === "unreachable" ? `unreachable (${response.reason})` : response.state;
}

function isAt(own: EmptyReport | OutdatedReport, address: Pick<Member, "peerUrls">): boolean {
  const entry = entryOf(own);
  return entry !== undefined && sharesUrl(entry, address);
}

function wait(cause: WaitCause, members: readonly string[] = []): Wait {
  return { do: "wait", cause, members };
}
