// Counts how often members have saved a round trip, from their metrics. Members that are killed lose their
// counters, so a run samples them repeatedly, and the totals are lower bounds.

const METRICS = {
  reads: "etcd_server_read_indexes_immediate_total",
  commits: "etcd_server_proposals_committed_early_total",
} as const;

export type Shortcuts = Record<keyof typeof METRICS, number>;

/** Returns zeros for a program that has no shortcuts. */
export async function shortcutsOf(clientUrl: string): Promise<Shortcuts> {
  const response = await fetch(`${clientUrl}/metrics`, { signal: AbortSignal.timeout(10_000) });
  const text = await response.text();
  const value = (name: string): number => Number(new RegExp(`^${name} (.+)$`, "m").exec(text)?.[1] ?? 0);
  return { reads: value(METRICS.reads), commits: value(METRICS.commits) };
}

export function describeShortcuts({ reads, commits }: Shortcuts): string {
  return `shortcuts: at least ${reads} immediate read indexes and ${commits} early commits`;
}

/** Samples the members every second, until the returned function is called for the totals. */
export function countShortcuts(clientUrls: () => Iterable<string>): () => Shortcuts {
  const totals = { reads: 0, commits: 0 };
  const previous = new Map<string, Shortcuts>();
  const asked = new Set<string>();
  const sample = async (url: string): Promise<void> => {
    asked.add(url);
    // The member may be down or paused.
    const now = await shortcutsOf(url).catch(() => undefined);
    asked.delete(url);
    if (now === undefined) return;
    for (const name of ["reads", "commits"] as const) {
      const before = previous.get(url)?.[name] ?? 0;
      totals[name] += now[name] >= before ? now[name] - before : now[name];
    }
    previous.set(url, now);
  };
  const timer = setInterval(() => {
    for (const url of clientUrls()) if (!asked.has(url)) void sample(url);
  }, 1000).unref();
  return () => {
    clearInterval(timer);
    return totals;
  };
}
