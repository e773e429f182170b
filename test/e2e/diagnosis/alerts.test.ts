// The alerts of contrib/prometheus, evaluated by promtool: each fires for the series of its fault, and no
// other one does.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { adviceFor, type CauseName, DEPLOYMENTS } from "#diagnosis";
import { ALERTS } from "../../../tools/alert-rules.js";
import { have, newMember, type TargetName } from "../../support/index.js";

const RULES = resolve(import.meta.dirname, "../../../contrib/prometheus/alerts.yml");

/** Values of series over 100 minutes, by name and labels. Time begins at 0 there. */
type Series = Readonly<Record<string, string | number>>;

const DAY = 86_400;
/** The instance d has the ID of c. */
const NAMES = ["a", "b", "c", "d"];

/** The samples of a member. @param n from 1 on */
function seriesOf(n: number, changes: Series): Series {
  const instance = `instance="${NAMES[n - 1]}"`;
  const id = Math.min(n, 3);
  const all: Record<string, string | number> = {
    up: 1,
    [`etcd_server_id{server_id="${id}"}`]: 1,
    'etcd_server_version{server_version="3.7.4"}': 1,
    'etcd_build_info{build="1"}': 1,
    'etcd_cluster_version{cluster_version="3.7"}': 1,
    etcd_server_has_leader: 1,
    etcd_server_is_learner: 0,
    etcd_server_proposals_committed_total: 9000,
    etcd_server_proposals_applied_total: 9000,
    etcd_server_proposals_pending: 0,
    etcd_server_proposals_failed_total: 0,
    etcd_server_leader_changes_seen_total: 1,
    etcd_server_quota_backend_bytes: 2e9,
    etcd_mvcc_db_total_size_in_bytes: 1e9,
    etcd_mvcc_db_total_size_in_use_in_bytes: 9e8,
    etcd_debugging_mvcc_current_revision: 500,
    etcd_debugging_mvcc_compact_revision: 100,
    etcd_disk_full: 0,
    etcd_disk_files_lost: 0,
    // This is less than a tenth, but more than the quota.
    'etcd_disk_bytes{directory="data"}': 1e12,
    'etcd_disk_bytes_free{directory="data"}': 5e10,
    etcd_clock_timestamp_seconds: "0+60",
    process_start_time_seconds: 0,
    os_fd_used: 10,
    os_fd_limit: 1000,
    'etcd_certificate_expiry_timestamp_seconds{kind="certificate",side="server"}': 90 * DAY,
    'grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="KV"}': "0+100",
    ...Object.fromEntries([1, 2, 3].map((one) => [`etcd_network_known_peers{Remote="${one}"}`, 1])),
    ...Object.fromEntries(
      [1, 2, 3].flatMap((one) => (one === id ? [] : [[`etcd_network_active_peers{Remote="${one}"}`, 1]])),
    ),
    ...changes,
  };
  const last = (name: string, value: string | number): string | number => {
    if (changes === PENDING || (changes === GONE && name !== "up")) return `${value}x20 stale _`;
    if (!("restart" in changes) || String(value).includes(" ")) return value;
    return `${value}x${changes["restart"]} stale ${value}`;
  };
  const labelled = Object.entries(all).map(([name, value]) => [
    name.includes("{") ? name.replace("{", `{job="etcd",${instance},`) : `${name}{job="etcd",${instance}}`,
    last(name, value),
  ]);
  return Object.fromEntries(labelled);
}

/** A member that ends after 20 minutes, and all of its series with it. */
const GONE: Series = { up: "1x20 0" };
/** A member whose target disappears after 20 minutes, like a pod that cannot be scheduled. */
const PENDING: Series = {};
/** A member that is started again, two minutes after the one before. */
const restarted = (id: number): Series => {
  const restart = 20 + 2 * id;
  const clock = `0+60x${restart} stale ${60 * (restart + 2)}+60`;
  return { restart, up: `1x${restart} 0 1`, etcd_clock_timestamp_seconds: clock };
};
/** Others do not hear these any more. */
const missing = (...ids: readonly number[]): Series =>
  Object.fromEntries(ids.map((id) => [`etcd_network_active_peers{Remote="${id}"}`, 0]));
