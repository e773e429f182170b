// Tests what a recovery and a restore conclude from the responses of the other members.

import { expect, onTestFinished, test, vi } from "vitest";
import type { History } from "#cluster";
import { PeerHttpClient } from "#peer";
import type { HistoryRecord } from "#server";
import { turns } from "#testing";
import { historyOf } from "../testkit.js";
import { type AskPeers, askPeers, runningMembers, withPeerClient } from "./ask-peers.js";

const MEMBER = { id: 2n, name: "m2", peerUrls: ["http://127.0.0.1:2"], clientUrls: [], isLearner: false };
const OWN: HistoryRecord = {
  clusterId: 7n,
  memberId: 1n,
  directory: "",
  base: "",
  history: null,
  directories: [],
};
const STATUS = { last: 9, lastTerm: 2, hasLeader: true, isVoter: true };
const RUNNING = { state: "running", last: { index: 9, term: 2 }, hasLeader: true };
const REFUSED = { state: "unreachable", reason: "refused", liveness: "stopped" };
const REJECTED = { state: "unreachable", reason: "HTTP 401", liveness: "running" };

/** Returns the response of a member with --auto-join. */
function reportOf(fields: object): object {
  const list = [{ name: MEMBER.name, peerUrls: MEMBER.peerUrls }];
  return { state: "received", json: JSON.stringify({ name: MEMBER.name, list, founders: [], ...fields }) };
}

const EMPTY = reportOf({
  state: "empty",
  reservedId: "2",
  newClusterId: "7",
  backups: "none",
  hasSeenCluster: false,
  isJoinOnly: false,
});
const SERVING = reportOf({
  state: "running",
  clusterId: "7",
  claim: "",
  id: "2",
  hasLeader: true,
  members: [],
  removed: [],
});

interface Responses {
  /** The responses to consecutive requests for the status. */
  readonly statuses?: readonly unknown[];
  /** Set if the peer responds with a member list. */
  readonly clusterId?: bigint;
  readonly report?: object;
}

function peerWith({ statuses = [], clusterId, report = REFUSED }: Responses): AskPeers {
  let asked = 0;
  return {
    peerStatus: async () => statuses[asked++],
    members: async () => (clusterId === undefined ? { ok: false } : { ok: true, value: { clusterId } }),
    autoJoinReport: async () => report,
  } as unknown as AskPeers;
}

// biome-ignore format: a table, one case a line
test.each<[string, Responses, object]>([
  ["a voter reports its log and its leader", { statuses: [STATUS] }, RUNNING],
  ["a voter may have no leader", { statuses: [{ ...STATUS, hasLeader: false }] }, { ...RUNNING, hasLeader: false }],
  ["the leader that a learner names does not count", { statuses: [{ ...STATUS, isVoter: false }] }, { ...RUNNING, hasLeader: false }],
  ["a member that does not respond is unreachable", {}, { state: "unreachable", reason: "refused" }],
  ["a process that rejects the requests is unidentified", { report: REJECTED }, { state: "unidentified", reason: "HTTP 401" }],
  ["a member of another cluster has other data", { clusterId: 8n }, { state: "other data" }],
  ["a member that waits for its cluster has other data", { report: EMPTY }, { state: "other data" }],
  ["a Go member has an unknown log", { statuses: ["unsupported", STATUS], clusterId: 7n }, { state: "unknown log" }],
  ["a Go member that responds only once still counts", { statuses: ["unsupported"] }, { state: "unknown log" }],
  ["a Go member of another cluster has other data", { statuses: ["unsupported"], clusterId: 8n }, { state: "other data" }],
  ["a lost request for the status is repeated", { statuses: [undefined, STATUS], clusterId: 7n }, RUNNING],
  ["a member that never reports its status is unidentified", { clusterId: 7n }, { state: "unidentified", reason: "it does not report its status" }],
])("%s", async (_, responses, expected) => {
  expect(await askPeers(peerWith(responses), OWN, [MEMBER])).toEqual([{ member: MEMBER, ...expected }]);
});

// biome-ignore format: a table, one case a line
test.each<[string, Responses, object[]]>([
  ["a stopped member does not prevent a restore", {}, []],
  ["an empty member does not prevent a restore", { report: EMPTY }, []],
  ["a member that reports that it runs prevents a restore", { report: SERVING }, [{ name: "m2" }]],
  ["a Go member of the old cluster prevents a restore", { report: { state: "unsupported" }, clusterId: 7n }, [{ name: "m2" }]],
  ["a member of the restored cluster does not prevent a restore", { report: { state: "unsupported" }, clusterId: 8n }, []],
  ["a process that rejects the requests prevents a restore", { report: REJECTED }, [{ name: "m2", failure: "HTTP 401" }]],
  ["a member list identifies a process that gives no report", { report: REJECTED, clusterId: 7n }, [{ name: "m2" }]],
])("%s", async (_, responses, expected) => {
  expect(await runningMembers(peerWith(responses), [MEMBER], 8n)).toEqual(
 expected.map((one) => ({ ...one, peerUrls: MEMBER.peerUrls })));
});

// biome-ignore format: a table, one case a line
test.each<[string, History | null, History | null, object]>([
  ["a member with the same history runs", historyOf("a"), historyOf("a"), RUNNING],
  ["a member without a history ID runs", historyOf("a"), null, RUNNING],
  ["a member with a history ID runs, if this one has none", null, historyOf("a"), RUNNING],
  ["a member whose history descends from this one's is a successor", historyOf("a"), historyOf("b", "restore", "a"), { state: "successor" }],
  ["a member with an unrelated history has other data", historyOf("a"), historyOf("b"), { state: "other data" }],
])("%s", async (_, own, history, expected) => {
  const record = JSON.stringify({ ...OWN, clusterId: "7", memberId: "2", history });
  const peer = peerWith({ statuses: [{ ...STATUS, history: record }] });
  expect(await askPeers(peer, { ...OWN, history: own }, [MEMBER])).toEqual([{ member: MEMBER, ...expected }]);
});

test.each<[string, () => Promise<string>]>([
  ["succeeded", async () => "outcome"],
  ["failed", () => Promise.reject(new Error("outcome"))],
])("the connections to the peers are closed once the questions have %s", async (_, end) => {
  const close = vi.spyOn(PeerHttpClient.prototype, "close");
  onTestFinished(() => close.mockRestore());
  const use = async (): Promise<string> => {
    await turns(1);
    expect(close).not.toHaveBeenCalled();
    return end();
  };
  const outcome = await withPeerClient(() => ({}), use).catch((error: Error) => error.message);
  expect([outcome, close.mock.calls.length]).toEqual(["outcome", 1]);
});
