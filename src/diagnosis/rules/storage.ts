// The rules by which `etcdctl doctor` and the web console check storage: alarms, hung and full disks, the
// space quota, compaction, and whether the members hold the same data.

import { duration, size } from "#text";
import { figureOf, type MemberFacts, quotaShare, samplesOf } from "../facts.js";
import type { Alarm } from "../situation.js";
import { percent } from "../texts.js";
import { perMember, type Rules } from "./rule.js";

/** Fractions of the space quota. */
export const QUOTA_WARNING = 0.8;
export const QUOTA_CRITICAL = 0.95;
/** A disk counts as hung once a write has been pending for this long. */
const WAL_PENDING_SECONDS_MAX = 2;
const COMMIT_PENDING_SECONDS_MAX = 5;
/** A member needs a few inodes at a time, for WAL segments, snapshots and temporary files. */
const FREE_INODES_MIN = 16;
const FREE_INODES_SHARE_MIN = 0.01;
const FREE_BYTES_SHARE_MIN = 0.1;
/** Less unused space in a database file is not worth a defragmentation. */
const UNUSED_BYTES_MIN = 200e6;
const UNCOMPACTED_REVISIONS_MAX = 1_000_000;
/** The member id in a CORRUPT alarm when the leader could not tell which member differs. */
const UNKNOWN_MEMBER = "0";