const alarm = (type: string): Series => ({
  [`etcd_debugging_server_alarms{alarm_type="${type}",server_id="3"}`]: 1,
});
/** Each time 1.5 s. */
const slow = (histogram: string, labels = ""): Series => ({
  [`${histogram}_sum${labels}`]: "0+90",
  [`${histogram}_count${labels}`]: "0+60",
});
const MISMATCH: Series = { ...missing(3), 'etcd_network_peer_certificate_mismatch{Remote="3"}': 1 };
const LEADERLESS: Series = { etcd_server_has_leader: 0 };
const FULL: Series = {
  etcd_mvcc_db_total_size_in_bytes: 1.9e9,
  etcd_mvcc_db_total_size_in_use_in_bytes: 1.8e9,
};
const expiry = (days: number): Series => ({
  'etcd_certificate_expiry_timestamp_seconds{kind="authority",side="peer"}': days * DAY,
});
const backups = (newest: string | number, failures: number): Series => ({
  etcd_backup_interval_seconds: 600,
  etcd_backup_last_success_timestamp_seconds: newest,
  etcd_backup_failures_total: failures,
});

/** The member a is the only voter, and b and c are standbys. */
const standbys = (lag: number): Series => ({
  'etcd_server_standby{server_id="2"}': 1,
  'etcd_server_standby{server_id="3"}': 1,
  'etcd_server_standby_lag_seconds{server_id="3"}': lag,
});
const LEARNER: Series = { etcd_server_is_learner: 1 };
const history = (id: string): Series => ({ [`etcd_server_history{history_id="${id}"}`]: 1 });

