// While the web console is open, polls its server for the health and recent metrics of every member. The
// result also tells the rest of the page whether the server is reachable, and whether the cluster has a
// leader.

import { type Figures, figureOf, SAMPLES_MAX, type Sampled } from "#diagnosis";
import { credentials, events } from "./api.js";

const POLL_MS = 5000;
const RECONNECT_MS = 1500;
/** Without a deadline, a frozen server would leave its last "Healthy" on the screen. */
const DEADLINE_MS = 10_000;

/** Dispatches `change` after each poll. */
class Cluster extends EventTarget {
  members: readonly Sampled[] = [];
  /** Undefined until the first poll has finished. */
  isConnected: boolean | undefined;
  private timer = 0;

  constructor() {
    super();
    events.addEventListener("lost", () => {
      if (this.isConnected) void this.poll();
    });
  }

  async poll(): Promise<void> {
    clearTimeout(this.timer);
    try {
      const after = Math.max(0, ...this.members.flatMap(({ samples }) => samples.at(-1)?.at ?? 0));
      const response = await fetch(`samples?after=${after}`, {
        headers: credentials(),
        signal: AbortSignal.timeout(DEADLINE_MS),
      });
      if (!response.ok) throw new Error(await response.text());
      const { members } = (await response.json()) as { members: readonly Sampled[] };
      this.members = members.map((member) => {
        const known = this.members.find(({ endpoint }) => endpoint === member.endpoint);
        return { ...member, samples: [...(known?.samples ?? []), ...member.samples].slice(-SAMPLES_MAX) };
      });
      this.isConnected = true;
    } catch {
      this.isConnected = false;
    }
    this.dispatchEvent(new Event("change"));
    clearTimeout(this.timer);
    this.timer = window.setTimeout(() => this.poll(), this.isConnected ? POLL_MS : RECONNECT_MS);
  }

  /** Undefined if no voter reports it. A learner may report a leader that is long gone. */
  get hasLeader(): boolean | undefined {
    const responding = this.members.filter(
      (one) => one.failure === "" && figureOf(one, "etcd_server_is_learner") !== 1,
    );
    const values = responding.flatMap((one) => figureOf(one, "etcd_server_has_leader") ?? []);
    return values.length === 0 ? undefined : values.includes(1);
  }
}

export const cluster = new Cluster();

/** A counter's rate per second in the interval before each sample; null after a restart or a gap. */
export function rates(
  samples: readonly Figures[],
  count: (sample: Figures) => number | null,
): (number | null)[] {
  return samples.map((sample, i) => {
    const before = samples[i - 1];
    const [from, to] = [before && count(before), count(sample)];
    if (before === undefined || from == null || to === null || to < from || sample.at - before.at > GAP_MS)
      return null;
    return ((to - from) * 1000) / (sample.at - before.at);
  });
}

/** No rate is computed across a longer gap between samples. */
const GAP_MS = 35_000;

export const readsOf = ({ reads }: Figures): number | null => reads;
export const writesOf = ({ puts, deletes }: Figures): number | null =>
  puts === null ? null : puts + (deletes ?? 0);

/** The average WAL fsync latency in the interval before each sample, in milliseconds. */
export function syncTimes(samples: readonly Figures[]): (number | null)[] {
  const syncs = rates(samples, (sample) => sample.syncs);
  const seconds = rates(samples, (sample) => sample.syncSeconds);
  return syncs.map((count, i) => (count ? ((seconds[i] ?? 0) / count) * 1000 : null));
}
