// The interfaces that a replica uses: the state machine that gives the log its meaning, the links to other members, and the observers in
// the server.

import type { Environment } from "#config";
import type {
  ConfChange,
  Entry,
  EntryOutcome,
  MemberId,
  ParsedRequest,
  RaftMessage,
  RpcError,
  SnapshotTransfer,
} from "#proto";

/** What is replicated. Called in log order; the outcome depends on the entry and on earlier ones only. */
export interface StateMachine {
  /**
   * Applies one request.
   * @param request what the entry's payload says
   * @param outcome was reset; gets error, revision and, if `wantsBody`, the response body
   */
  apply(request: ParsedRequest, entry: Entry, nowMs: number, outcome: EntryOutcome): void;
  /** `effective` is what raft is to apply: the change itself, or one of node 0 if the membership refuses it. */
  applyChange(change: ConfChange): { readonly effective: ConfChange; readonly error: RpcError | undefined };
  /** Reads everything again, after a database image replaced the content of the backend. */
  restore(): void;
  /** The part of the state that a log snapshot contains. */
  snapshotData(): Uint8Array;
}

/** The way to other members. May drop anything. Reports come back through `Replica.onUnreachable` and `onSnapshotSent`. */
export interface Links {
  send(messages: readonly RaftMessage[]): void;
  sendSnapshot(transfer: SnapshotTransfer): void;
  /** Whether messages to a member may arrive, as far as is known. */
  reaches(id: MemberId): boolean;
  /** Since when there has been a connection to a member, by `Clock.now`; undefined while there is none. */
  activeSince(id: MemberId): number | undefined;
}

/** Follows a replica. Called within its turns, never before `Replica.start`. */
export interface ReplicaObserver {
  /** Entries were applied that change more than keys, or that begin a term; or a database image replaced the state. */
  onApplied(): void;
  /** Leader, role or term changed. */
  onLeadership(): void;
  /** Every 100 ms. */
  onTick(nowMs: number): void;
  /** Everything that was answered in this turn of the event loop may leave. */
  onTurnEnd(): void;
}

/** Sees every applied entry; the simulator compares the members' outcomes. */
export interface ApplyAudit {
  /** Whether outcomes have a body also where no request waits for one. */
  readonly wantsBodies: boolean;
  onApplied(entry: Entry, outcome: EntryOutcome): void;
  /** A database image took the place of all entries up to `index`. */
  onSnapshotInstalled(index: number): void;
}

export interface ReplicaEnvironment extends Environment {
  readonly audit?: ApplyAudit;
}
