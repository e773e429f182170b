// The report that a member with --auto-join serves on its peer port: who it is, which members its
// --initial-cluster lists, and whether it has usable data. All decisions of auto-join are based on these
// reports. A report only describes its sender, and is never a request for a change.

import { type Member, quorumOf } from "#cluster";
import type { MemberId } from "#proto";
import { arrayOf, decode, flag, id, objectOf, oneOf, orElse, type Reader, text } from "../json.js";
import { claim, type Lineage } from "./lineage.js";

/** One entry of --initial-cluster. */
export interface Listed {
  readonly name: string;
  /** Sorted. */
  readonly peerUrls: readonly string[];
}

export type Address = Pick<Listed, "peerUrls">;

/** A member of a new cluster, and the one data directory that may start under its ID. */
export interface Founder extends Listed {
  readonly id: MemberId;
  /** The ID that this data directory had reserved when the cluster was bootstrapped. */
  readonly reservedId: MemberId;
}

interface Sender {
  readonly name: string;
  /** Its --initial-cluster, sorted by name. A member with data may be missing from its own list. */
  readonly list: readonly Listed[];
  /** Empty unless the sender took part in the bootstrap. */
  readonly founders: readonly Founder[];
}

/** The report of a member without data. */
export interface EmptyReport extends Sender {
  readonly state: "empty";
  /** The random ID under which this data directory can be added to a running cluster. */
  readonly reservedId: MemberId;
  /** The ID of the cluster that its list and its token describe. */
  readonly newClusterId: bigint;
  /** What its backup location contains. A member without a location reports "none". */
  readonly backups: "unknown" | "none" | "found";
  /** True if this data directory has belonged to a cluster, or has waited for one that had data. */
  readonly hasSeenCluster: boolean;
  /** True with --initial-cluster-state=existing. */
  readonly isJoinOnly: boolean;
}

/** The report of a member whose data must not be used, because it is an old copy, removed or another's. */
export interface OutdatedReport extends Sender, Lineage {
  readonly state: "outdated";
  readonly id: MemberId;
}

/** The report of a member that takes part in Raft. Its view of the membership may lag. */
export interface RunningReport extends Sender, Lineage {
  readonly state: "running";
  readonly id: MemberId;
  readonly hasLeader: boolean;
  readonly members: readonly Member[];
  readonly removed: readonly MemberId[];
  /** True if its data had another address for it at the start than its --initial-advertise-peer-urls. */
  readonly hasMoved: boolean;
}

export type Report = EmptyReport | OutdatedReport | RunningReport;

export const urls: Reader<string[]> = arrayOf(text);
export const listed: Reader<Listed> = objectOf({ name: text, peerUrls: urls });
export const founders: Reader<Founder[]> = arrayOf(
  objectOf({ name: text, peerUrls: urls, id, reservedId: id }),
);
const SENDER = { name: text, list: arrayOf(listed), founders };
const READERS: readonly Reader<Report>[] = [
  objectOf({
    ...SENDER,
    state: oneOf("empty"),
    reservedId: id,
    newClusterId: id,
    backups: oneOf("unknown", "none", "found"),
    hasSeenCluster: flag,
    isJoinOnly: flag,
  }),
  objectOf({ ...SENDER, state: oneOf("outdated"), clusterId: id, claim, id }),
  objectOf({
    ...SENDER,
    state: oneOf("running"),
    clusterId: id,
    claim,
    id,
    hasLeader: flag,
    members: arrayOf(objectOf({ id, name: text, peerUrls: urls, clientUrls: urls, isLearner: flag })),
    removed: arrayOf(id),
    hasMoved: orElse(flag, false),
  }),
];

/** Returns undefined if the string is not a valid report. Unknown fields are ignored. */
export function parseReport(json: string): Report | undefined {
  return decode(json, (value) => READERS.map((read) => read(value)).find((report) => report !== undefined));
}

/** Returns the sender's entry in its own list. */
export function entryOf({ name, list }: Report): Listed | undefined {
  return list.find((entry) => entry.name === name);
}

export function sharesUrl(a: Address, b: Address): boolean {
  return a.peerUrls.some((url) => b.peerUrls.includes(url));
}

/** Formats a list in the syntax of --initial-cluster. Equal lists give equal strings. */
export function listText(list: readonly Listed[]): string {
  return list.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`)).join(",");
}

/** Returns true if the member has run. Its name proves nothing, because founders have one from the start. */
export function hasPublished({ clientUrls }: Member): boolean {
  return clientUrls.length > 0;
}

/** Returns true if a quorum of `voters` has reported a list that contains `entry`. */
export function isListedByQuorum(
  entry: Address,
  voters: readonly Member[],
  running: readonly RunningReport[],
): boolean {
  const hasEntry = ({ list }: RunningReport): boolean =>
    list.some(({ peerUrls }) => peerUrls.join() === entry.peerUrls.join());
  const listing = voters.filter((voter) => running.some((one) => one.id === voter.id && hasEntry(one)));
  return listing.length >= quorumOf(voters.length);
}
