/**
 * The Raft consensus algorithm as a state machine without I/O. Callers feed clock ticks and messages to a
 * `RawNode`, and carry out each `Ready` (a batch of things to persist, send and apply) that it returns.
 * src/raft/DESIGN.md explains the interface.
 * @module etcd-ts/raft
 */

export { BOOTSTRAP_TERM, type BootstrapPeer } from "./bootstrap.js";
export {
  type AnyConfChange,
  type ChangeResult,
  changeConfiguration,
  confChangeEntry,
  confChangeOf,
  leavesJoint,
  toV2,
} from "./confchange.js";
export { type RaftConfig, ReadOnlyMode } from "./config.js";
export { Configuration } from "./configuration.js";
export { isUpToDate, type LogPosition } from "./log.js";
export { MemoryLogStorage } from "./memory-storage.js";
export {
  APPEND_THREAD,
  APPLY_THREAD,
  dependsOnDisk,
  describeEntries,
  describeEntry,
  describeMessage,
  isLocalMessage,
  isResponse,
  isStorageThread,
} from "./messages.js";
export { PROGRESS_STATE_NAMES, ProgressState } from "./progress.js";
export { JointQuorum, Majority, VoteResult } from "./quorum.js";
export { RawNode } from "./raw-node.js";
export { ReadState } from "./read-queue.js";
export { Ready, SoftState } from "./ready.js";
export { ForgottenEntries, LostEntries } from "./receive.js";
export { ROLE_NAMES, Role, STEP_RESULT_TEXTS, StepResult } from "./role.js";
export type { BasicStatus, MemberStatus, Status } from "./status.js";
export { type LogStorage, TERM_COMPACTED, TERM_UNAVAILABLE } from "./storage.js";
