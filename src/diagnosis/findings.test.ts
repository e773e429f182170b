// Each fault must be reported by its root cause, and nothing else may be reported. The tests start from the
// metrics of three healthy members and change a few lines.

import { describe, expect, test } from "vitest";
import { CAUSES, type CauseName } from "./causes.js";
import { type ClusterFacts, clockAhead, type MemberFacts } from "./facts.js";
import { diagnose } from "./findings.js";
import { unlistedMembers, withRead } from "./members.js";
import { Patience } from "./patience.js";
import {
  all,
  average,
  backups,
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
  SECONDS,
  silent,
  third,
} from "./testkit.js";

const TIMED_OUT = { readFailure: "context deadline exceeded" };
const watchers = (count: number, streams: number) => ({
  etcd_debugging_mvcc_watcher_total: count,
  etcd_debugging_mvcc_watch_stream_total: streams,
});

const history = (id: string, cause: string): Changes => ({
  [`etcd_server_history{cluster_id="c1",history_id="${id}",cause="${cause}"}`]: 1,
});
const WRONG_URLS =
  'etcd_server_wrong_peer_urls{server_id="3",listed="http://old:2380",advertised="http://new:2380"}';
const LEARNER = { isLearner: true };
const STANDBY = { 'etcd_server_standby{server_id="3"}': 1 };
/** A sole voter with these changes, and its standby. */
const withStandby = (standby: MemberFacts, changes: Changes): ClusterFacts =>
  cluster(member(1, { ...STANDBY, ...changes }), { ...standby, isLearner: true });

const names = (facts: ClusterFacts): string[] => diagnose(facts).map(({ alert }) => alert);