export const STORAGE_RULES = {
  EtcdCorrupt: ({ alarms, members }) =>
    alarms
      .filter((alarm) => reasonFor(alarm, members) === "corruption")
      .map(({ member }) => ({ params: { id: member?.id ?? "ID" }, member, others: members })),

  EtcdDiskHung: perMember((member, { facts }) => {
    const wal = figureOf(member, "etcd_disk_wal_write_pending_seconds") ?? 0;
    const commit = figureOf(member, "etcd_disk_backend_commit_pending_seconds") ?? 0;
    if (wal <= WAL_PENDING_SECONDS_MAX && commit <= COMMIT_PENDING_SECONDS_MAX) return undefined;
    const [write, seconds] = wal > WAL_PENDING_SECONDS_MAX ? ["WAL write", wal] : ["database commit", commit];
    return { params: { write, time: duration(seconds) }, sinceMs: facts.nowMs - seconds * 1000 };
  }),

  EtcdInodesExhausted: perMember((member) => {
    const totals = samplesOf(member, "etcd_disk_inodes");
    const scarce = samplesOf(member, "etcd_disk_inodes_free").find(({ labels, value }) => {
      const total = totals.find((one) => one.labels.directory === labels.directory)?.value ?? 0;
      return value < Math.max(FREE_INODES_MIN, FREE_INODES_SHARE_MIN * total);
    });
    if (scarce === undefined) return undefined;
    const params = { directory: scarce.labels.directory, free: String(scarce.value) };
    return { params, severity: scarce.value < FREE_INODES_MIN ? "critical" : "warning" };
  }),

  // A member with scarce inodes may lack space as well, so only having none left explains this finding away.
  EtcdDiskFull: perMember((member) => {
    const hasInodes = samplesOf(member, "etcd_disk_inodes_free").every(({ value }) => value > 0);
    const isFull = figureOf(member, "etcd_disk_full") === 1 || member.diskFault === "full";
    return isFull && hasInodes ? { params: {} } : undefined;
  }),

  // On a large disk, a small share is still enough for a database that has reached its quota.
  EtcdDiskNearlyFull: perMember((member) => {
    const totals = samplesOf(member, "etcd_disk_bytes");
    const quota = figureOf(member, "etcd_server_quota_backend_bytes") ?? 0;
    const scarce = samplesOf(member, "etcd_disk_bytes_free").find(({ labels, value }) => {
      const total = totals.find((one) => one.labels.directory === labels.directory)?.value ?? 0;
      return value < FREE_BYTES_SHARE_MIN * total && (quota <= 0 || value < quota);
    });
    return scarce && { params: { directory: scarce.labels.directory, free: size(scarce.value) } };
  }),

  EtcdFilesLost: perMember(({ diskFault, endpoint }) =>
    diskFault === "lost files" ? { params: { endpoint } } : undefined,
  ),

  EtcdNoSpace: ({ alarms, revision, members }) =>
    alarms
      .filter((alarm) => reasonFor(alarm, members) === "quota")
      .map(({ member }) => ({ params: { revision: String(revision) }, member, others: members })),

  EtcdAlarmLeft: ({ alarms, members }) =>
    alarms
      .filter((alarm) => reasonFor(alarm, members) === "none")
      .map(({ type, member }) => ({ params: { alarm: type, why: whyLeft(member) }, member })),

  EtcdQuotaNearlyUsed: perMember((member, { revision }) => {
    const share = quotaShare(member);
    if (share === undefined || share < QUOTA_WARNING) return undefined;
    const severity = share < QUOTA_CRITICAL ? "warning" : "critical";
    return { params: { share: percent(share), revision: String(revision) }, severity };
  }),

  EtcdFreeSpace: perMember((member, { standbys }) => {
    // Of the learners, only a standby can be defragmented, and the login for that needs a voter.
    if (member.isLearner && !standbys.includes(member)) return undefined;
    const bytes = figureOf(member, "etcd_mvcc_db_total_size_in_bytes") ?? 0;
    const unused = bytes - (figureOf(member, "etcd_mvcc_db_total_size_in_use_in_bytes") ?? bytes);
    if (unused < UNUSED_BYTES_MIN || unused < bytes / 2) return undefined;
    return { params: { free: size(unused), endpoint: member.isLearner ? "" : member.endpoint } };
  }),

  EtcdNeverCompacted(situation) {
    const kept = situation.revision - situation.largest("etcd_debugging_mvcc_compact_revision");
    if (kept <= UNCOMPACTED_REVISIONS_MAX) return [];
    return [{ params: { kept: String(kept), revision: String(situation.revision) } }];
  },

  EtcdQuotasDiffer({ responding }) {
    const all = responding.map((one) => figureOf(one, "etcd_server_quota_backend_bytes") ?? 0);
    const quotas = [...new Set(all.filter((bytes) => bytes > 0))].sort((a, b) => a - b);
    return quotas.length < 2 ? [] : [{ params: { quotas: quotas.map(size).join(", ") } }];
  },

  EtcdDataDiffers({ responding }) {
    // Hashes are comparable only between members that were compacted at the same revision.
    const hashes = responding.flatMap(({ hash }) => hash ?? []);
    const distinct = new Set(hashes.map(({ hash, compactRevision }) => `${compactRevision} ${hash}`));
    const compactions = new Set(hashes.map(({ compactRevision }) => compactRevision));
    if (distinct.size > compactions.size) return [{ params: { point: "revision" } }];
    return responding.some(({ lacksWrites }) => lacksWrites) ? [{ params: { point: "Raft index" } }] : [];
  },
} satisfies Rules;

/** Why an alarm is active. "none" means that its cause is gone, and only the alarm remains. */
function reasonFor(
  { id, type, member }: Alarm,
  members: readonly MemberFacts[],
): "corruption" | "disk" | "quota" | "none" {
  if (type === "CORRUPT") return member !== undefined || id === UNKNOWN_MEMBER ? "corruption" : "none";
  if (member === undefined) return "none";
  if (figureOf(member, "etcd_disk_full") === 1) return "disk";
  // All members have the same data, so the others stand in for one that reports nothing.
  const shares = (quotaShare(member) === undefined ? members : [member]).flatMap(
    (one) => quotaShare(one) ?? [],
  );
  return shares.length > 0 && Math.max(...shares) < QUOTA_WARNING ? "none" : "quota";
}

function whyLeft(member: MemberFacts | undefined): string {
  if (member === undefined) return "the member was replaced";
  if (quotaShare(member) !== undefined) return "there is enough free space";
  return "the other members are far below their quota (check the disk of this one, which reports nothing)";
}
