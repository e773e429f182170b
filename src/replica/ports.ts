// The interfaces between the replica (a member's Raft log and the code that runs it) and the rest of the
// server: the state machine that executes the entries, the links to other members, and the observer that is
// notified of events. They keep this module independent of keys, services and the network.

import type { Steps } from "#base";
import type { Environment } from "#config";
import type {
  ConfChange,
  Entry,
  EntryOutcome,
  MemberId,
  ParsedRequest,
  RaftMessage,
  RevisionLog,
  RpcError,
  Snapshot,
  SnapshotTransfer,
  WriteResult,
} from "#proto";

/** The replicated state. It is called in log order, and must be deterministic. */
export interface StateMachine {
  /** The latest complete revision in the database. Later records belong to a request that is not finished. */
  readonly revision: number;
  /**
   * Applies one request, or returns the steps that do. All but the last of them only append revision records.
   * @param request the parsed payload of the entry
   * @param outcome has been reset, and receives the error, the revision and, if `wantsBody`, the response
   *   body
   */
  begin(
    request: ParsedRequest,
    entry: Entry,
    nowMs: number,
    outcome: EntryOutcome,
  ): Steps<WriteResult> | undefined;
  /**
   * Applies a membership change. `effective` is what Raft should apply: the change itself, or a change of
   * node 0 if it was rejected.
   */
  applyChange(change: ConfChange): { readonly effective: ConfChange; readonly error: RpcError | undefined };
  /** Reads a snapshot's database, and returns a function that reloads all state once it has replaced the old one. */
  prepareRestore(log: RevisionLog): Steps<() => void>;
  /** Corrects the reloaded members, if the sender's database may not list those of the snapshot. */
  completeMembers(snapshot: Snapshot): void;
  /** Returns the data to store in a Raft snapshot. */
  snapshotData(): Uint8Array;
  /** Whether a CORRUPT alarm names the member. */
  isCorrupt?(id: MemberId): boolean;
}

/**
 * Sends to other members, and may drop anything. Failures are reported through `Replica.onUnreachable` and
 * `Replica.onSnapshotSent`.
 */
export interface Links {
  /** @param first a member whose messages should leave before the others' */
  send(messages: readonly RaftMessage[], first?: MemberId): void;
  sendSnapshot(transfer: SnapshotTransfer): void;
  /** Whether messages to a member may arrive, as far as is known. */
  reaches(id: MemberId): boolean;
  /** Since when there has been a connection to a member, by `Clock.now`; undefined while there is none. */
  activeSince(id: MemberId): number | undefined;
}

/** Is notified of a replica's events, synchronously and never before `Replica.start`. */
export interface ReplicaObserver {
  /**
   * Called after applying entries that change more than keys or that begin a term, and after installing a
   * snapshot.
   */
  onApplied(): void;
  /** Called when the leader, the role or the term has changed. */
  onLeadership(): void;
  /** Called every 100 ms. */
  onTick(nowMs: number): void;
  /** Called when the responses that were written in this event-loop iteration should be flushed. */
  onTurnEnd(): void;
}

/** Sees every applied entry; the simulator compares the members' outcomes. */
export interface ApplyObserver {
  /** Whether outcomes should have a body even if no request is waiting for it. */
  readonly wantsBodies: boolean;
  onApplied(entry: Entry, outcome: EntryOutcome): void;
  /** A snapshot has replaced all entries up to `index`. */
  onSnapshotInstalled(index: number): void;
}

export interface ReplicaEnvironment extends Environment {
  readonly applyObserver?: ApplyObserver;
}
