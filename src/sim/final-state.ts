// Ends a simulated run. It detects when the cluster has become idle, with all entries applied and all leases
// expired, and then records each member's state so that the states can be compared.

import { WireWriter } from "#base";
import { hexId } from "#cluster";
import type { Lessor } from "#lease";
import { encodeRangeRequest, RangeRequest } from "#proto";
import { AlarmType } from "#state";
import { SimUnaryCall } from "./calls.js";
import type { SimCluster } from "./cluster.js";
import type { FinalState, Kv } from "./history.js";
import type { Host } from "./host.js";
import type { Life } from "./life.js";
import { checkPrefixCounters } from "./prefix-recount.js";
import type { Recorder } from "./recorder.js";
import { decodeResult } from "./results.js";
import { PLAIN_RANGE } from "./workload.js";

export class FinalStates {
  constructor(
    private readonly cluster: SimCluster,
    private readonly recorder: Recorder,
  ) {}

  isSettled(): boolean {
    return this.unsettled() === undefined;
  }

  /** Records the state of all members, and reports what is not at rest. */
  collect(): void {
    const reason = this.unsettled();
    if (reason !== undefined)
      this.recorder.violate("liveness", `the cluster does not come to rest: ${reason}`);
    for (const host of this.belonging()) {
      if (host.life !== undefined) checkPrefixCounters(host.life, this.recorder, "at the end");
      if (host.life?.services !== undefined) this.recorder.history.finals.push(stateOf(host, host.life));
    }
  }

  /** Machines of present members that are meant to run. */
  private belonging(): Host[] {
    const node = this.cluster.leader?.server?.replica.node;
    if (node === undefined) return [];
    const { voters, learners } = node.confState();
    return [...voters, ...learners]
      .map((id) => this.cluster.byId(id))
      .filter((host) => host !== undefined)
      .filter((host) => !host.isHeldDown && !host.isRetired);
  }

  /** Returns why the cluster is not at rest, or undefined. */
  private unsettled(): string | undefined {
    const hosts = this.belonging();
    if (hosts.length === 0) return "there is no leader";
    const leader = this.cluster.leader?.server?.replica;
    for (const host of hosts) {
      const name = `m${host.place}`;
      const server = host.life?.server;
      if (server === undefined || host.life?.services === undefined) return `${name} is not up`;
      const { replica, state } = server;
      if (replica.appliedIndex !== leader?.appliedIndex)
        return `${name} has applied ${replica.appliedIndex}, the leader ${leader?.appliedIndex}`;
      const status = replica.node.basicStatus();
      if (status.lastIndex !== status.commit) return `${name} has entries that are not committed`;
      if (state.store.finishedCompactRevision !== state.store.compactedRevision)
        return `${name} has not finished its compaction`;
      if (state.leases.size > 0) return `${name} has ${state.leases.size} leases that do not expire`;
      // One that stays down with a full disk cannot end its alarm.
      const isDown = (id: bigint): boolean => !hosts.some(({ memberId }) => memberId === id);
      const alarms = state.alarms.list(AlarmType.NONE);
      const alarm = alarms.find(({ memberId, type }) => type !== AlarmType.NOSPACE || !isDown(memberId));
      if (alarm !== undefined)
        return `${name} has an alarm ${AlarmType[alarm.type]} of ${hexId(alarm.memberId)}`;
      if (replica.proposals.pending > 0) return `${name} has ${replica.proposals.pending} pending proposals`;
    }
    return undefined;
  }
}

function stateOf(host: Host, life: Life): FinalState {
  const { server } = life;
  if (server === undefined || life.services === undefined) throw new Error(`m${host.place} is not up`);
  const { replica, state } = server;
  const { store, watch, members, leases, alarms } = state;
  const reader = store.hashKv(0);
  while (!reader.step(1_000_000));
  const { voters, learners } = replica.node.confState();
  return {
    member: host.place,
    memberId: host.memberId,
    appliedIndex: replica.appliedIndex,
    term: replica.term,
    revision: store.currentRevision,
    compactRevision: store.compactedRevision,
    hash: reader.result?.hash ?? -1,
    membership: members.describe(),
    voters: [...voters].sort(compare),
    learners: [...learners].sort(compare),
    leases: leasesOf(leases),
    alarms: alarms
      .list(0)
      .map(({ memberId, type }) => `${memberId}:${type}`)
      .sort(),
    kvs: kvsOf(life),
    resources: {
      watchStreams: watch.streams.size,
      watchers: watch.watchers,
      pendingEvents: watch.pendingEvents,
      chargedBytes: store.prefixUsage?.all().reduce((sum, { inFlight }) => sum + Math.abs(inFlight), 0) ?? 0,
      pendingProposals: replica.proposals.pending,
    },
  };
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function leasesOf(lessor: Lessor): FinalState["leases"] {
  const leases = [...lessor.list()].sort(compare).map((id) => {
    const lease = lessor.lookup(id);
    const keys = lease === undefined ? [] : [...lease.sortedKeys()].map((key) => Buffer.from(key).toString());
    return { id, ttl: lease?.ttl ?? 0, keys };
  });
  return leases;
}

/** Reads all keys of one member, as a client would. */
function kvsOf(life: Life): readonly Kv[] {
  const request = new RangeRequest();
  request.key = Buffer.from("\0");
  request.rangeEnd = Buffer.from("\0");
  request.serializable = true;
  const out = new WireWriter(64);
  encodeRangeRequest(out, request);
  let kvs: readonly Kv[] | undefined;
  const call = new SimUnaryCall(life, (response) => {
    if (!response.ok) throw new Error(response.text);
    const result = decodeResult(PLAIN_RANGE, response.message);
    if (result.type === "range") kvs = result.kvs;
  });
  life.services?.kv.range(call, out.finish());
  if (kvs === undefined) throw new Error("a serializable range was not answered at once");
  return kvs;
}
