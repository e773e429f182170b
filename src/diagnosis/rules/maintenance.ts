// The rules by which `etcdctl doctor` and the web console detect problems with routine maintenance: backups,
// clock synchronization, changes of address, upgrades and downgrades.

import { duration } from "#text";
import { figureOf, labelOf, type MemberFacts, samplesOf } from "../facts.js";
import type { Situation } from "../situation.js";
import { namesOf } from "../texts.js";
import { perMember, type Rules } from "./rule.js";

const CLOCK_SKEW_MS = 3000;
/** The newest backup is too old when this many intervals have passed since. */
const BACKUP_INTERVALS_MAX = 3;
const ARCHIVE_LAG_SECONDS_MAX = 60;
const BACKUP_INTERVAL = "etcd_backup_interval_seconds";
const LAST_BACKUP = "etcd_backup_last_success_timestamp_seconds";

export const MAINTENANCE_RULES = {
  EtcdNoBackup(situation) {
    if (situation.largest(BACKUP_INTERVAL) === 0 || situation.largest(LAST_BACKUP) > 0) return [];
    // Members that have just started may not have attempted their first backup yet.
    if (situation.largest("etcd_backup_failures_total") === 0) return [];
    const nowSeconds = situation.facts.nowMs / 1000;
    const starts = situation.responding.flatMap((one) => figureOf(one, "process_start_time_seconds") ?? []);
    const age = duration(nowSeconds - Math.min(nowSeconds, ...starts));
    return [{ params: { age, endpoint: situation.firstEndpoint } }];
  },

  EtcdBackupOld(situation) {
    const [interval, newest] = [situation.largest(BACKUP_INTERVAL), situation.largest(LAST_BACKUP)];
    const age = situation.facts.nowMs / 1000 - newest;
    if (interval === 0 || newest === 0 || age <= BACKUP_INTERVALS_MAX * interval) return [];
    return [{ params: { age: duration(age), endpoint: situation.firstEndpoint } }];
  },

  EtcdArchiveBehind(situation) {
    const lag = situation.largest("etcd_backup_archive_lag_seconds");
    return lag > ARCHIVE_LAG_SECONDS_MAX ? [{ params: { age: duration(lag) } }] : [];
  },

  EtcdBackupsUnmanaged(situation) {
    const count = situation.largest("etcd_backup_unmanaged");
    return count > 0 ? [{ params: { count: String(count) } }] : [];
  },

  EtcdOwnClock(situation) {
    const skewMs = -referenceClock(situation);
    return Math.abs(skewMs) < CLOCK_SKEW_MS ? [] : [{ params: { difference: skewText(skewMs) } }];
  },

  EtcdClock: perMember(({ clockAheadMs }, situation) => {
    const skewMs = clockAheadMs - referenceClock(situation);
    if (Math.abs(skewMs) < CLOCK_SKEW_MS) return undefined;
    return { params: { difference: `${skewText(skewMs)} the others` } };
  }),

  EtcdWrongPeerURL: perMember((member) => {
    const [wrong] = samplesOf(member, "etcd_server_wrong_peer_urls");
    if (wrong === undefined) return undefined;
    const { server_id: id, listed, advertised } = wrong.labels;
    return { params: { id, listed, advertised } };
  }),

  EtcdVersionsDiffer({ responding }) {
    const versions = [...new Set(responding.map(versionOf))].filter((text) => text !== "").sort();
    if (versions.length < 2) return [];
    const groups = versions.map(
      (version) => `${namesOf(responding.filter((one) => versionOf(one) === version))} on ${version}`,
    );
    return [{ params: { versions: groups.join(", ") } }];
  },

  EtcdDowngradeUnfinished(situation) {
    const [target] = situation.labelValues("etcd_cluster_version", "cluster_version");
    const versions = situation.labelValues("etcd_server_version", "server_version");
    // A member that is down may be the one that still runs the older release.
    if (target === undefined || versions.length !== 1 || situation.lost.length > 0) return [];
    return minorOf(target) < minorOf(versions[0]) ? [{ params: { target } }] : [];
  },
} satisfies Rules;

/**
 * The median of all clocks, including the observer's, as an offset from the observer's. With an even number
 * of clocks, it is whichever of the two middle ones is closer to the observer's.
 */
function referenceClock({ responding }: Situation): number {
  const sorted = [0, ...responding.map(({ clockAheadMs }) => clockAheadMs)].sort((a, b) => a - b);
  const [low, high] = [sorted[Math.floor((sorted.length - 1) / 2)], sorted[Math.floor(sorted.length / 2)]];
  return Math.abs(low) <= Math.abs(high) ? low : high;
}

function skewText(aheadMs: number): string {
  return `${duration(Math.abs(aheadMs) / 1000)} ${aheadMs > 0 ? "ahead of" : "behind"}`;
}

function versionOf(member: MemberFacts): string {
  const version = labelOf(member, "etcd_server_version", "server_version");
  const build = labelOf(member, "etcd_build_info", "build");
  return build === "" ? version : `${version} (${build})`;
}

function minorOf(version: string): number {
  return Number(version.split(".")[1]);
}
