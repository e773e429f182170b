// The exports of etcd-ts/raft in release 4bf73d9, with the types that they had there.

import type { ConfChange, ConfChangeV2, ConfState, Entry, HardState, MemberId, MessageType, RaftMessage, Snapshot } from "etcd-ts/proto";
import * as now from "etcd-ts/raft";

type PlantedBugs<_0 = unknown> = any;
interface AckedIndexes {
    ackedIndex(id: MemberId): number;
}
interface Random {
    uint32(): number;
    below(bound: number): number;
    float(): number;
}
interface Logger {
    isEnabled(level: LogLevel): boolean;
    debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
    info(message: string, fields?: Readonly<Record<string, unknown>>): void;
    warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
    error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}
type LogLevel = "debug" | "info" | "warn" | "error" | "fatal";
type AnyConfChange = ConfChange | ConfChangeV2;
interface BasicStatus {
    readonly id: MemberId;
    readonly term: number;
    readonly vote: MemberId;
    readonly commit: number;
    readonly applied: number;
    readonly lastIndex: number;
    readonly leader: MemberId;
    readonly role: Role;
    readonly isLearner: boolean;
    readonly transferee: MemberId;
}
interface BootstrapPeer {
    readonly id: MemberId;
    readonly context: Uint8Array;
}
type ChangeResult = {
    readonly ok: true;
    readonly configuration: Configuration;
} | {
    readonly ok: false;
    readonly problem: string;
};
type Configuration = now.Configuration;
type JointQuorum = now.JointQuorum;
interface LogStorage {
    initialState(): {
        readonly hardState: HardState;
        readonly confState: ConfState;
    };
    firstIndex(): number;
    lastIndex(): number;
    term(index: number): number;
    entries(lo: number, hi: number, maxBytes: number): readonly Entry[] | undefined;
    snapshot(): Snapshot | undefined;
}
type Majority = now.Majority;
interface MemberStatus {
    readonly id: MemberId;
    readonly match: number;
    readonly next: number;
    readonly state: ProgressState;
    readonly stateName: string;
    readonly isLearner: boolean;
    readonly recentActive: boolean;
    readonly paused: boolean;
    readonly pendingSnapshot: number;
    readonly inflight: number;
}
type MemoryLogStorage = now.MemoryLogStorage;
type ProgressState = now.ProgressState;
interface RaftConfig {
    readonly id: MemberId;
    readonly storage: LogStorage;
    readonly random: Random;
    readonly logger?: Logger;
    readonly applied?: number;
    readonly electionTicks?: number;
    readonly heartbeatTicks?: number;
    readonly preVote?: boolean;
    readonly checkQuorum?: boolean;
    readonly readOnlyMode?: ReadOnlyMode;
    readonly messageBytesMax?: number;
    readonly inflightMessagesMax?: number;
    readonly inflightBytesMax?: number;
    readonly uncommittedBytesMax?: number;
    readonly applyingBytesMax?: number;
    readonly pendingReadsMax?: number;
    readonly asyncStorageWrites?: boolean;
    readonly disableProposalForwarding?: boolean;
    readonly disableConfChangeValidation?: boolean;
    readonly stepDownOnRemoval?: boolean;
}
type RawNode = now.RawNode;
type ReadOnlyMode = now.ReadOnlyMode;
type ReadState = now.ReadState;
type Ready = now.Ready;
type Role = now.Role;
type SoftState = now.SoftState;
interface Status extends BasicStatus {
    readonly configuration: Configuration;
    readonly members: readonly MemberStatus[];
}
type StepResult = now.StepResult;
type VoteResult = now.VoteResult;

