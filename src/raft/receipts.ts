// Receipts keep entries flowing to a follower whose disk is slow or hung (`runAheadOfStorage`).
//
// An acknowledgement says that entries are durable, so it waits for the disk. If it were the only feedback,
// the leader's in-flight window would fill, and a new leader would never finish probing. The follower would
// then stop learning of commits and could not serve its clients.
//
// A receipt only says that the follower's log in memory matches the leader's up to an index. It steers flow
// control and never counts toward a quorum. It travels in the `index` field of a heartbeat response, which
// etcd leaves empty and ignores. A follower that restarts may lose what it has reported; it then rejects the
// next append, and the leader probes again.

import { MessageType, RaftMessage } from "#proto";
import { type Progress, ProgressState } from "./progress.js";
import type { Raft } from "./raft.js";

/** Records on a follower that its log matches the leader's up to `index`. */
export function noteReceived(raft: Raft, index: number): void {
  if (!raft.config.runAheadOfStorage || index <= raft.received) return;
  const isFirstOfTerm = raft.received === 0;
  raft.received = index;
  // A new leader sends nothing more until its probe has a response, so this one does not wait for a
  // heartbeat.
  if (!isFirstOfTerm) return;
  const receipt = new RaftMessage(MessageType.HeartbeatResp, raft.leader);
  receipt.index = index;
  raft.send(receipt);
}

/** Handles a receipt on the leader: the appends up to `index` are no longer in flight. */
export function onReceipt(raft: Raft, member: Progress, index: number): void {
  if (!raft.config.runAheadOfStorage || index > raft.log.lastIndex) return;
  member.received = Math.max(member.received, index);
  if (member.state === ProgressState.Replicate) member.inflights.freeUpTo(index);
  else if (member.state === ProgressState.Probe && index >= member.next - 1) member.becomeReplicate();
}
