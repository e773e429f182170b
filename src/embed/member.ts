// `etcd.member` of the first release: a look inside a running server, for programs that print or watch its state. What programs
// do with a cluster is the client's; see docs/client.md.

import type { EtcdConfig } from "#config";
import type { ZapShapedLogger } from "#observability";
import type { Server } from "#server";

/** What each property reads at the moment. */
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
  /** `driver.node` is the RawNode of raft. */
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

/** Parts of the server that have gone or changed. Reading one says so, rather than giving `undefined`. */
const GONE = [
  ...["backend", "outlet", "metrics", "compaction", "headers", "committer", "snapshots", "images"],
  ...["proposals", "applying", "reads", "leases", "publisher", "removal", "onFlush", "start", "stop"],
  ...["abandon", "settle", "commitBackend", "writeHeader", "propose", "proposeConfChange"],
  ...["linearizableRead", "nextLeaseId", "onceLeaseGone", "raiseNoSpace", "probeRead", "onSnapshotSent"],
  ...["receiveSnapshot", "appliedEntryTerm"],
];

type Properties = {
  readonly [Name in keyof typeof PROPERTIES]: ReturnType<(typeof PROPERTIES)[Name]>;
};

/** @deprecated Ask the server with a client: `client.maintenance.status()`, `client.cluster.list()`. */
export interface Member extends Properties {
  readonly config: EtcdConfig;
  readonly logger: ZapShapedLogger;
  /** Resolves once the server serves clients, which it does since `Etcd.start` resolved. */
  ready(): Promise<void>;
  /** Stops the server because its state cannot be trusted any more. */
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
  for (const name of GONE) Object.defineProperty(member, name, { get: () => refuse(name) });
  return member as unknown as Member;
}

function refuse(name: string): never {
  throw new Error(`etcd.member.${name} does not exist any more: use a client of the server (etcd-ts/client)`);
}