interface Values {
  APPEND_THREAD: MemberId;
  APPLY_THREAD: MemberId;
  Configuration: {
    readonly prototype: Configuration;
    new (voters: JointQuorum, learners: Iterable<MemberId>, learnersNext: Iterable<MemberId>, autoLeave: boolean): Configuration;
    readonly EMPTY: Configuration;
    fromConfState: (state: ConfState) => Configuration;
  };
  JointQuorum: {
    readonly prototype: JointQuorum;
    new (incoming: Majority, outgoing?: Majority): JointQuorum;

  };
  Majority: {
    readonly prototype: Majority;

    readonly EMPTY: Majority;
    of: (ids: Iterable<MemberId>) => Majority;
  };
  MemoryLogStorage: {
    readonly prototype: MemoryLogStorage;
    new (): MemoryLogStorage;

  };
  PROGRESS_STATE_NAMES: readonly string[];
  ProgressState: {
    readonly Probe: 0;
    readonly Replicate: 1;
    readonly Snapshot: 2;
};
  ROLE_NAMES: readonly string[];
  RawNode: {
    readonly prototype: RawNode;
    new (config: RaftConfig): RawNode;

  };
  ReadOnlyMode: {
    readonly Safe: 0;
    readonly LeaseBased: 1;
};
  ReadState: {
    readonly prototype: ReadState;
    new (index: number, context: Uint8Array): ReadState;

  };
  Ready: {
    readonly prototype: Ready;
    new (): Ready;

  };
  Role: {
    readonly Follower: 0;
    readonly Candidate: 1;
    readonly Leader: 2;
    readonly PreCandidate: 3;
};
  STEP_RESULT_TEXTS: readonly string[];
  SoftState: {
    readonly prototype: SoftState;
    new (leader?: MemberId, role?: Role): SoftState;

  };
  StepResult: {
    readonly Ok: 0;
    readonly ProposalDropped: 1;
    readonly LocalMessage: 2;
    readonly PeerNotFound: 3;
    readonly Malformed: 4;
};
  TERM_COMPACTED: -1;
  TERM_UNAVAILABLE: -2;
  VOTE_RESULT_NAMES: readonly string[];
  VoteResult: {
    readonly Pending: 0;
    readonly Lost: 1;
    readonly Won: 2;
};
  changeConfiguration: (from: Configuration, change: ConfChangeV2) => ChangeResult;
  confChangeEntry: (change: AnyConfChange | undefined) => Entry;
  confChangeOf: (entry: Entry) => ConfChangeV2 | undefined;
  dependsOnDisk: (type: MessageType) => boolean;
  describeEntries: (entries: readonly Entry[]) => string;
  describeEntry: (entry: Entry) => string;
  describeMessage: (m: RaftMessage) => string;
  describeStatus: (status: BasicStatus) => string;
  isLocalMessage: (type: MessageType) => boolean;
  isResponse: (type: MessageType) => boolean;
  isStorageThread: (id: MemberId) => boolean;
  leavesJoint: (change: ConfChangeV2) => boolean;
  raftBugs: PlantedBugs<"acknowledgedBeforeSync" | "appendOutOfOrderAccepted" | "commitEarlierTermByCount" | "installSnapshotOlderThanCommit" | "learnerCounted" | "preVoteResetsTimer" | "quorumOfOldConfiguration" | "readBeforeFirstCommitOfTerm" | "secondChangeBeforeFirstApplied" | "staleReadIndexAfterLeaderChange" | "staleTermAccepted" | "termNotPersisted" | "voteForShorterLog" | "voteTwiceAfterRestart">;
  toV2: (change: AnyConfChange) => ConfChangeV2;
}

