// Finds the revocations that are committed, but wait behind a long entry or are one. A faster member may have
// acknowledged them already, so the leader must not report those leases as alive. All other leases are renewed
// without waiting for the log.

import { EntryType, type LeaseId, Operation, ParsedRequest, parseRequest } from "#proto";
import type { Replica } from "#replica";

export class CommittedRevocations {
  /** The log index of each lease's last revocation. */
  private readonly indexes = new Map<LeaseId, number>();
  private readonly request = new ParsedRequest();
  private scannedIndex = 0;

  constructor(private readonly replica: Pick<Replica, "appliedIndex" | "node">) {}

  /** Whether a revocation of the lease is committed and not applied. It may still be rejected. */
  has(id: LeaseId): boolean {
    const { appliedIndex, node } = this.replica;
    if (appliedIndex >= node.commitIndex) return false;
    if (this.scannedIndex < node.commitIndex) this.scan();
    return (this.indexes.get(id) ?? 0) > appliedIndex;
  }

  private scan(): void {
    const { indexes, request } = this;
    const { appliedIndex, node } = this.replica;
    for (const [id, index] of indexes) if (index <= appliedIndex) indexes.delete(id);
    for (const { type, data, index } of node.committedAfter(Math.max(appliedIndex, this.scannedIndex))) {
      if (type !== EntryType.Normal || data.length === 0) continue;
      parseRequest(data, request);
      if (request.field === Operation.LeaseRevoke.field)
        indexes.set(Operation.LeaseRevoke.decode(data, request.start, request.end).ID, index);
    }
    this.scannedIndex = node.commitIndex;
  }
}
