// Helpers for the requests that a server makes on its own behalf rather than for a client: proposing an
// alarm, a compaction or its own attributes, and waiting for a linearizable read. These requests are rare, so
// the helpers favour convenience over speed.

import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import type { LogOperation, RpcError } from "#proto";
import { OutcomeCallbacks, ReadCallbacks, type Replica } from "#replica";

/** The part of a replica that accepts proposals. */
export type Proposer = Pick<Replica, "propose">;

/**
 * @param done receives undefined if the request took effect, and otherwise an error, after which it may or
 *   may not have. Without this callback, failures go unnoticed.
 */
export function proposeOwn<Desc extends DescMessage>(
  replica: Proposer,
  operation: LogOperation<Desc>,
  fields: MessageInitShape<Desc>,
  done: (error: RpcError | undefined) => void = () => {},
): void {
  proposeBytes(replica, operation, operation.encode(fields), done);
}

/** Like `proposeOwn`, for a request that is already encoded. */
export function proposeBytes(
  replica: Proposer,
  operation: Pick<LogOperation, "field">,
  body: Uint8Array,
  done: (error: RpcError | undefined) => void,
): void {
  replica.propose(operation, body, new OutcomeCallbacks(({ error }) => done(error), done));
}

/** Proposes a decision of the leader, which is dropped if leadership changes. The caller must retry. */
export function proposeAsLeader<Desc extends DescMessage>(
  replica: Proposer,
  operation: LogOperation<Desc>,
  fields: MessageInitShape<Desc>,
): void {
  proposeBytesAsLeader(replica, operation, operation.encode(fields));
}

/** Like `proposeAsLeader`, for a request that is already encoded. */
export function proposeBytesAsLeader(
  replica: Proposer,
  operation: Pick<LogOperation, "field">,
  body: Uint8Array,
): void {
  const ignore = (): void => {};
  const waiter = new OutcomeCallbacks(ignore, ignore);
  replica.propose(operation, body, waiter, undefined, true);
}

/**
 * Performs a linearizable read: resolves once this member has applied everything that was committed at the
 * time of the call, or resolves to an error.
 * @param wantsApplied if false, resolves as soon as the leader is confirmed, without waiting for the entries
 * @param requiresLeader resolves to ErrNoLeader as soon as this member is partitioned from the quorum
 */
export function confirmed(
  replica: Pick<Replica, "read">,
  wantsApplied = true,
  requiresLeader = false,
): Promise<RpcError | undefined> {
  return new Promise((resolve) =>
    replica.read(new ReadCallbacks(() => resolve(undefined), resolve, wantsApplied, requiresLeader)),
  );
}
