// Asks the other members, on their peer ports, whether they run and how far their logs reach. That needs
// neither a quorum nor a login.

import { SILENT } from "#base";
import type { Member } from "#cluster";
import { Ask, PeerHttpClient, type PeerTls } from "#peer";
import { conflictOf, type HistoryRecord, parseRecord, type Questions } from "#server";
import type { PeerFacts, PeerState } from "./objections.js";

const MEMBERS_TIMEOUT_MS = 3000;

export type AskPeers = Pick<Questions, "autoJoinReport" | "members" | "peerStatus">;

/** Calls `use` with connections over the real network. */
export function withPeerClient<T>(tls: PeerTls, use: (ask: AskPeers) => Promise<T>): Promise<T> {
  const client = new PeerHttpClient(tls);
  return use(new Ask(client, SILENT)).finally(() => client.close());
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
  if (status === undefined) {
    // This request reports why it has failed. If it succeeds, the first one may just have been lost.
    const probe = await ask.autoJoinReport(peerUrls);
    if (probe.state === "unreachable") {
      const isTls = probe.cause === "rejected" && peerUrls.some((url) => /^(?:https|unixs):/.test(url));
      return { state: isTls ? "TLS failed" : "unreachable", reason: probe.reason };
    }
    status = await askStatus();
  }
  if (status === undefined) return { state: "other data" };
  if (status === "unsupported") {
    const list = await ask.members(peerUrls, MEMBERS_TIMEOUT_MS);
    return { state: list.ok && list.value.clusterId !== own.clusterId ? "other data" : "unknown log" };
  }
  const record = parseRecord(status.history ?? "");
  if (record?.history?.ancestors.includes(own.history?.id ?? "")) return { state: "successor" };
  if (record !== undefined && conflictOf(own, record) !== undefined) return { state: "other data" };
  // A learner never campaigns, so it may name a leader that is long gone.
  const hasLeader = status.hasLeader && status.isVoter === true;
  return { state: "running", last: { index: status.last, term: status.lastTerm }, hasLeader };
}