/** What the members a, b and c have in place of the healthy series. */
const FAULTS: Readonly<Partial<Record<CauseName, readonly [Series, Series, Series]>>> = {
  EtcdNoQuorum: [{ ...LEADERLESS, ...missing(2, 3) }, GONE, GONE],
  EtcdSplitCluster: [{ ...history("a"), ...missing(3) }, history("a"), history("b")],
  EtcdStandbyBehind: [{ ...standbys(90), ...missing(3) }, { ...LEARNER, ...missing(3) }, GONE],
  EtcdNoTargets: [PENDING, PENDING, PENDING],
  EtcdNoLeader: [LEADERLESS, LEADERLESS, LEADERLESS],
  EtcdMemberDown: [missing(3), missing(3), GONE],
  EtcdMemberUnreachable: [{}, {}, GONE],
  EtcdMemberCutOff: [missing(3), missing(3), { ...LEADERLESS, ...missing(1, 2) }],
  EtcdPeersMissing: [{}, missing(3), missing(2)],
  EtcdMemberUnstarted: [
    { 'etcd_network_known_peers{Remote="4"}': 1, 'etcd_network_known_peers{Remote="5"}': 1 },
    {},
    {},
  ],
  EtcdWrongPeerURL: [{}, {}, { 'etcd_server_wrong_peer_urls{server_id="3",listed="a",advertised="b"}': 1 }],
  EtcdCertificateExpired: [{}, {}, expiry(0)],
  EtcdSharedCA: [{}, {}, { etcd_certificate_peer_port_accepts_clients: 1 }],
  EtcdCertificateEnds: [{}, {}, expiry(20)],
  EtcdDiskFull: [alarm("NOSPACE"), alarm("NOSPACE"), { ...alarm("NOSPACE"), etcd_disk_full: 1 }],
  EtcdNoSpace: [alarm("NOSPACE"), alarm("NOSPACE"), { ...alarm("NOSPACE"), ...FULL }],
  EtcdAlarmLeft: [alarm("NOSPACE"), alarm("NOSPACE"), alarm("NOSPACE")],
  EtcdCorrupt: [alarm("CORRUPT"), alarm("CORRUPT"), alarm("CORRUPT")],
  EtcdQuotaNearlyUsed: [{}, {}, FULL],
  EtcdFreeSpace: [{}, {}, { etcd_mvcc_db_total_size_in_use_in_bytes: 1e8 }],
  EtcdNeverCompacted: [{ etcd_debugging_mvcc_current_revision: 2e6 }, {}, {}],
  EtcdPrefixFull: [
    {},
    {},
    {
      'etcd_server_prefix_quota_used_bytes{prefix="/a/"}': 85,
      'etcd_server_prefix_quota_limit_bytes{prefix="/a/"}': 100,
    },
  ],
  EtcdPrefixQuotasUnenforced: [
    { 'etcd_server_prefix_quota_pattern_bytes{pattern="/a/"}': 5 },
    { 'etcd_server_prefix_quota_pattern_bytes{pattern="/a/"}': 5 },
    { 'etcd_server_prefix_quota_pattern_bytes{pattern="/a/"}': 9 },
  ],
  EtcdPrefixQuotasUncompacted: [{}, {}, { etcd_server_prefix_quota_lacks_compaction: 1 }],
  EtcdQuotasDiffer: [{}, {}, { etcd_server_quota_backend_bytes: 4e9 }],
  EtcdKeysFillMemory: [{ etcd_server_memory_keys_ratio: 0.79 }, {}, { etcd_server_memory_keys_ratio: 0.8 }],
  EtcdMemoryPressure: [
    { etcd_server_memory_pressure_level: 1 },
    {},
    { etcd_server_memory_pressure_level: 2 },
  ],
  EtcdMemberLags: [{}, {}, { etcd_server_proposals_applied_total: "2000+1" }],
  EtcdWritesStuck: [{ etcd_server_writes_stuck: 1, etcd_server_is_leader: 1 }, {}, {}],
  EtcdMemberStalled: [{}, {}, { etcd_server_proposals_applied_total: 2000 }],
  EtcdDiskHung: [
    {},
    {},
    { etcd_disk_wal_write_pending_seconds: "0+60", etcd_server_proposals_applied_total: 2000 },
  ],
  EtcdInodesExhausted: [{}, {}, { 'etcd_disk_inodes_free{directory="data"}': 0, etcd_disk_full: 1 }],
  EtcdDiskNearlyFull: [{}, {}, { 'etcd_disk_bytes_free{directory="data"}': 1e9 }],
  EtcdFilesLost: [{}, {}, { etcd_disk_files_lost: 1 }],
  EtcdWrongCA: [MISMATCH, MISMATCH, GONE],
  EtcdLeaseLeak: [{}, {}, { etcd_debugging_lease_without_keys: "0+1000" }],
  EtcdWatcherLeak: [
    {},
    {},
    { etcd_debugging_mvcc_watcher_total: "0+1000", etcd_debugging_mvcc_watch_stream_total: 2 },
  ],
  EtcdSlowLog: [{}, {}, slow("etcd_disk_wal_fsync_duration_seconds")],
  EtcdSlowDatabase: [{}, {}, slow("etcd_disk_backend_commit_duration_seconds")],
  EtcdSlowLink: [{}, {}, slow("etcd_network_peer_round_trip_time_seconds", '{To="1"}')],
  EtcdClock: [{}, {}, { etcd_clock_timestamp_seconds: "600+60" }],
  EtcdNoBackup: [backups(0, 3), {}, {}],
  EtcdArchiveBehind: [{ etcd_backup_archive_lag_seconds: 90 }, {}, {}],
  EtcdBackupsUnmanaged: [{ etcd_backup_unmanaged: 24 }, {}, {}],
  EtcdBackupOld: [backups(1, 3), {}, {}],
  EtcdVersionsDiffer: [{}, {}, { 'etcd_build_info{build="1"}': "_", 'etcd_build_info{build="2"}': 1 }],
  EtcdDowngradeUnfinished: [1, 2, 3].map(() => ({
    'etcd_cluster_version{cluster_version="3.7"}': "_",
    'etcd_cluster_version{cluster_version="3.6"}': 1,
  })) as unknown as [Series, Series, Series],
  EtcdEvenSize: [
    { 'etcd_network_known_peers{Remote="4"}': 1, 'etcd_network_active_peers{Remote="4"}': 1 },
    {},
    {},
  ],
  EtcdLearnerReady: [{}, {}, { etcd_server_is_learner: 1 }],
  EtcdFileDescriptors: [{}, {}, { os_fd_used: 900 }],
  EtcdProposalsPending: [{}, {}, { etcd_server_proposals_pending: 2000 }],
  EtcdGreedyClient: [
    { etcd_server_busiest_client_load_ratio: 1 },
    {},
    { etcd_server_busiest_client_load_ratio: 0.9, 'etcd_server_fair_queue_requests{type="write"}': 5000 },
  ],
  EtcdLeaderChanges: [{}, {}, { etcd_server_leader_changes_seen_total: "0+1" }],
  EtcdProposalsFail: [{}, {}, { etcd_server_proposals_failed_total: "0+1" }],
  EtcdAuditLogStalled: [{}, {}, { etcd_audit_log_stalled_seconds: 90 }],
  EtcdAuditLogDeleted: [{}, {}, { etcd_audit_log_deleted_timestamp_seconds: "1+60" }],
  EtcdAuditLinesDropped: [{}, {}, { etcd_audit_log_dropped_lines_total: "0+1" }],
  EtcdCallsFail: [
    {},
    {},
    { 'grpc_server_handled_total{grpc_code="Unavailable",grpc_method="Put",grpc_service="KV"}': "0+50" },
  ],
};