interface Instances {
  Configuration: {
    readonly voters: JointQuorum;
    readonly learners: readonly MemberId[];
    readonly learnersNext: readonly MemberId[];
    readonly autoLeave: boolean;
    toConfState: () => ConfState;
    readonly isJoint: boolean;
    memberIds: () => readonly MemberId[];
    isLearner: (id: MemberId) => boolean;
    has: (id: MemberId) => boolean;
    problem: () => string | undefined;
    describe: () => string;
  };
  JointQuorum: {
    readonly incoming: Majority;
    readonly outgoing: Majority;
    readonly isJoint: boolean;
    ids: () => readonly MemberId[];
    has: (id: MemberId) => boolean;
    committedIndex: (acked: AckedIndexes) => number;
    voteResult: (votes: ReadonlyMap<MemberId, boolean>) => VoteResult;
    describe: () => string;
  };
  Majority: {
    readonly ids: readonly MemberId[];
    readonly size: number;
    has: (id: MemberId) => boolean;
    committedIndex: (acked: AckedIndexes) => number;
    voteResult: (votes: ReadonlyMap<MemberId, boolean>) => VoteResult;
    describe: () => string;
  };
  MemoryLogStorage: {
    initialState: () => {
    readonly hardState: HardState;
    readonly confState: ConfState;
};
    firstIndex: () => number;
    lastIndex: () => number;
    term: (index: number) => number;
    entries: (lo: number, hi: number, maxBytes: number) => readonly Entry[] | undefined;
    firstWithin: (index: number, count: number, maxBytes: number) => number;
    snapshot: () => Snapshot | undefined;
    readonly length: number;
    setHardState: (state: HardState) => void;
    setConfState: (confState: ConfState) => void;
    append: (entries: readonly Entry[]) => void;
    applySnapshot: (snapshot: Snapshot) => boolean;
    createSnapshot: (index: number, confState: ConfState, data: Uint8Array) => Snapshot | undefined;
    compact: (index: number) => boolean;
    describe: () => string;
  };
  RawNode: {
    bootstrap: (peers: readonly BootstrapPeer[]) => void;
    tick: () => void;
    campaign: () => void;
    propose: (datas: readonly Uint8Array[]) => StepResult;
    proposeEntries: (entries: readonly Entry[]) => StepResult;
    proposeConfChange: (change: AnyConfChange | undefined) => StepResult;
    applyConfChange: (change: AnyConfChange) => ConfState;
    step: (m: RaftMessage) => StepResult;
    readIndex: (context: Uint8Array) => StepResult;
    transferLeader: (to: MemberId) => void;
    forgetLeader: () => void;
    reportUnreachable: (id: MemberId) => void;
    reportSnapshot: (id: MemberId, sent: boolean) => void;
    hasReady: () => boolean;
    ready: () => Ready;
    advance: () => void;
    readonly isLeader: boolean;
    readonly leader: MemberId;
    readonly term: number;
    readonly commitIndex: number;
    basicStatus: () => BasicStatus;
    status: () => Status;
    readonly configuration: Configuration;
    confState: () => ConfState;
    describe: () => string;
  };
  ReadState: {
    readonly index: number;
    readonly context: Uint8Array;
  };
  Ready: {
    softState: SoftState | undefined;
    hardState: HardState | undefined;
    entries: readonly Entry[];
    snapshot: Snapshot | undefined;
    committedEntries: readonly Entry[];
    messages: readonly RaftMessage[];
    messagesAfterPersist: readonly RaftMessage[];
    readStates: readonly ReadState[];
    mustSync: boolean;
    describe: () => string;
  };
  SoftState: {
    readonly leader: MemberId;
    readonly role: Role;
  };
}

export type Types = [now.AnyConfChange, now.BasicStatus, now.BootstrapPeer, now.ChangeResult, now.Configuration, now.JointQuorum, now.LogStorage, now.Majority, now.MemberStatus, now.MemoryLogStorage, now.ProgressState, now.RaftConfig, now.RawNode, now.ReadOnlyMode, now.ReadState, now.Ready, now.Role, now.SoftState, now.Status, now.StepResult, now.VoteResult];
export const values: Values = now;
export const instances = (made: { Configuration: now.Configuration, JointQuorum: now.JointQuorum, Majority: now.Majority, MemoryLogStorage: now.MemoryLogStorage, RawNode: now.RawNode, ReadState: now.ReadState, Ready: now.Ready, SoftState: now.SoftState }): Instances => made;
