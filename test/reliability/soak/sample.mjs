// Measures what a member of the soak uses. It needs Linux.

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { memory } from "../../../tools/bench/endpoints.mjs";

/** @typedef {import("./cluster.mjs").Member} Member */

const TIMEOUT_MS = 120_000;
/** These labels have a fixed set of values, some of which first appear with a rare event. */
const BOUNDED_LABEL = /\b(?:grpc_code|le)="[^"]*"/g;

/** @param {Member} member @returns {Promise<import("./judge.mjs").Figures>} */
export async function measure(member) {
  const { env, directory } = member;
  const { pid } = member.process.child;
  const heap = await probe(member, "/");
  const metrics = await metricsOf(member);
  const wal = bytesIn(join(env.ETCD_DATA_DIR, "member/wal"));
  const open = readdirSync(`/proc/${pid}/fd`).flatMap(
    (fd) => statSync(`/proc/${pid}/fd/${fd}`, { throwIfNoEntry: false }) ?? [],
  );
  return {
    ...heap,
    anonymous: memory(pid).anonymous,
    descriptors: open.length,
    series: new Set([...metrics.keys()].map((name) => name.replace(BOUNDED_LABEL, ""))).size,
    wal,
    data: bytesIn(env.ETCD_DATA_DIR, "wal"),
    audit: bytesIn(join(directory, "audit")),
    backups: bytesIn(env.ETCD_BACKUP_DIR),
    sockets: open.filter((stats) => stats.isSocket()).length,
    allSeries: metrics.size,
    isLeader: metrics.get("etcd_server_is_leader"),
    cpuSeconds: metrics.get("process_cpu_seconds_total"),
    compactRevision: metrics.get("etcd_debugging_mvcc_compact_revision"),
    auditLines: metrics.get("etcd_audit_log_lines_total"),
    backupTime: metrics.get("etcd_backup_last_success_timestamp_seconds"),
    archiveTime: metrics.get("etcd_backup_archive_complete_timestamp_seconds"),
  };
}

/**
 * @param {Member} member
 * @param {string} path see probed-etcd.mjs
 * @returns {Promise<Record<string, number>>}
 */
export async function probe({ env }, path) {
  return JSON.parse(await get(`http://127.0.0.1:${env.SOAK_PROBE_PORT}${path}`));
}

/** @param {Member} member @returns {Promise<Map<string, number>>} by name and labels */
export async function metricsOf({ env }) {
  const text = await get(`${env.ETCD_LISTEN_METRICS_URLS}/metrics`);
  return new Map([...text.matchAll(/^(\w.*) (\S+)$/gm)].map(([, name, value]) => [name, Number(value)]));
}

/** @param {string} url @returns {Promise<string>} */
async function get(url) {
  const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!response.ok) throw new Error(`${url} responds with status ${response.status}`);
  return response.text();
}

/** @param {string} path @param {string} [except] a name to leave out @returns {number} */
function bytesIn(path, except) {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (!stats?.isDirectory()) return stats?.size ?? 0;
  return readdirSync(path)
    .filter((name) => name !== except)
    .reduce((sum, name) => sum + bytesIn(join(path, name), except), 0);
}
