// Rules about alarms, disk space, the space quota, compaction, and whether the members hold the same data.

import { figureOf, type MemberFacts } from "../facts.js";
import type { Alarm } from "../situation.js";
import { percent, size } from "../texts.js";
import { perMember, type Rules } from "./rule.js";

/** Fractions of the space quota. */
const QUOTA_WARNING = 0.8;
const QUOTA_CRITICAL = 0.95;
/** Less unused space in a database file is not worth a defragmentation. */
const UNUSED_BYTES_MIN = 200e6;
const UNCOMPACTED_REVISIONS_MAX = 1_000_000;
/** The member id in a CORRUPT alarm when the leader could not tell which member differs. */
const UNKNOWN_MEMBER = "0";

export const STORAGE_RULES = {
  EtcdCorrupt: ({ alarms }) =>
    alarms
      .filter((alarm) => reasonFor(alarm) === "corruption")
      .map(({ member }) => ({ params: { id: member?.id ?? "ID" }, member })),

  EtcdDiskFull: ({ alarms }) =>
    alarms.filter((alarm) => reasonFor(alarm) === "disk").map(({ member }) => ({ params: {}, member })),

  EtcdNoSpace: ({ alarms, revision, members }) =>
    alarms
      .filter((alarm) => reasonFor(alarm) === "quota")
      .map(({ member }) => ({ params: { revision: String(revision) }, member, others: members })),

  EtcdAlarmLeft: ({ alarms }) =>
    alarms
      .filter((alarm) => reasonFor(alarm) === "none")
      .map(({ type, member }) => {
        const why = member === undefined ? "the member was replaced" : "there is enough free space";
        return { params: { alarm: type, why }, member };
      }),

  EtcdQuotaNearlyUsed: perMember((member, { revision }) => {
    const share = quotaShare(member);
    if (share === undefined || share < QUOTA_WARNING) return undefined;
    const severity = share < QUOTA_CRITICAL ? "warning" : "critical";
    return { params: { share: percent(share), revision: String(revision) }, severity };
  }),

  EtcdFreeSpace: perMember((member) => {
    const bytes = figureOf(member, "etcd_mvcc_db_total_size_in_bytes") ?? 0;
    const unused = bytes - (figureOf(member, "etcd_mvcc_db_total_size_in_use_in_bytes") ?? bytes);
    if (unused < UNUSED_BYTES_MIN || unused < bytes / 2) return undefined;
    return { params: { free: size(unused), endpoint: member.endpoint } };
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
    return distinct.size > compactions.size ? [{ params: {} }] : [];
  },
} satisfies Rules;

/** Why an alarm is active. "none" means that its cause is gone, and only the alarm remains. */
function reasonFor({ id, type, member }: Alarm): "corruption" | "disk" | "quota" | "none" {
  if (type === "CORRUPT") return member !== undefined || id === UNKNOWN_MEMBER ? "corruption" : "none";
  if (member === undefined) return "none";
  if (figureOf(member, "etcd_disk_full") === 1) return "disk";
  const share = quotaShare(member);
  return share !== undefined && share < QUOTA_WARNING ? "none" : "quota";
}

/** The fraction of its quota that a member's database uses; undefined if it has no quota. */
function quotaShare(member: MemberFacts): number | undefined {
  const quota = figureOf(member, "etcd_server_quota_backend_bytes") ?? 0;
  return quota > 0 ? (figureOf(member, "etcd_mvcc_db_total_size_in_bytes") ?? 0) / quota : undefined;
}
