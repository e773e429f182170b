// The rules by which `etcdctl doctor` and the web console detect clients that create leases or watchers and
// never release them. One examination cannot see growth, so these rules look for the shape of a leak instead:
// many leases that hold no key, or many watchers on few streams. Beyond a much higher count, the number alone
// is reported.

import { figureOf, type MemberFacts } from "../facts.js";
import { perMember, type Rules } from "./rule.js";

/** The count from which leases or watchers are reported if they have the shape of a leak. */
const SUSPICIOUS_COUNT = 10_000;
/** The count from which they are reported in any case. */
const EXCESSIVE_COUNT = 100_000;
const WATCHERS_PER_STREAM_MAX = 100;

export const LEAK_RULES = {
  // Leases are replicated, so this is a fault of the whole cluster.
  EtcdLeaseLeak(situation) {
    const unused = situation.largest("etcd_debugging_lease_without_keys");
    if (unused >= SUSPICIOUS_COUNT) return [{ params: { count: String(unused), state: "have no keys" } }];
    const active = Math.max(0, ...situation.responding.map(activeLeases));
    return active >= EXCESSIVE_COUNT ? [{ params: { count: String(active), state: "are active" } }] : [];
  },

  EtcdWatcherLeak: perMember((member) => {
    const watchers = figureOf(member, "etcd_debugging_mvcc_watcher_total") ?? 0;
    const streams = figureOf(member, "etcd_debugging_mvcc_watch_stream_total") ?? 0;
    const isSuspicious = watchers >= SUSPICIOUS_COUNT && watchers > WATCHERS_PER_STREAM_MAX * streams;
    return isSuspicious || watchers >= EXCESSIVE_COUNT ? { params: { count: String(watchers) } } : undefined;
  }),
} satisfies Rules;

/**
 * Go members do not export the count. Their grants minus their revocations since the start are a lower bound.
 */
function activeLeases(member: MemberFacts): number {
  const granted = figureOf(member, "etcd_debugging_lease_granted_total") ?? 0;
  const revoked = figureOf(member, "etcd_debugging_lease_revoked_total") ?? 0;
  return figureOf(member, "etcd_debugging_lease_active") ?? granted - revoked;
}
