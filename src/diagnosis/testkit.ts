// Builds the metrics and probe results of a healthy three-member cluster, for the tests of fault detection. A
// test then changes a few metrics to produce a fault.

import { type ClusterFacts, type MemberFacts, metricsIn } from "./facts.js";

/** 1 January 2027, in Unix milliseconds. */
export const NOW = 1_798_761_600_000;
export const SECONDS = NOW / 1000;
const DAY = 86_400;

/** Lines that replace those of a healthy member's metrics; null removes a line. */
export type Changes = Readonly<Record<string, number | null>>;

function page(id: number, changes: Changes): string {
  const others = [1, 2, 3].filter((one) => one !== id);
  const lines: Record<string, number | null> = {
    [`etcd_server_id{server_id="${id}"}`]: 1,
    'etcd_server_version{server_version="3.7.4"}': 1,
    'etcd_build_info{build="0.1.0+a"}': 1,
    'etcd_cluster_version{cluster_version="3.7"}': 1,
    etcd_server_has_leader: 1,
    etcd_server_is_leader: Number(id === 1),
    etcd_server_is_learner: 0,
    etcd_server_proposals_committed_total: 9000,
    etcd_server_proposals_applied_total: 9000,
    etcd_server_quota_backend_bytes: 2 ** 31,
    etcd_mvcc_db_total_size_in_bytes: 1e9,
    etcd_mvcc_db_total_size_in_use_in_bytes: 9e8,
    etcd_debugging_mvcc_current_revision: 500,
    etcd_debugging_mvcc_compact_revision: 100,
    etcd_disk_full: 0,
    etcd_clock_timestamp_seconds: SECONDS,
    os_fd_used: 50,
    os_fd_limit: 1000,
    process_start_time_seconds: SECONDS - 7200,
    'etcd_certificate_expiry_timestamp_seconds{kind="certificate",side="server"}': SECONDS + 90 * DAY,
  };
  for (const other of others) {
    lines[`etcd_network_active_peers{Local="${id}",Remote="${other}"}`] = 1;
    lines[`etcd_network_peer_missing_since_timestamp_seconds{Local="${id}",Remote="${other}"}`] = 0;
    lines[`etcd_network_peer_round_trip_recent_seconds{To="${other}"}`] = 0.01;
  }
  for (const one of [1, 2, 3]) lines[`etcd_network_known_peers{Local="${id}",Remote="${one}"}`] = 1;
  const all = Object.entries({ ...lines, ...changes });
  return all.flatMap(([name, value]) => (value === null ? [] : `${name} ${value}\n`)).join("");
}

export function member(id: number, changes: Changes = {}, more: Partial<MemberFacts> = {}): MemberFacts {
  const host = `10.0.0.${id}`;
  return {
    id: String(id),
    name: `m${id}`,
    clientUrls: [`http://${host}:2379`],
    peerUrls: [`http://${host}:2380`],
    isLearner: false,
    isUnstarted: false,
    endpoint: `${host}:2379`,
    failure: "",
    metrics: metricsIn(page(id, changes)),
    clockAheadMs: 0,
    readFailure: "",
    ...more,
  };
}

export const silent = (id: number, failure = "connection refused"): MemberFacts =>
  member(id, {}, { failure, metrics: {}, readFailure: failure });
export const missing = (...ids: number[]): Changes =>
  Object.fromEntries(
    [1, 2, 3].flatMap((local) =>
      ids.flatMap((id) => [
        [`etcd_network_active_peers{Local="${local}",Remote="${id}"}`, 0],
        [`etcd_network_peer_missing_since_timestamp_seconds{Local="${local}",Remote="${id}"}`, SECONDS - 100],
      ]),
    ),
  );

export function cluster(...members: readonly MemberFacts[]): ClusterFacts {
  return { nowMs: NOW, members };
}

/** A cluster in which only the third member has changed metrics. */
export const third = (changes: Changes, more?: Partial<MemberFacts>): ClusterFacts =>
  cluster(member(1), member(2), member(3, changes, more));
export const all = (changes: Changes): ClusterFacts => cluster(...[1, 2, 3].map((id) => member(id, changes)));
export const noSpace = (id: number | string): Changes => ({
  [`etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="${id}"}`]: 1,
});
export const corrupt = (id: number | string): Changes => ({
  [`etcd_debugging_server_alarms{alarm_type="CORRUPT",server_id="${id}"}`]: 1,
});
export const average = (name: string, seconds: number): Changes => ({
  [`${name}_sum`]: 200 * seconds,
  [`${name}_count`]: 200,
});
export const backups = (newest: number, failures: number): Changes => ({
  etcd_backup_interval_seconds: 3600,
  etcd_backup_last_success_timestamp_seconds: newest,
  etcd_backup_failures_total: failures,
});
export const expiry = (side: string, kind: string, inDays: number): Changes => ({
  [`etcd_certificate_expiry_timestamp_seconds{kind="${kind}",side="${side}"}`]: SECONDS + inDays * DAY,
});
export const LEADERLESS = { etcd_server_has_leader: 0, etcd_server_is_leader: 0 };
export const FULL = {
  etcd_mvcc_db_total_size_in_bytes: 2.2e9,
  etcd_mvcc_db_total_size_in_use_in_bytes: 2.1e9,
};

export const inodes = (free: number): Changes => ({
  'etcd_disk_inodes{directory="data"}': 100_000,
  'etcd_disk_inodes_free{directory="data"}': free,
});
/** Member `from` cannot establish TLS with the members `to`. */
export const mismatch = (from: number, ...to: number[]): Changes =>
  Object.fromEntries(
    to.map((id) => [`etcd_network_peer_certificate_mismatch{Local="${from}",Remote="${id}"}`, 1]),
  );