/** The expected alert and member, and the part of the texts that depends on the facts. */
const FAULTS: readonly [name: CauseName, who: string, facts: ClusterFacts, text: RegExp][] = [
  [
    "EtcdNoQuorum",
    "",
    cluster(member(1, { ...LEADERLESS, ...missing(2, 3) }), silent(2), silent(3)),
    /recover from m1, which has the highest Raft index \(9000\).* etcdutl recover --config-file/,
  ],
  [
    "EtcdNoLeader",
    "",
    all({ ...LEADERLESS, ...missing(1, 2, 3) }),
    /m1 has no connection to m2, m3; m2 has no connection to m1, m3/,
  ],
  [
    "EtcdMemberDown",
    "m3",
    cluster(member(1, missing(3)), member(2, missing(3)), silent(3)),
    /etcdctl member remove 3\)/,
  ],
  ["EtcdMemberUnreachable", "m3", cluster(member(1), member(2), silent(3)), /running, but does not respond/],
  [
    "EtcdCertificateExpired",
    "m3",
    cluster(member(1), member(2), silent(3, "certificate has expired")),
    /--cert-file/,
  ],
  ["EtcdWrongPeerURL", "m3", third({ [WRONG_URLS]: 1 }), /member update 3 --peer-urls http:\/\/new:2380/],
  ["EtcdSharedCA", "m3", third({ etcd_certificate_peer_port_accepts_clients: 1 }), /authority --peer/],
  ["EtcdCertificateExpired", "m3", third(expiry("peer", "certificate", -1)), /--peer-cert-file/],
  [
    "EtcdCertificateEnds",
    "m3",
    third(expiry("server", "authority", 20)),
    /server CA certificate expires in 20 days[\s\S]*--trusted-ca-file/,
  ],
  [
    "EtcdMemberCutOff",
    "m3",
    cluster(member(1, missing(3)), member(2, missing(3)), member(3, { ...LEADERLESS, ...missing(1, 2) })),
    /partitioned from m1, m2/,
  ],
  ["EtcdPeersMissing", "m2", cluster(member(1), member(2, missing(3)), member(3)), /no connection to m3/],
  [
    "EtcdMemberUnstarted",
    "3",
    cluster(member(1, missing(3)), member(2, missing(3)), {
      ...silent(3),
      name: "",
      endpoint: "",
      isUnstarted: true,
    }),
    /member remove 3/,
  ],
  ["EtcdDiskFull", "m3", third({ ...noSpace(3), etcd_disk_full: 1 }), /free at least 128 MB/],
  ["EtcdDiskFull", "m3", third({ etcd_disk_full: 1 }, TIMED_OUT), /df -i/],
  [
    "EtcdInodesExhausted",
    "m3",
    third({ ...inodes(0), ...noSpace(3), etcd_disk_full: 1 }),
    /inodes: 0 are free/,
  ],
  ["EtcdInodesExhausted", "m3", third(inodes(900)), /data directory is running out of inodes: 900/],
  [
    "EtcdDiskNearlyFull",
    "m3",
    third({ 'etcd_disk_bytes{directory="data"}': 8e9, 'etcd_disk_bytes_free{directory="data"}': 7e8 }),
    /data directory is nearly full: 700 MB/,
  ],
  ["EtcdDiskHung", "m3", third({ etcd_disk_wal_write_pending_seconds: 20 }), /a WAL write .* for 20 s/],
  [
    "EtcdDiskHung",
    "m3",
    third({ etcd_disk_backend_commit_pending_seconds: 9 }, TIMED_OUT),
    /a database commit/,
  ],
  [
    "EtcdMemberStalled",
    "m3",
    third({ etcd_server_proposals_applied_total: 2000 }, TIMED_OUT),
    /hung disk: a linearizable read .*deadline/,
  ],
  // A Go member behind a firewall that drops packets still reports its peers as connected.
  ["EtcdMemberCutOff", "m3", third(LEADERLESS, TIMED_OUT), /partitioned from the leader/],
  [
    "EtcdWrongCA",
    "m3",
    cluster(
      member(1, { ...missing(3), ...mismatch(1, 3) }),
      member(2, { ...missing(3), ...mismatch(2, 3) }),
      silent(3, "no response within 5 s"),
    ),
    /handshakes with m1, m2 fail[\s\S]*--peer-trusted-ca-file/,
  ],
  ["EtcdWrongCA", "m3", third(mismatch(3, 1, 2)), /handshakes with m1, m2 fail/],
  [
    "EtcdWrongCA",
    "m3",
    cluster(member(1), member(2), silent(3, "HTTP status 401: x509: certificate has expired")),
    /--trusted-ca-file with this client's --cert/,
  ],
  // The observer's own CA is wrong, which must not be mistaken for a lost quorum.
  [
    "EtcdWrongCA",
    "every",
    cluster(...[1, 2, 3].map((id) => silent(id, "unable to verify the first certificate"))),
    /--cacert/,
  ],
  ["EtcdLeaseLeak", "", all({ etcd_debugging_lease_without_keys: 12_000 }), /12000 leases have no keys/],
  [
    "EtcdLeaseLeak",
    "",
    all({ etcd_debugging_lease_granted_total: 150_000, etcd_debugging_lease_revoked_total: 10 }),
    /149990 leases are active/,
  ],
  ["EtcdWatcherLeak", "m3", third(watchers(12_000, 3)), /serves 12000/],
  ["EtcdWatcherLeak", "m3", third(watchers(100_000, 100_000)), /serves 100000/],
  [
    "EtcdNoSpace",
    "m3",
    cluster(member(1, noSpace(3)), member(2, noSpace(3)), member(3, { ...noSpace(3), ...FULL })),
    /\netcdctl compaction 500 --if-worthwhile --defrag --disarm$/,
  ],
  ["EtcdAlarmLeft", "m3", all(noSpace(3)), /alarm disarm/],
  ["EtcdAlarmLeft", "", all(corrupt(9)), /the member was replaced/],
  ["EtcdCorrupt", "m3", all(corrupt(3)), /etcdctl member remove 3\)/],
  ["EtcdCorrupt", "m3", all({ ...corrupt(3), ...noSpace(1), ...FULL }), /hashkv/],
  ["EtcdCorrupt", "", all(corrupt(0)), /etcdctl endpoint hashkv --cluster$/m],
  ["EtcdQuotaNearlyUsed", "m3", third({ ...FULL, etcd_mvcc_db_total_size_in_bytes: 1.8e9 }), /83 %/],
  [
    "EtcdFreeSpace",
    "m3",
    third({ etcd_mvcc_db_total_size_in_use_in_bytes: 1e8 }),
    /900 MB.*\n[\s\S]*etcdctl defrag --only-endpoint=10.0.0.3:2379$/,
  ],
  [
    "EtcdNeverCompacted",
    "",
    all({ etcd_debugging_mvcc_current_revision: 2e6 }),
    /1999900 revisions[\s\S]*compaction 2000000/,
  ],
  [
    "EtcdPrefixFull",
    "",
    all({
      'etcd_server_prefix_quota_used_bytes{prefix="/a/"}': 85,
      'etcd_server_prefix_quota_limit_bytes{prefix="/a/"}': 100,
    }),
    /"\/a\/" uses 85 %/,
  ],
  [
    "EtcdPrefixQuotasUnenforced",
    "m3",
    cluster(
      ...[5, 5, 9].map((bytes, i) =>
        member(i + 1, { 'etcd_server_prefix_quota_pattern_bytes{pattern="/a/"}': bytes }),
      ),
    ),
    /same --prefix-quotas/,
  ],
  [
    "EtcdPrefixQuotasUncompacted",
    "",
    third({ etcd_server_prefix_quota_lacks_compaction: 1 }),
    /retention=5m/,
  ],
  [
    "EtcdKeysFillMemory",
    "m3",
    third({ etcd_server_memory_keys_ratio: 0.8 }),
    /80 %.*\nraise the memory limit/,
  ],
  ["EtcdMemoryPressure", "m3", third({ etcd_server_memory_pressure_level: 2 }), /level "full"/],
  ["EtcdQuotasDiffer", "", third({ etcd_server_quota_backend_bytes: 2 ** 33 }), /2\.1 GB, 8\.6 GB/],
  ["EtcdMemberLags", "m3", third({ etcd_server_proposals_applied_total: 2000 }), /7000 Raft log entries/],
  ["EtcdSlowLog", "m3", third(average("etcd_disk_wal_fsync_duration_seconds", 0.2)), /200 ms/],
  ["EtcdSlowDatabase", "m3", third(average("etcd_disk_backend_commit_duration_seconds", 1)), /takes 1 s/],
  [
    "EtcdSlowLink",
    "m3",
    third({
      'etcd_network_peer_round_trip_recent_seconds{To="1"}': 0.4,
      'etcd_network_peer_round_trip_recent_seconds{To="2"}': 0.3,
    }),
    /between this member and every other member is 400 ms/,
  ],
  ["EtcdClock", "m3", third({}, { clockAheadMs: -60_000 }), /60 s behind the others/],
  [
    "EtcdOwnClock",
    "",
    cluster(...[1, 2, 3].map((id) => member(id, {}, { clockAheadMs: 600_000 }))),
    /10 minutes behind the members' clocks/,
  ],
  [
    "EtcdNoBackup",
    "",
    all(backups(0, 1)),
    /no backup has succeeded yet; the members have been trying for 2 hours/,
  ],
  ["EtcdAuditLogStalled", "m3", third({ etcd_audit_log_stalled_seconds: 600 }), /no line for 10 minutes/],
  [
    "EtcdAuditLogDeleted",
    "m3",
    third({ etcd_audit_log_deleted_timestamp_seconds: SECONDS - 600 }),
    /deleted while in use, 10 minutes ago/,
  ],
  ["EtcdArchiveBehind", "", all({ etcd_backup_archive_lag_seconds: 600 }), /10 minutes behind/],
  ["EtcdBackupsUnmanaged", "", all({ etcd_backup_unmanaged: 24 }), /unknown history ID \(24\)/],
  ["EtcdBackupOld", "", all(backups(SECONDS - 20_000, 0)), /6 hours old/],
  [
    "EtcdVersionsDiffer",
    "",
    third({ 'etcd_build_info{build="0.1.0+a"}': null, 'etcd_build_info{build="0.1.0+b"}': 1 }),
    /m1, m2 on 3\.7\.4 \(0\.1\.0\+a\), m3 on 3\.7\.4 \(0\.1\.0\+b\)/,
  ],
  [
    "EtcdDowngradeUnfinished",
    "",
    all({
      'etcd_cluster_version{cluster_version="3.7"}': 0,
      'etcd_cluster_version{cluster_version="3.6"}': 1,
    }),
    /to 3\.6/,
  ],
  [
    "EtcdWritesStuck",
    "",
    cluster(
      member(1, { etcd_server_is_leader: 0 }),
      member(2),
      member(3, { etcd_server_writes_stuck: 1, etcd_server_is_leader: 1 }),
    ),
    /MTU/,
  ],
  [
    "EtcdFilesLost",
    "m3",
    third({}, { diskFault: "lost files" }),
    /do not restart.*\netcdctl snapshot save --only-endpoint=10.0.0.3:2379 /,
  ],
  ["EtcdWritesStuck", "", third({}, { writeFailure: "timed out" }), /through m3 \(timed out\)/],
  [
    "EtcdDiskHung",
    "m3",
    cluster(
      member(1, { etcd_server_is_leader: 0 }),
      member(2),
      member(3, {
        etcd_server_writes_stuck: 1,
        etcd_server_is_leader: 1,
        etcd_disk_wal_write_pending_seconds: 9,
      }),
    ),
    /for 9 s/,
  ],
  ["EtcdEvenSize", "", cluster(member(1), member(2)), /2 voting members/],
  ["EtcdLearnerReady", "m3", cluster(member(1), member(3, {}, { isLearner: true })), /member promote 3$/m],
  ["EtcdFileDescriptors", "m3", third({ os_fd_used: 900 }), /90 %/],
  ["EtcdProposalsPending", "m3", third({ etcd_server_proposals_pending: 2000 }), /2000 writes are waiting/],
  [
    "EtcdGreedyClient",
    "m3",
    third({ etcd_server_busiest_client_load_ratio: 0.9, etcd_server_fair_queue_requests: 5000 }),
    /one client causes 90 %/,
  ],
  ["EtcdAddress", "m3", third({}, { clientUrls: ["http://localhost:2379"] }), /localhost/],
  [
    "EtcdDataDiffers",
    "",
    cluster(
      ...[1, 2, 3].map((id) => member(id, {}, { hash: { hash: Number(id === 3), compactRevision: 7 } })),
    ),
    /a majority of equal hashes does not prove that.*\n.*hashkv/,
  ],
  ["EtcdSplitCluster", "", third({ etcd_server_is_leader: 1 }), /2 leaders \(m1, m3\)/],
  [
    "EtcdSplitCluster",
    "",
    cluster(
      ...[1, 2].map((id) =>
        member(id, { ...history("b", "bootstrap"), ...missing(3) }, { lacksWrites: true }),
      ),
      member(3, { ...history("a", "restore"), ...LEADERLESS, ...missing(1, 2) }),
    ),
    /2 history IDs: .* m3 has revision 500 with the history ID a \(restore\)\ndelete nothing/,
  ],
  [
    "EtcdSplitCluster",
    "",
    {
      ...all(history("a", "bootstrap")),
      strangers: [member(4, { ...history("b", "force-new-cluster"), etcd_server_is_leader: 1 })],
    },
    /m1, m4/,
  ],
  ["EtcdMemberStalled", "m3", third({ etcd_server_is_leader: 1 }, TIMED_OUT), /hung disk/],
  [
    "EtcdStandbyBehind",
    "m3",
    withStandby(member(3), { 'etcd_server_standby_lag_seconds{server_id="3"}': 40 }),
    /up to 40/,
  ],
  ["EtcdStandbyBehind", "m3", withStandby(silent(3), missing(3)), /is down/],
  ["EtcdStandbyBehind", "m3", withStandby({ ...silent(3), isUnstarted: true }, missing(3)), /never started/],
  [
    "EtcdStandbyBehind",
    "m3",
    withStandby(member(3, { ...LEADERLESS, ...missing(1) }), missing(3)),
    /from the leader/,
  ],
  [
    "EtcdNoQuorum",
    "",
    cluster(silent(1), member(3, { ...STANDBY, ...LEADERLESS, ...missing(1) }, { isLearner: true })),
    /recover from m3/,
  ],
  // A standby whose packets are dropped keeps reporting a leader.
  [
    "EtcdNoQuorum",
    "",
    cluster(silent(1), member(3, { ...STANDBY, ...missing(1) }, LEARNER)),
    /recover from m3/,
  ],
  ["EtcdStandbyBehind", "m3", withStandby(member(3, missing(1), TIMED_OUT), missing(3)), /from the leader/],
  ["EtcdMemberCutOff", "m3", cluster(member(1, missing(3)), member(3, missing(1), LEARNER)), /from m1/],
  [
    "EtcdMemberUnstarted",
    "m3",
    cluster(member(1, missing(3)), { ...silent(3), ...LEARNER, isUnstarted: true }),
    /If it is running.* connect to http:..10.0.0.3:2380/,
  ],
  [
    "EtcdMemberUnstarted",
    "m3",
    cluster(member(1, { ...LEADERLESS, ...missing(3) }), { ...silent(3), isUnstarted: true }),
    /cannot be removed until/,
  ],
  // Two empty members list the address of a survivor that has another cluster ID.
  [
    "EtcdSplitCluster",
    "",
    { ...cluster(member(1, missing(3)), member(2, missing(3)), silent(3)), strangers: [member(4)] },
    /another member list at m4/,
  ],
];

