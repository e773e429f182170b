// Finds the revocations that another member may have acknowledged, but that the leader has not applied: they wait
// behind a long entry, or a follower may have committed them early. The leader must not report those leases as
// alive. All other leases are renewed without waiting for the log.

import { EntryType, type LeaseId, Operation, ParsedRequest, parseRequest } from "#proto";
import type { Replica } from "#replica";

export class CommittedRevocations {
  /** The log index of each lease's last revocation. */
  private readonly indexes = new Map<LeaseId, number>();
  private readonly request = new ParsedRequest();
  private scannedIndex = 0;
  private scannedTerm = 0;

  constructor(private readonly replica: Pick<Replica, "appliedIndex" | "node">) {}

  /** Whether a revocation of the lease may be committed and is not applied. It may still be rejected. */
  has(id: LeaseId): boolean {
    const { appliedIndex, node } = this.replica;
    if (appliedIndex >= node.visibleIndex) return false;
    if (this.scannedTerm !== node.term) {
      // Another leader may have replaced the entries that were only announced.
      this.indexes.clear();
      this.scannedIndex = 0;
      this.scannedTerm = node.term;
    }
    if (this.scannedIndex < node.visibleIndex) this.scan();
    return (this.indexes.get(id) ?? 0) > appliedIndex;
  }

  private scan(): void {
    const { indexes, request } = this;
    const { appliedIndex, node } = this.replica;
    for (const [id, index] of indexes) if (index <= appliedIndex) indexes.delete(id);
    for (const { type, data, index } of node.visibleAfter(Math.max(appliedIndex, this.scannedIndex))) {
      if (type !== EntryType.Normal || data.length === 0) continue;
      parseRequest(data, request);
      if (request.field === Operation.LeaseRevoke.field)
        indexes.set(Operation.LeaseRevoke.decode(data, request.start, request.end).ID, index);
    }
    this.scannedIndex = node.visibleIndex;
  }
}
