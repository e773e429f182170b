// Implements the deprecated `etcd.member` property of the first release, which lets applications read the
// internal state of a running server. New code should use a client instead; see docs/client.md.

import type { EtcdConfig } from "#config";
import type { ZapShapedLogger } from "#observability";
import type { Server } from "#server";

/** Each property is a getter that reads the server's current state. */
const PROPERTIES = {
  store: ({ state }: Server) => state.store,
  lessor: ({ state }: Server) => state.leases,
  hub: ({ state }: Server) => state.watch,
  alarms: ({ state }: Server) => state.alarms,
  quota: ({ replica }: Server) => replica.quota,
  /** The members of the cluster. */
  cluster: ({
    state,
    booted,
  }: Server): Server["state"]["members"] & {
    readonly id: bigint;
    readonly localId: bigint;
  } => Object.assign(Object.create(state.members), { id: booted.clusterId, localId: booted.localId }),
  /** `driver.node` is Raft's RawNode. */
  driver: ({ replica }: Server) => replica.driver,
  appliedIndex: ({ replica }: Server) => replica.appliedIndex,
  isStopped: ({ replica }: Server) => replica.isStopped,
  term: ({ replica }: Server) => replica.term,
  leader: ({ replica }: Server) => replica.leader,
  hasLeader: ({ replica }: Server) => replica.hasLeader,
  isLeader: ({ replica }: Server) => replica.isLeader,
  isLearner: ({ replica }: Server) => replica.isLearner,
  readableNow: ({ replica }: Server) => replica.readableNow,
  leadsForCertain: ({ replica }: Server) => replica.leadsForCertain,
  readStatistics: ({ replica }: Server) => replica.reads,
  logBytesWritten: ({ booted }: Server) => booted.origin.wal.bytesWritten,
  pendingProposals: ({ replica }: Server) => replica.proposals.pending,
};

/**
 * Properties of the first release that no longer exist. Reading one throws instead of returning undefined.
 */
// biome-ignore format: a list of names, several to a line
const REMOVED = [
  "backend", "outlet", "metrics", "compaction", "headers", "committer", "snapshots", "images",
  "proposals", "applying", "reads", "leases", "publisher", "removal", "onFlush", "start", "stop",
  "abandon", "settle", "commitBackend", "writeHeader", "propose", "proposeConfChange",
  "linearizableRead", "nextLeaseId", "onceLeaseGone", "raiseNoSpace", "probeRead", "onSnapshotSent",
  "receiveSnapshot", "appliedEntryTerm",
];

type Properties = {
  readonly [Name in keyof typeof PROPERTIES]: ReturnType<(typeof PROPERTIES)[Name]>;
};

/** @deprecated Query the server with a client: `client.maintenance.status()`, `client.cluster.list()`. */
export interface Member extends Properties {
  readonly config: EtcdConfig;
  readonly logger: ZapShapedLogger;
  /** Resolves at once, because the server already serves clients when `Etcd.start` resolves. */
  ready(): Promise<void>;
  /** Stops the server with a fatal error, as if its state could no longer be trusted. */
  fail(error: unknown): void;
  alarmNames(): string[];
}

export function memberOf(config: EtcdConfig, logger: ZapShapedLogger, server: Server): Member {
  const member = {
    config,
    logger,
    ready: async () => {},
    fail: (error: unknown) => server.fail(error),
    alarmNames: () => server.state.alarms.names(),
  };
  for (const [name, read] of Object.entries(PROPERTIES))
    Object.defineProperty(member, name, { get: () => read(server) });
  for (const name of REMOVED) Object.defineProperty(member, name, { get: () => throwRemoved(name) });
  return member as unknown as Member;
}

function throwRemoved(name: string): never {
  throw new Error(`etcd.member.${name} does not exist any more: use a client of the server (etcd-ts/client)`);
}