test("a healthy cluster has no findings", () => {
  expect(diagnose(all({}))).toEqual([]);
});

test("a distant standby is not to be promoted, and its link is not slow", () => {
  const far = (to: number): Changes => ({ [`etcd_network_peer_round_trip_recent_seconds{To="${to}"}`]: 0.2 });
  expect(diagnose(withStandby(member(3, far(1)), far(3)))).toEqual([]);
});

test("a learner that has never started neither raises the quorum nor explains a missing leader", () => {
  const { members } = all({ ...LEADERLESS, ...missing(1, 2, 3) });
  expect(diagnose(cluster(...members, { ...silent(4), ...LEARNER, isUnstarted: true }))).toMatchObject([
    { alert: "EtcdNoLeader" },
    { alert: "EtcdMemberUnstarted", severity: "warning", risk: expect.stringContaining("does not count") },
  ]);
});

test.each([[[3]], [[3, 0]]])("without a member list, a silent learner is no voter (endpoints %j)", (down) => {
  const known = { 'etcd_network_known_peers{Remote="0"}': 1, 'etcd_server_known_learners{server_id="0"}': 1 };
  const running = [1, 2].map((id) => member(id, { ...known, ...LEADERLESS, ...missing(1, 2, 3) }));
  const members = unlistedMembers([...running, ...down.map((id) => ({ ...silent(id), id: "" }))]);
  expect(names(cluster(...members))[0]).toBe("EtcdNoLeader");
});

