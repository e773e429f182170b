import { expect, test } from "vitest";
import { type Member, memberJson } from "#cluster";
import { rejectFormerMember } from "./first-start.js";

const URL = "http://10.0.0.3:2380";
const [FIRST, OLD, ADDED] = [0xc3n, 0xa1n, 0xb2n];
const PUBLISHED = ["http://10.0.0.3:2379"];
const OTHER: Member = {
  id: FIRST,
  name: "m1",
  peerUrls: ["http://10.0.0.1:2380"],
  clientUrls: PUBLISHED,
  isLearner: false,
};

function self(id: bigint, clientUrls: readonly string[]): Member {
  return { id, name: "m3", peerUrls: [URL], clientUrls, isLearner: false };
}

/**
 * Starts member `id` of cluster 1. @param lists what each other member says @param theirCluster the cluster
 * that they belong to
 */
function start(id: bigint, lists: readonly Member[][], theirCluster = 1n, isNew = true): Promise<void> {
  const others = lists.map((_, i) => ({ id: FIRST + BigInt(i), peerUrls: [String(i)] }));
  const members = async ([place]: readonly string[]) => {
    const json = `[${lists[Number(place)].map(memberJson).join()}]`;
    return { ok: true, value: { clusterId: theirCluster, json } } as const;
  };
  const local = { name: "m3", peerUrls: [URL] };
  const cluster = { clusterId: 1n, localId: id, members: [...others, { id, peerUrls: [URL] }], isNew };
  return rejectFormerMember({ members }, local, cluster);
}

test("a member that was replaced at its URLs starts, also while one of the others does not know it yet", async () => {
  await start(ADDED, [[self(ADDED, [])], [self(OLD, PUBLISHED)]]);
  await start(ADDED, [[self(OLD, PUBLISHED)], [self(ADDED, [])]]);
});

test("a member that has published its URLs does not start empty, although one of the others missed it", async () => {
  await expect(start(OLD, [[self(OLD, [])], [self(OLD, PUBLISHED)]])).rejects.toThrow("member remove a1");
});

test("a member that was added, but is started as part of a new cluster, is told the right settings", async () => {
  const told = "start with --initial-cluster-state=existing";
  await expect(start(OLD, [[self(ADDED, [])]])).rejects.toThrow(told);
  // With this member in the settings the id of the cluster is another one.
  await expect(start(OLD, [[OTHER, self(ADDED, [])]], 2n)).rejects.toThrow(told);
});

test("a member that a running cluster has removed, or not added, is told how to join", async () => {
  await expect(start(OLD, [[OTHER]])).rejects.toThrow(`\`etcdctl member add m3 --peer-urls=${URL}\``);
  // The others of a new cluster may not have read its list yet.
  await start(OLD, [[], [{ ...OTHER, clientUrls: [] }]]);
  // It was added a moment ago, and this one has not heard of it.
  await start(ADDED, [[OTHER]], 1n, false);
});

test("a cluster with another token is a different cluster, which a new one may replace member by member", async () => {
  const former = { ...OTHER, id: 0xd4n };
  await start(OLD, [[former, self(0xe5n, PUBLISHED)]], 2n);
  await start(OLD, [[former]], 2n);
});
