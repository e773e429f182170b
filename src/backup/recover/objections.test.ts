// The evidence for which `etcdutl recover` does not proceed.

import { expect, test } from "vitest";
import {
  type BackupFacts,
  type Facts,
  objectionsTo,
  objectionsToKeeping,
  type PeerState,
} from "./objections.js";

const member = (n: number, isLearner = false) => ({
  id: BigInt(n),
  name: `m${n}`,
  peerUrls: [],
  clientUrls: [],
  isLearner,
});
const DOWN: PeerState = { state: "unreachable", reason: "timeout" };
const GO: PeerState = { state: "unknown log" };
const at = (index: number, term = 2, hasLeader = false): PeerState => ({
  state: "running",
  last: { index, term },
  hasLeader,
});
const voters = (...states: PeerState[]) => ({
  peers: states.map((state, i) => ({ ...state, member: member(i + 2) })),
});
const backups = (changes: Partial<BackupFacts>) => ({
  backups: {
    hasCluster: true,
    lastIndex: 10,
    hasMoreOfParent: false,
    hasSuccessor: false,
    highestRevision: 5,
    ...changes,
  },
});

const JOIN_IT =
  "Add this machine to that cluster as a new member. To replace that cluster instead, stop it, and add --force.";

test.each<[string, Partial<Facts>, string?]>([
  ["silent members", {}],
  ["a minority with the same log", voters(at(10), DOWN, DOWN, DOWN)],
  ["a longer log of an earlier term", voters(at(20, 1), DOWN, DOWN, DOWN)],
  ["a running learner", { peers: [{ ...at(10), member: member(2, true) }] }],
  ["one of three voters beside a learner", { ...voters(at(10), DOWN, DOWN), self: member(1, true) }],
  ["an empty majority", voters({ state: "other data" }, { state: "other data" })],
  ["backups that end here", backups({})],
  ["a later log", voters(at(11), DOWN, DOWN, DOWN), "m2 has later entries"],
  ["a leader", voters(at(10, 2, true), DOWN, DOWN, DOWN), "have a leader"],
  ["a quorum with a Go member", voters(GO, DOWN), "are a quorum"],
  ["a failed handshake", voters({ state: "unidentified", reason: "" }, DOWN), "--cacert"],
  ["a CORRUPT alarm", { isCorrupt: true }, "CORRUPT"],
  ["backups beyond a gap", backups({ lastIndex: 11 }), "snapshot restore"],
  ["backups of an earlier recovery", backups({ hasSuccessor: true }), "was recovered or restored"],
  ["a quorum without a leader", voters(at(10), DOWN), "are a quorum"],
  [
    "a mark of removal",
    { wasRemoved: true },
    `A cluster that has continued without this member has removed it. ${JOIN_IT}`,
  ],
  [
    "a running successor",
    voters({ state: "successor" }, DOWN),
    `m2 runs in a cluster that was recovered or restored from this data. ${JOIN_IT}`,
  ],
  [
    "a location without this cluster",
    backups({ hasCluster: false }),
    "The location has no backups of this cluster. Check --from, or go without it with --no-backups.",
  ],
  [
    "an unidentified process, with both remedies",
    voters({ state: "unidentified", reason: "" }, DOWN),
    "m2 may be running, and may be part of a quorum: its address responds, but it cannot be asked. Stop it, or give a valid peer certificate with --config-file, or with --cacert, --cert and --key. Use --force only if you know that it is stopped, and that a proxy or another program responds there.",
  ],
])("%s", (_, changes, objection = undefined) => {
  const facts = {
    self: member(1),
    last: { index: 10, term: 2 },
    isCorrupt: false,
    wasRemoved: false,
    ...voters(DOWN, DOWN),
    ...changes,
  };
  expect(objectionsTo(facts as Facts)).toEqual(objection ? [expect.stringContaining(objection)] : []);
});

test("only backups with more of the parent history speak against keeping an earlier recovery", () => {
  const cases = [{}, backups({ hasSuccessor: true }), backups({ hasMoreOfParent: true })];
  expect(cases.map((facts) => objectionsToKeeping(facts as Facts).length)).toEqual([0, 0, 1]);
});
