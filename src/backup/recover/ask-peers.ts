// Asks the other members, on their peer ports, whether they run and how far their logs reach. That needs
// neither a quorum nor a login.

import { errorCode, SILENT } from "#base";
import type { Member } from "#cluster";
import { Ask, PeerHttpClient, type PeerTls } from "#peer";
import { conflictOf, type HistoryRecord, parseRecord, pollListed, type Questions } from "#server";
import type { PeerFacts, PeerState } from "./objections.js";

const MEMBERS_TIMEOUT_MS = 3000;

export type AskPeers = Pick<Questions, "autoJoinReport" | "members" | "peerStatus"> & {
  /** Whether the URL closes connections before TLS has begun, as a TCP proxy does whose member is down. */
  readonly closesAtOnce?: (url: string) => Promise<boolean>;
};

/** Calls `use` with connections over the real network. */
export function withPeerClient<T>(tls: PeerTls, use: (ask: AskPeers) => Promise<T>): Promise<T> {
  const client = new PeerHttpClient(tls);
  const ask = Object.assign(new Ask(client, SILENT), {
    closesAtOnce: (url: string) => closesAtOnce(client, url),
  });
  return use(ask).finally(() => client.close());
}

/** A member that rejects a certificate may just close the connection too, but only after the key exchange. */
function closesAtOnce(client: PeerHttpClient, url: string): Promise<boolean> {
  const request = client.begin(url, { method: "GET", path: "/version", silenceMs: MEMBERS_TIMEOUT_MS });
  return new Promise<boolean>((resolve) => {
    request.on("socket", (socket) => socket.once("keylog", () => resolve(false)));
    request.on("response", () => resolve(false));
    request.on("error", (error) =>
      resolve(["ECONNREFUSED", "ECONNRESET", "EPIPE"].includes(errorCode(error) ?? "")),
    );
    request.end();
  }).finally(() => setImmediate(() => request.destroy()));
}

/** Returns the names of the listed members that run with data, except those already restored into the new cluster. */
export async function runningMembers(
  ask: AskPeers,
  list: readonly Pick<Member, "name" | "peerUrls">[],
  newClusterId: bigint,
): Promise<string[]> {
  const isRunning = await Promise.all(
    list.map(async (entry) => {
      const { state } = await pollListed(ask, entry, list);
      if (state !== "running" && state !== "unsupported") return false;
      const members = await ask.members(entry.peerUrls, MEMBERS_TIMEOUT_MS);
      return !members.ok || members.value.clusterId !== newClusterId;
    }),
  );
  return list.filter((_, i) => isRunning[i]).map(({ name }) => name);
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
      const secure =
        probe.cause === "rejected" ? peerUrls.filter((url) => /^(?:https|unixs):/.test(url)) : [];
      const isTls = !(await Promise.all(secure.map((url) => ask.closesAtOnce?.(url)))).every(Boolean);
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
