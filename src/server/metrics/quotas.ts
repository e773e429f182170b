// The metrics of --prefix-quotas. Only the fullest prefixes have series, because clients choose how many there are.

import { NODE_CLOCK, quoteBytes } from "#base";
import { type EtcdConfig, parsePrefixQuotas } from "#config";
import type { QuotaUse } from "../quotas/quotas.js";
import type { Server } from "../server.js";
import type { MetricRows, Sample } from "./registry.js";

const PREFIXES_EXPORTED = 20;
/** A client that compacts, as Kubernetes does, is expected to do so at least this often. */
const COMPACTION_SECONDS_MAX = 3600;

export function quotaMetrics({ services: { quotas }, state, tasks }: Server, config: EtcdConfig): MetricRows {
  if (quotas === undefined) return {};
  const rules = parsePrefixQuotas(config.prefixQuotas).map(({ pattern, limitBytes }) => ({
    labels: { pattern: labelOf(pattern) },
    value: limitBytes,
  }));
  const byPrefix = (field: Exclude<keyof QuotaUse, "prefix">) => (): Sample[] =>
    quotas
      .fullest(PREFIXES_EXPORTED)
      .map((use) => ({ labels: { prefix: labelOf(use.prefix) }, value: use[field] }));
  const startedAt = NODE_CLOCK.wallTime() / 1000;
  const lacksCompaction = (): boolean => {
    // This mode waits for further revisions, which a full prefix cannot write.
    if (config.autoCompactionRetention > 0 && config.autoCompactionMode !== "revision") return false;
    const seconds = NODE_CLOCK.wallTime() / 1000 - Math.max(startedAt, tasks.compact.lastFinishedAt);
    return state.store.compactedRevision <= 0 || seconds > COMPACTION_SECONDS_MAX;
  };
  // biome-ignore format: a table, one metric a line
  return {
    gauges: [
      ["etcd_server_prefix_quota_pattern_bytes", "The limit of each pattern of --prefix-quotas.", () => rules],
      ["etcd_server_prefix_quota_used_bytes", "The space that the fullest prefixes use, including history.", byPrefix("usedBytes")],
      ["etcd_server_prefix_quota_limit_bytes", "The limits of the fullest prefixes.", byPrefix("limitBytes")],
      ["etcd_server_prefix_quota_lacks_compaction", "1 if periodic compaction is off, and nothing was compacted lately.", () => Number(lacksCompaction())],
    ],
    counters: [
      ["etcd_server_prefix_quota_rejected_total", "Writes to the fullest prefixes that their quotas have rejected.", byPrefix("rejected")],
    ],
  };
}

/** Escapes invisible characters and invalid UTF-8, so that different prefixes have different labels. */
function labelOf(prefix: Uint8Array): string {
  return quoteBytes(prefix).slice(1, -1);
}