test("many clients with a lease and a few watchers each are not a leak", () => {
  const leases = { etcd_debugging_lease_active: 20_000, etcd_debugging_lease_without_keys: 500 };
  expect(diagnose(all({ ...leases, ...watchers(60_000, 20_000) }))).toEqual([]);
});

test.each([
  [1, undefined],
  [2, "warning"],
  [3, "critical"],
])("at the memory level %d, the severity is %s", (level, severity) => {
  expect(diagnose(third({ etcd_server_memory_pressure_level: level })).at(0)?.severity).toBe(severity);
});

test.each([
  [0.79, undefined],
  [0.99, "warning"],
  [1, "critical"],
])("if keys take %d of their memory, the severity is %s", (ratio, severity) => {
  expect(diagnose(third({ etcd_server_memory_keys_ratio: ratio })).at(0)?.severity).toBe(severity);
});

test("a hung disk counts from when its write began, so a brief stall is only pending", () => {
  const judge = (seconds: number) =>
    new Patience().judge(diagnose(third({ etcd_disk_wal_write_pending_seconds: seconds })), NOW);
  expect(judge(3)).toMatchObject({ confirmed: [], pending: [{ alert: "EtcdDiskHung" }] });
  expect(judge(15)).toMatchObject({ confirmed: [{ alert: "EtcdDiskHung" }], pending: [] });
});

