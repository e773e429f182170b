// What a trial needs from the member that it follows, and the errors by which its parts end a step.

import type { Permission } from "#auth";
import type { Clock, Disk } from "#base";
import type { Member as ClusterMember } from "#cluster";
import type { RevisionHash } from "#mvcc";
import type { KeyValue, LeaseId } from "#proto";

export interface Status {
  readonly version: string;
  readonly revision: number;
  readonly appliedIndex: number;
  readonly commitIndex: number;
  /** The term of the last applied entry, or a later one. */
  readonly term: number;
  readonly databaseBytes: number;
  /** The types of the active alarms. The member reads them after its indexes. */
  readonly alarms: readonly string[];
}

/** The member's API. No method changes any data. Each has a deadline, and fails with a MemberError. */
export interface Member {
  /** @throws TrialError if another member responds */
  status(): Promise<Status>;
  snapshot(): AsyncIterable<Uint8Array>;
  /**
   * Watches all keys, and returns a function that closes the watch.
   * @param onEvents receives whole revisions in order. The version of a deleted key is 0.
   * @param onFailed called if the watch cannot be resumed
   */
  watch(revision: number, onEvents: (events: readonly KeyValue[]) => void, onFailed: () => void): () => void;
  /** Reads at most `limit` keys of [key, end) at a revision. */
  range(key: Uint8Array, end: Uint8Array, revision: number, limit: number): Promise<readonly KeyValue[]>;
  /** The revision of a linearizable read. */
  revision(): Promise<number>;
  /** HashKV of the current revision. */
  hash(): Promise<RevisionHash>;
  leases(): Promise<readonly LeaseId[]>;
  /** The granted TTL according to the leader, or undefined if the lease does not exist. */
  leaseTtl(id: LeaseId): Promise<number | undefined>;
  auth(): Promise<{ readonly enabled: boolean; readonly revision: number }>;
  users(): Promise<readonly string[]>;
  roles(): Promise<readonly string[]>;
  /** Undefined if the user does not exist. */
  rolesOf(user: string): Promise<readonly string[] | undefined>;
  /** Undefined if the role does not exist. */
  permissionsOf(role: string): Promise<readonly Permission[] | undefined>;
  members(): Promise<readonly ClusterMember[]>;
}

export interface TrialEnvironment {
  readonly member: Member;
  readonly clock: Clock;
  readonly disk: Disk;
  /** The member's WAL, which is only read. */
  readonly walDirectory: string;
  /** The trial's own directory. */
  readonly directory: string;
  /** The pause between two hashes. With 0, none is computed. */
  readonly hashIntervalMs: number;
  /** The member's --max-learners. An addition beyond it is in the log, and is rejected when it is applied. */
  readonly maxLearners: number;
  /** Receives a sentence about an event that the operator should see at once. */
  say(text: string): void;
}

/** The trial cannot start or continue. The message has the cause and the remedy. */
export class TrialError extends Error {
  override readonly name = "TrialError";
}

/** The member gave no usable response. That says nothing about its data, and a later attempt may succeed. */
export class MemberError extends Error {
  override readonly name = "MemberError";
}

/** The WAL does not have the copy's next entry, so the trial needs a new snapshot. */
export class LogLostError extends Error {
  override readonly name = "LogLostError";
}