function promtool(...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync("promtool", args, { encoding: "utf8" });
  return status === 0 ? "" : stdout + stderr;
}

/** Series of a fault, and the alerts that fire in the end, or that have ever fired. */
function testOf(
  name: string,
  faults: readonly Series[],
  expected: readonly string[],
  alerts = 'ALERTS{alertstate="firing"}',
): object {
  const series = faults.flatMap((changes, i) => Object.entries(seriesOf(i + 1, changes)));
  return {
    name,
    interval: "1m",
    input_series: series.map(([series, value]) => ({ series, values: valuesOf(String(value)) })),
    promql_expr_test: [
      {
        expr: `group by (alertname) (${alerts})`,
        eval_time: "95m",
        exp_samples: expected.map((alertname) => ({ labels: `{alertname="${alertname}"}`, value: 1 })),
      },
    ],
  };
}

/** The last value goes on to the end. */
function valuesOf(text: string): string {
  const [last, ...earlier] = text.split(" ").reverse();
  return [...earlier.reverse(), `${last}x100`].join(" ");
}

/** What promtool finds wrong. */
function evaluate(interval: string, tests: readonly object[]): string {
  const folder = mkdtempSync(join(tmpdir(), "etcd-alerts-"));
  const file = join(folder, "test.yml");
  try {
    const all = { rule_files: [RULES], evaluation_interval: interval, tests };
    writeFileSync(file, stringify(all, { lineWidth: 0 }));
    return promtool("test", "rules", file);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test.runIf(have("prometheus"))("each alert fires for its fault, and no other one does", () => {
  expect(Object.keys(FAULTS).sort()).toEqual([...new Set(ALERTS.map(({ alert }) => alert))].sort());
  expect(promtool("check", "rules", RULES)).toBe("");
  const tests = Object.entries(FAULTS).map(([name, faults]) => testOf(name, faults, [name]));
  expect(evaluate("5m", tests)).toBe("");
});

test.runIf(have("prometheus"))("no alert fires during a rolling restart", () => {
  const ever = 'last_over_time(ALERTS{alertstate="firing"}[95m])';
  const [a, b, c] = [1, 2, 3].map(restarted);
  const silent = testOf("the last one is silent from then on", [a, b, GONE], ["EtcdMemberUnreachable"], ever);
  expect(evaluate("1m", [testOf("restarts", [a, b, c], [], ever), silent])).toBe("");
});

test.runIf(have("prometheus"))(
  "keys that fill the memory are critical once they take all that is left for them",
  () => {
    const critical = 'ALERTS{alertstate="firing", severity="critical"}';
    const at = (ratio: number, expected: readonly string[]): object =>
      testOf(String(ratio), [{}, {}, { etcd_server_memory_keys_ratio: ratio }], expected, critical);
    expect(evaluate("5m", [at(0.99, []), at(1, ["EtcdKeysFillMemory"])])).toBe("");
  },
);

test.runIf(have("prometheus"))("a member without a target counts as down", () => {
  const tests = [
    testOf("one", [missing(3), missing(3), PENDING], ["EtcdMemberDown"]),
    testOf("two", [{ ...LEADERLESS, ...missing(2, 3) }, PENDING, PENDING], ["EtcdNoQuorum"]),
    testOf("at another address", [{}, {}, PENDING, {}], []),
  ];
  expect(evaluate("5m", tests)).toBe("");
});

test.runIf(have("prometheus"))("a standby alerts only by its lag, and two leaders are a split", () => {
  const far = (to: number): Series => slow("etcd_network_peer_round_trip_time_seconds", `{To="${to}"}`);
  const leader = { etcd_server_is_leader: 1 };
  const tests = [
    testOf("distant", [{ ...standbys(0.3), ...far(3) }, LEARNER, { ...LEARNER, ...far(1) }], []),
    testOf("partitioned", [standbys(90), LEARNER, { ...LEARNER, ...LEADERLESS }], ["EtcdStandbyBehind"]),
    testOf("two leaders", [leader, {}, leader], ["EtcdSplitCluster"]),
  ];
  expect(evaluate("5m", tests)).toBe("");
});

test.runIf(have("prometheus"))("a learner that reports a leader does not count toward the quorum", () => {
  const stale = { ...LEARNER, ...missing(1), etcd_server_proposals_applied_total: 8000 };
  const known = {
    ...missing(2, 3),
    'etcd_server_known_learners{server_id="2"}': 1,
    'etcd_server_known_learners{server_id="3"}': 1,
  };
  const tests = [
    testOf("the voter is down", [GONE, stale, stale], ["EtcdNoQuorum"]),
    testOf("the voter has no target", [PENDING, stale, stale], ["EtcdNoQuorum"]),
    testOf("the voter has no leader", [LEADERLESS, stale, stale], ["EtcdNoLeader"]),
    testOf("the learners are partitioned", [missing(2, 3), stale, stale], ["EtcdMemberCutOff"]),
    testOf("the learners never ran", [{ ...LEADERLESS, ...known }], ["EtcdMemberUnstarted", "EtcdNoLeader"]),
  ];
  expect(evaluate("5m", tests)).toBe("");
});

test.runIf(have("prometheus"))(
  "an alert has the remedy of the deployment, even if all members are down",
  () => {
    const tests = DEPLOYMENTS.map((kind) => {
      const series = NAMES.slice(0, 3).flatMap((name) => {
        const labels = `job="etcd",instance="${name}"`;
        return [
          { series: `up{${labels}}`, values: "1x2 0x10" },
          { series: `etcd_server_deployment{${labels},kind="${kind}"}`, values: "1x2 stale" },
          {
            series: `etcd_server_proposals_committed_total{${labels}}`,
            values: `${name === "b" ? 9 : 8}x2 stale`,
          },
        ];
      });
      const params = { down: "a, b, c", survivor: "b", index: "9", role: "" };
      const { cause: summary, risk, remedy, section: guide } = adviceFor("EtcdNoQuorum", params, kind);
      const alert = {
        exp_labels: { job: "etcd", severity: "critical" },
        exp_annotations: { summary, risk, remedy, guide },
      };
      const alert_rule_test = [{ eval_time: "10m", alertname: "EtcdNoQuorum", exp_alerts: [alert] }];
      return { name: kind, interval: "1m", input_series: series, alert_rule_test };
    });
    expect(evaluate("1m", tests)).toBe("");
  },
);

/** What promtool finds wrong with a member's metrics. */
async function complaints(target: TargetName): Promise<string[]> {
  const member = newMember(target);
  try {
    await member.start();
    const input = await (await fetch(`http://${member.endpoint}/metrics`)).text();
    const { stderr } = spawnSync("promtool", ["check", "metrics"], { input, encoding: "utf8" });
    return stderr.trim().split("\n");
  } finally {
    await member.destroy();
  }
}

test.runIf(have("prometheus") && have("reference"))(
  "promtool finds nothing wrong with the metrics that it does not find in Go's",
  async () => {
    const there = await complaints("reference");
    expect((await complaints("process")).filter((line) => !there.includes(line))).toEqual([]);
  },
);