test("a sound member is not blamed for reads that fail because the others leave no quorum", () => {
  const hung = member(2, { ...missing(3), etcd_disk_wal_write_pending_seconds: 20 });
  const facts = cluster({ ...member(1, missing(3)), ...TIMED_OUT }, hung, silent(3));
  expect(names(facts)).toEqual(["EtcdDiskHung", "EtcdMemberDown"]);
});

test("a read over an existing connection does not hide that the certificate has since expired", () => {
  const expired = withRead(silent(3, "certificate has expired"), "");
  expect(names(cluster(member(1), member(2), expired))).toEqual(["EtcdCertificateExpired"]);
});

test.each(FAULTS)("%s %s", (name, who, facts, text) => {
  const findings = diagnose(facts);
  expect(findings.map(({ alert, member: title }) => `${alert} ${title.split(" ")[0]}`)).toEqual([
    `${name} ${who}`,
  ]);
  const [{ cause, remedy, command }] = findings;
  expect([cause, remedy, command].join("\n")).toMatch(text);
  expect(command).not.toMatch(/member remove|--force-new-cluster/);
});

test("members that deny access are not taken for a lost quorum", () => {
  const denying = [1, 2, 3].map((n) => silent(n, "HTTP status 403"));
  const alerts = diagnose(cluster(...denying)).map(({ alert }) => alert);
  expect(new Set(alerts)).toEqual(new Set(["EtcdMemberUnreachable"]));
});

