// What a server itself asks of its log: entries such as an alarm, a compaction or its name, and whether its state is current. Such
// requests are rare.

import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import type { LogOperation, RpcError } from "#proto";
import { OutcomeCallbacks, ReadCallbacks, type Replica } from "#replica";

/** A replica, as far as it takes proposals. */
export type Proposer = Pick<Replica, "propose">;

/** @param done gets why the request had no effect, or may have none; undefined if it had one. Without it, what is lost is lost */
export function proposeOwn<Desc extends DescMessage>(
  replica: Proposer,
  operation: LogOperation<Desc>,
  fields: MessageInitShape<Desc>,
  done: (error: RpcError | undefined) => void = () => {},
): void {
  proposeBytes(replica, operation, operation.encode(fields), done);
}

/** As `proposeOwn`, of a request that is encoded already. */
export function proposeBytes(
  replica: Proposer,
  operation: Pick<LogOperation, "field">,
  body: Uint8Array,
  done: (error: RpcError | undefined) => void,
): void {
  replica.propose(operation, body, new OutcomeCallbacks(({ error }) => done(error), done));
}

/** As the leader: dropped if another member leads by then. The caller proposes again what is lost. */
export function proposeAsLeader<Desc extends DescMessage>(
  replica: Proposer,
  operation: LogOperation<Desc>,
  fields: MessageInitShape<Desc>,
): void {
  proposeBytesAsLeader(replica, operation, operation.encode(fields));
}

/** As `proposeAsLeader`, of a request that is encoded already. */
export function proposeBytesAsLeader(
  replica: Proposer,
  operation: Pick<LogOperation, "field">,
  body: Uint8Array,
): void {
  const ignore = (): void => {};
  const waiter = new OutcomeCallbacks(ignore, ignore);
  replica.propose(operation, body, waiter, undefined, true);
}

/** Resolves once this member's state is as new as the cluster's was, or to why that is not known.
 *  @param wantsApplied false: once it is confirmed that this member leads
 *  @param requiresLeader resolves to ErrNoLeader as soon as this member is partitioned from the quorum */
export function confirmed(
  replica: Pick<Replica, "read">,
  wantsApplied = true,
  requiresLeader = false,
): Promise<RpcError | undefined> {
  return new Promise((resolve) =>
    replica.read(new ReadCallbacks(() => resolve(undefined), resolve, wantsApplied, requiresLeader)),
  );
}
