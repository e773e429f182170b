// Properties of the diagnosis, checked on clusters generated from seeds: any mix of faults, of members that
// time out, and of facts that are missing or malformed.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { type ClusterFacts, figureOf, type MemberFacts } from "./facts.js";
import { diagnose } from "./findings.js";
import { noResponse, strangersAmong, unlistedMembers } from "./members.js";
import { Patience } from "./patience.js";
import {
  type Changes,
  cluster,
  corrupt,
  expiry,
  FULL,
  inodes,
  LEADERLESS,
  member,
  mismatch,
  missing,
  NOW,
  noSpace,
  silent,
} from "./testkit.js";
import { gapsIn, gapsOfEndpoints, gapTexts, type Health, healthOf } from "./verdict.js";

const SEEDS = 800;

/** Changes to a member's metrics, each of which is a fault by itself. */
const FAULTS: readonly Changes[] = [
  LEADERLESS,
  FULL,
  noSpace(2),
  corrupt(3),
  corrupt(9),
  inodes(0),
  expiry("peer", "certificate", -1),
  expiry("server", "authority", 3),
  { etcd_disk_full: 1 },
  { etcd_disk_wal_write_pending_seconds: 30 },
  { etcd_disk_backend_commit_pending_seconds: 30 },
  { etcd_disk_wal_fsync_recent_seconds: 1 },
  { etcd_debugging_lease_without_keys: 50_000 },
  { etcd_debugging_mvcc_watcher_total: 200_000 },
  { etcd_backup_interval_seconds: 60, etcd_backup_failures_total: 1 },
];
const FAILURES = [
  "connect ECONNREFUSED 10.0.0.1:2379",
  "no response within 5 s",
  "certificate has expired",
  "unable to verify the first certificate",
  "HTTP status 401: x509: certificate has expired",
  "Hostname/IP does not match certificate's altnames",
];

/** A cluster of three, and whether anything is wrong with it or unknown about it. */
function generate(random: SeededRandom): { facts: ClusterFacts; isFlawed: boolean } {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)];
  let isFlawed = false;
  const rarity = pick([3, 10, 60]);
  const flaw = (): boolean => {
    const happens = random.below(rarity) === 0;
    isFlawed ||= happens;
    return happens;
  };
  const members = [1, 2, 3].map((id): MemberFacts => {
    const peer = pick([1, 2, 3].filter((other) => other !== id));
    if (flaw()) return silent(id, pick(FAILURES));
    if (flaw())
      return { ...silent(id), endpoint: "", name: pick(["", `m${id}`]), isUnstarted: pick([true, false]) };
    if (flaw()) return member(id, {}, { metrics: {}, metricsFailure: pick(["HTTP status 404", undefined]) });
    const changes = [flaw() && pick(FAULTS), flaw() && missing(peer), flaw() && mismatch(id, peer)];
    const readFailure = flaw() ? pick(["context deadline exceeded", undefined]) : "";
    return member(id, Object.assign({}, ...changes), { readFailure });
  });
  return { facts: cluster(...members), isFlawed };
}

/** Drops a random part of each member's metrics, as old releases and truncated responses do. */
function withMissingMetrics(facts: ClusterFacts, random: SeededRandom): ClusterFacts {
  const members = facts.members.map((one) => {
    const kept = Object.entries(one.metrics).filter(() => random.below(3) > 0);
    return { ...one, metrics: Object.fromEntries(kept), isLearner: random.below(8) === 0 };
  });
  return { ...facts, members: random.below(2) === 0 ? members : unlistedMembers(members) };
}

function healthWith(facts: ClusterFacts, gracePeriodMs: number): Health {
  return healthOf(new Patience(gracePeriodMs).judge(diagnose(facts), NOW), gapsIn(facts));
}

test("a cluster is healthy exactly if nothing is wrong and every check ran, whatever the grace period", () => {
  const seen = new Set<Health>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { facts, isFlawed } = generate(new SeededRandom(seed));
    for (const gracePeriodMs of [0, 3_600_000]) {
      const health = healthWith(facts, gracePeriodMs);
      expect(health === "healthy", `seed ${seed}: ${health}`).toBe(!isFlawed);
      seen.add(health);
    }
  }
  expect([...seen].sort()).toEqual(["critical", "healthy", "incomplete", "unsettled", "warning"]);
});

test("with any metrics missing, texts are complete, and a failed or skipped read is never healthy", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new SeededRandom(seed);
    const facts = withMissingMetrics(generate(random).facts, random);
    const texts = JSON.stringify([diagnose(facts), gapTexts(gapsIn(facts))]);
    expect(texts, `seed ${seed}`).not.toMatch(/undefined|NaN|Infinity/);
    const isUnproven = (one: MemberFacts): boolean =>
      one.failure !== "" ||
      (!one.isLearner && one.readFailure !== "") ||
      figureOf(one, "etcd_server_has_leader") !== 1;
    if (facts.members.some(isUnproven)) expect(healthWith(facts, 0), `seed ${seed}`).not.toBe("healthy");
  }
});

test("the findings do not depend on the order of the members", () => {
  const summary = (facts: ClusterFacts): string[] =>
    diagnose(facts)
      .map(({ alert, member: who, severity }) => `${severity} ${alert} ${who}`)
      .sort();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { facts } = generate(new SeededRandom(seed));
    expect(summary({ ...facts, members: facts.members.toReversed() }), `seed ${seed}`).toEqual(
      summary(facts),
    );
  }
});

test("a cluster about which nothing is known is not healthy", () => {
  expect(healthWith(cluster(), 0)).toBe("incomplete");
});

test.each([
  ["force-new-cluster", [1], "incomplete"],
  ["restore", [1], "incomplete"],
  ["force-new-cluster", [1, 2, 3], "healthy"],
  ["bootstrap", [1], "healthy"],
])(
  "an unresponsive endpoint of no member is listed, and after %s, the members %j are %s",
  (cause, ids, health) => {
    const history = { [`etcd_server_history{cause="${cause}"}`]: 1 };
    const members = ids.map((id) => member(id, history, { endpoint: `alias${id}:2379` }));
    const failed = ["10.0.0.1:2379", "10.0.0.9:2379"].map((one) => noResponse(one, "connection refused"));
    const gaps = gapsOfEndpoints([...members, ...failed], members);
    expect(gaps).toMatchObject([{ member: "10.0.0.9:2379" }]);
    expect(healthOf({ confirmed: [], pending: [] }, gaps)).toBe(health);
  },
);

test("another process with a member's id is not taken for that member", () => {
  const startedAt = (endpoint: string, value: number) => ({
    ...noResponse(endpoint, ""),
    id: "1",
    metrics: { process_start_time_seconds: [{ labels: {}, value }] },
  });
  const responses = [startedAt("member", 100), startedAt("alias", 100), startedAt("clone", 200)];
  const members = unlistedMembers(responses.slice(0, 1));
  expect(strangersAmong(responses, members)).toMatchObject([{ endpoint: "clone" }]);
});