test("a member with an unknown endpoint is not reported while its peers are connected to it", () => {
  const unasked = { ...silent(3, "its endpoint is unknown"), endpoint: "" };
  expect(names(cluster(member(1), member(2), unasked))).toEqual([]);
  expect(names(cluster(member(1, missing(3)), member(2, missing(3)), unasked))).toEqual(["EtcdMemberDown"]);
});

test("without a member list, a member that was removed is not reported", () => {
  const responses = [1, 2, 3, 4].map((id) => {
    const { endpoint, failure, metrics, clockAheadMs } = id === 4 ? silent(4) : member(id);
    return { id: String(id), endpoint, failure, metrics, clockAheadMs };
  });
  expect(names(cluster(...unlistedMembers(responses)))).toEqual([]);
  expect(names(cluster(...unlistedMembers(responses.toSpliced(2, 1))))).toEqual([]);
});

test("every fault is covered, except those that only Prometheus sees", () => {
  const rates: readonly CauseName[] = [
    "EtcdNoTargets",
    "EtcdLeaderChanges",
    "EtcdProposalsFail",
    "EtcdCallsFail",
    "EtcdAuditLinesDropped",
  ];
  const tested = new Set([...FAULTS.map(([name]) => name), ...rates]);
  expect([...tested].sort()).toEqual(Object.keys(CAUSES).sort());
});

describe("two faults at once", () => {
  test("critical ones come first", () => {
    const facts = cluster(
      member(1, missing(3)),
      member(2, { ...missing(3), ...expiry("server", "certificate", 2) }),
      silent(3),
    );
    expect(names(facts)).toEqual(["EtcdCertificateEnds", "EtcdMemberDown"]);
  });

  test("an expired certificate for peers explains that member's partition, but not why another member is down", () => {
    const cut = { ...LEADERLESS, ...missing(1, 2), ...expiry("peer", "certificate", -1) };
    const four = { ...silent(4), name: "m4" };
    const facts = cluster(member(1, missing(3, 4)), member(2, missing(3, 4)), member(3, cut), four);
    expect(names(facts)).toEqual(["EtcdCertificateExpired", "EtcdMemberDown", "EtcdEvenSize"]);
  });

  test("expired certificates explain that there is no leader if those members are needed for a quorum", () => {
    const alone = (id: number, days: number) =>
      member(id, {
        ...LEADERLESS,
        ...missing(...[1, 2, 3].filter((one) => one !== id)),
        ...expiry("peer", "certificate", days),
      });
    expect(names(cluster(alone(1, -1), alone(2, -1), alone(3, 90)))).toEqual(["EtcdCertificateExpired"]);
    expect(names(cluster(alone(1, -1), alone(2, 90), alone(3, 90)))).toEqual([
      "EtcdNoLeader",
      "EtcdCertificateExpired",
    ]);
  });

  test("members with the same fault are one finding", () => {
    const full = (id: number, bytes: number) => member(id, { etcd_mvcc_db_total_size_in_bytes: bytes });
    const found = (...ids: readonly number[]) =>
      diagnose(cluster(...[1, 2, 3].map((id) => full(id, ids.includes(id) ? 2e9 : 1e9)))).map(
        (one) => one.member,
      );
    expect(found(3)).toEqual(["m3 (10.0.0.3:2379)"]);
    expect(found(1, 3)).toEqual(["each of m1, m3"]);
    expect(found(1, 2, 3)).toEqual(["every member"]);
  });

  test("a member that has used up its quota is down, and the others have used up theirs", () => {
    const full = { ...FULL, ...noSpace(3), ...missing(3) };
    expect(names(cluster(member(1, full), member(2, full), silent(3)))).toEqual([
      "EtcdNoSpace",
      "EtcdMemberDown",
    ]);
  });

  test("the alarm of a member that is down is not blamed on a quota that the others are far from", () => {
    const alarm = { ...noSpace(3), ...missing(3) };
    expect(names(cluster(member(1, alarm), member(2, alarm), silent(3)))).toEqual([
      "EtcdAlarmLeft",
      "EtcdMemberDown",
    ]);
  });

  test("a member that is down and another member's full disk are both reported", () => {
    const alarm = { ...noSpace(2), ...missing(3) };
    const facts = cluster(member(1, alarm), member(2, { ...alarm, etcd_disk_full: 1 }), silent(3));
    expect(names(facts)).toEqual(["EtcdDiskFull", "EtcdMemberDown"]);
  });
});

