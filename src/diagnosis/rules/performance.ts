// The rules by which `etcdctl doctor` and the web console detect problems with latency and load: slow disks,
// slow links, queued writes, and resources that are running out.

import { duration } from "#text";
import { figureOf, type MemberFacts, samplesOf } from "../facts.js";
import { slowLinks } from "../links.js";
import { memberLabel, percent } from "../texts.js";
import { perMember, type Rules } from "./rule.js";

const FSYNC_SECONDS_MAX = 0.1;
const COMMIT_SECONDS_MAX = 0.5;
const ROUND_TRIP_SECONDS_MAX = 0.15;
/** An average over fewer observations is dominated by the member's start. */
const OBSERVATIONS_MIN = 100;
const DESCRIPTORS_SHARE_MAX = 0.8;
const PENDING_PROPOSALS_MAX = 1000;
/**
 * A client is greedy if it causes most of the load, and either takes this much CPU time or makes requests
 * queue.
 */
const GREEDY_LOAD_SHARE = 0.5;
const GREEDY_CPU_SHARE = 0.3;
const GREEDY_QUEUED_REQUESTS = 100;

export const PERFORMANCE_RULES = {
  EtcdSlowLog: perMember((member) => {
    const seconds = typicalSeconds(member, "etcd_disk_wal_fsync_duration_seconds");
    return seconds > FSYNC_SECONDS_MAX ? { params: { time: duration(seconds) } } : undefined;
  }),

  EtcdSlowDatabase: perMember((member) => {
    const seconds = typicalSeconds(member, "etcd_disk_backend_commit_duration_seconds");
    return seconds > COMMIT_SECONDS_MAX ? { params: { time: duration(seconds) } } : undefined;
  }),

  EtcdSlowLink({ responding, standbys }) {
    // A standby is meant to be far away, and no write waits for it.
    const near = responding.filter((one) => !standbys.includes(one));
    const roundTrip = (from: MemberFacts, to: MemberFacts): number =>
      typicalSeconds(from, "etcd_network_peer_round_trip_time_seconds", to.id);
    return slowLinks(near, roundTrip, ROUND_TRIP_SECONDS_MAX).map(({ member, peer, seconds }) => {
      const far = peer === undefined ? "every other member" : memberLabel(peer);
      const ends = member === undefined ? "the members" : `this member and ${far}`;
      return { params: { ends, time: duration(seconds) }, member, others: peer === undefined ? [] : [peer] };
    });
  },

  EtcdProposalsPending: perMember((member) => {
    const count = figureOf(member, "etcd_server_proposals_pending") ?? 0;
    return count > PENDING_PROPOSALS_MAX ? { params: { count: String(count) } } : undefined;
  }),

  EtcdGreedyClient: perMember((member) => {
    const share = figureOf(member, "etcd_server_busiest_client_load_ratio") ?? 0;
    const isCostly = (figureOf(member, "etcd_server_busiest_client_cpu_ratio") ?? 0) > GREEDY_CPU_SHARE;
    const queues = samplesOf(member, "etcd_server_fair_queue_requests");
    const isBusy = isCostly || queues.some(({ value }) => value > GREEDY_QUEUED_REQUESTS);
    return isBusy && share > GREEDY_LOAD_SHARE ? { params: { share: percent(share) } } : undefined;
  }),

  EtcdFileDescriptors: perMember((member) => {
    const limit = figureOf(member, "os_fd_limit") ?? 0;
    const share = limit > 0 ? (figureOf(member, "os_fd_used") ?? 0) / limit : 0;
    return share > DESCRIPTORS_SHARE_MAX ? { params: { share: percent(share) } } : undefined;
  }),
} satisfies Rules;

/**
 * The current latency of the operation that a histogram measures. Our members export the median of their last
 * few observations. Go members do not, so for them it is the average since their start.
 * @param peerId selects the series of one peer
 */
function typicalSeconds(member: MemberFacts, histogram: string, peerId?: string): number {
  const read = (name: string): number | undefined =>
    samplesOf(member, name).find(({ labels }) => labels.To === peerId)?.value;
  const count = read(`${histogram}_count`) ?? 0;
  const average = count < OBSERVATIONS_MIN ? 0 : (read(`${histogram}_sum`) ?? 0) / count;
  return read(histogram.replace(/(duration|time)_seconds$/, "recent_seconds")) ?? average;
}
