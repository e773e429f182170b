// Asks the other members, on their peer ports, whether they run and how far their logs reach. That needs
// neither a quorum nor a login.

import { SILENT } from "#base";
import type { Member } from "#cluster";
import { Ask, PeerHttpClient, type PeerTls } from "#peer";
import {
  conflictOf,
  type HistoryRecord,
  IDENTIFY_TIMEOUT_MS,
  identify,
  parseRecord,
  pollListed,
  type Questions,
  whyUnidentified,
} from "#server";
import type { PeerFacts, PeerState } from "./objections.js";

export type AskPeers = Pick<Questions, "autoJoinReport" | "members" | "peerStatus">;

export interface RunningMember extends Pick<Member, "name" | "peerUrls"> {
  /** Why it cannot be asked. It is undefined if the member is known to have data. */
  readonly failure: string | undefined;
}

/** Calls `use` with connections over the real network. */
export function withPeerClient<T>(tls: PeerTls, use: (ask: AskPeers) => Promise<T>): Promise<T> {
  const client = new PeerHttpClient(tls);
  return use(new Ask(client, SILENT)).finally(() => client.close());
}

/** Returns the listed members that run, unless they are known to be empty or restored into the new cluster. */
export async function runningMembers(
  ask: AskPeers,
  list: readonly Pick<Member, "name" | "peerUrls">[],
  newClusterId: bigint,
): Promise<RunningMember[]> {
  const found = await Promise.all(
    list.map(async (entry): Promise<RunningMember[]> => {
      const response = await pollListed(ask, entry, list);
      const failure = whyUnidentified(response);
      if (failure === undefined && response.state !== "running" && response.state !== "unsupported")
        return [];
      const members = await ask.members(entry.peerUrls, IDENTIFY_TIMEOUT_MS);
      if (members.ok && members.value.clusterId === newClusterId) return [];
      return [{ name: entry.name, peerUrls: entry.peerUrls, failure: members.ok ? undefined : failure }];
    }),
  );
  return found.flat();
}

/** Returns what each of `members` reports to --auto-join, by name. */
export async function statesOf(
  ask: AskPeers,
  members: readonly Pick<Member, "name" | "peerUrls">[],
  list: readonly Pick<Member, "name" | "peerUrls">[],
): Promise<Map<string, Awaited<ReturnType<typeof pollListed>>>> {
  const responses = await Promise.all(members.map((entry) => pollListed(ask, entry, list)));
  return new Map(members.map(({ name }, i) => [name, responses[i]]));
}

export function askPeers(
  ask: AskPeers,
  own: HistoryRecord,
  members: readonly Member[],
): Promise<PeerFacts[]> {
  return Promise.all(members.map(async (member) => ({ member, ...(await stateOf(ask, own, member)) })));
}

async function stateOf(ask: AskPeers, own: HistoryRecord, { peerUrls }: Member): Promise<PeerState> {
  const askStatus = () => ask.peerStatus(peerUrls, own.clusterId, own.memberId);
  let status = await askStatus();
  if (status === undefined || status === "unsupported") {
    const there = await identify(ask, peerUrls);
    if (there.state === "unidentified") return there;
    // The response to the first request has shown that something runs there.
    if (there.state === "unreachable") return status === undefined ? there : { state: "unknown log" };
    if (there.state === "waiting" || there.clusterId !== own.clusterId) return { state: "other data" };
    status ??= await askStatus();
  }
  if (status === undefined) return { state: "unidentified", reason: "it does not report its status" };
  if (status === "unsupported") return { state: "unknown log" };
  const record = parseRecord(status.history ?? "");
  if (record?.history?.ancestors.includes(own.history?.id ?? "")) return { state: "successor" };
  if (record !== undefined && conflictOf(own, record) !== undefined) return { state: "other data" };
  // A learner never campaigns, so it may name a leader that is long gone.
  const hasLeader = status.hasLeader && status.isVoter === true;
  return { state: "running", last: { index: status.last, term: status.lastTerm }, hasLeader };
}