test("if only two members respond, the observer's clock decides which clock is ahead", () => {
  const ahead = (id: number, clockAheadMs: number) => member(id, missing(3), { clockAheadMs });
  const found = diagnose(cluster(ahead(1, 600_000), ahead(2, 0), silent(3)));
  expect(found.filter(({ check }) => check === "clock").map(({ member: who }) => who)).toEqual([
    "m1 (10.0.0.1:2379)",
  ]);
});

test.each([
  [[1000, 2000, 3000], 0],
  [[500, 2000, 3000], -1500],
  [[9000, 2000, 3000], 6000],
])("a clock that showed %j is ahead by %i ms", ([clock, began, ended], ahead) => {
  expect(clockAhead(clock, began, ended, clock === 1000 ? 1000 : 0)).toBe(ahead);
});

describe("a member that is restarting", () => {
  const gone = (): ClusterFacts => cluster(member(1, missing(3)), member(2, missing(3)), silent(3));

  test("is not reported until it has been missing for a long time", () => {
    const patience = new Patience();
    const [first] = diagnose({ ...gone(), nowMs: NOW });
    expect(patience.judge([{ ...first, sinceMs: undefined }], NOW)).toMatchObject({
      confirmed: [],
      pending: [{}],
    });
    expect(patience.judge([{ ...first, sinceMs: undefined }], NOW + 15_000)).toMatchObject({
      confirmed: [{}],
      pending: [],
    });
  });

  test("is reported at once if its peers have been disconnected from it for a long time", () => {
    expect(new Patience().judge(diagnose(gone()), NOW)).toMatchObject({
      confirmed: [{ alert: "EtcdMemberDown" }],
    });
  });

  test("does not add its downtime to that of the next member that restarts", () => {
    const patience = new Patience();
    const [first] = diagnose(gone());
    for (let i = 0; i < 10; i++) {
      const one = { ...first, sinceMs: undefined, member: `m${i % 3}` };
      expect(patience.judge([one], NOW + i * 5000).confirmed).toEqual([]);
    }
  });
});

test("an alarm that was left active links to the section about its kind", () => {
  expect(diagnose(all(corrupt(9)))[0].guide).toBe("docs/troubleshooting.md#data-corruption");
  expect(diagnose(all(noSpace(3)))[0].guide).toBe("docs/troubleshooting.md#database-space-exceeded");
});

describe("the metrics of the Go etcd", () => {
  const GO = { 'etcd_build_info{build="0.1.0+a"}': null };
  test("lack a sample for a link that has never worked", () => {
    const facts = all({ ...GO, 'etcd_network_active_peers{Local="3",Remote="2"}': null });
    expect(names(facts)).toEqual(["EtcdPeersMissing"]);
  });

  test.each([0, -1])("keep a sample of %d for a disarmed alarm", (value) => {
    expect(names(all({ ...GO, [Object.keys(corrupt(3))[0]]: value }))).toEqual([]);
  });

  test("do not count for alarms beside those of this project", () => {
    expect(names(third({ ...GO, ...corrupt(3) }))).not.toContain("EtcdCorrupt");
  });
});
