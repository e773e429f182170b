// The rules by which `etcdctl doctor` and the web console check --prefix-quotas.

import { figureOf, samplesOf } from "../facts.js";
import { percent } from "../texts.js";
import { perMember, type Rules } from "./rule.js";
import { QUOTA_CRITICAL, QUOTA_WARNING } from "./storage.js";

const PATTERNS = "etcd_server_prefix_quota_pattern_bytes";

export const PREFIX_QUOTA_RULES = {
  EtcdPrefixFull({ responding }) {
    const shares = new Map<string, number>();
    for (const member of responding) {
      const limits = samplesOf(member, "etcd_server_prefix_quota_limit_bytes");
      for (const { labels, value } of samplesOf(member, "etcd_server_prefix_quota_used_bytes")) {
        const limit = limits.find((one) => one.labels.prefix === labels.prefix)?.value;
        if (limit !== undefined && value >= QUOTA_WARNING * limit)
          shares.set(labels.prefix, Math.max(value / limit, shares.get(labels.prefix) ?? 0));
      }
    }
    return [...shares].map(([prefix, share]) => ({
      params: { prefix, share: percent(share) },
      severity: share < QUOTA_CRITICAL ? "warning" : "critical",
    }));
  },

  EtcdPrefixQuotasUnenforced: perMember((member, { responding }) => {
    if (member.metricsFailure !== undefined) return undefined;
    const own = samplesOf(member, PATTERNS);
    const enforcesAll = responding
      .flatMap((other) => samplesOf(other, PATTERNS))
      .every(({ labels, value }) =>
        own.some((one) => one.labels.pattern === labels.pattern && one.value <= value),
      );
    return enforcesAll ? undefined : { params: {} };
  }),

  EtcdPrefixQuotasUncompacted: ({ responding }) =>
    responding.some((one) => figureOf(one, "etcd_server_prefix_quota_lacks_compaction") === 1)
      ? [{ params: {} }]
      : [],
} satisfies Rules;
