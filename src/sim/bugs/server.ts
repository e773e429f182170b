// Deliberate bugs in the server code around Raft, which are patched into a copy of the compiled code to prove
// that the cluster simulator detects them. They concern what must be durable before something is
// acknowledged, and which leader may decide what.

import type { PlantedBug } from "./bug.js";

const APPEND_QUEUE = "replica/append-queue.js";
const COMMITTER = "replica/committer.js";

export const SERVER_BUGS: readonly PlantedBug[] = [
  {
    name: "acknowledgeBeforeSync",
    breaks: "the driver acknowledges and applies while the log is still being written",
    patches: [
      {
        file: APPEND_QUEUE,
        find: "write.durable = saving.then(() => this.finish(write));",
        replace:
          "saving.catch((error) => this.fail(error));" +
          " write.durable = (snapshot === undefined ? Promise.resolve() : saving).then(() => this.finish(write));",
      },
    ],
  },
  {
    name: "databaseAheadOfWal",
    breaks: "the database commits the effects of entries that the WAL does not have yet",
    patches: [{ file: COMMITTER, find: "return log.whenDurable(this.appliedIndex);", replace: "" }],
  },
  {
    name: "receiptCountsAsDurable",
    breaks: "the leader counts entries that a follower has only received toward the quorum",
    patches: [
      {
        file: "raft/receipts.js",
        find: "member.received = Math.max(member.received, index);",
        replace: "member.acknowledge(index);",
      },
    ],
  },
  {
    name: "applyWaitsForOwnDisk",
    breaks: "a member applies an entry only when its own WAL has it, so its clients wait for its disk",
    patches: [{ file: "replica/origin.js", find: "runAheadOfStorage: true,", replace: "" }],
  },
  {
    name: "appliedIndexOutsideTransaction",
    breaks: "the applied index is committed after the effects up to it, in a transaction of its own",
    patches: [
      { file: COMMITTER, find: "this.markAppliedIndex();", replace: "" },
      {
        file: COMMITTER,
        find: "const began = this.environment.clock.now();",
        replace:
          "const began = this.environment.clock.now(); await this.backend.commit(); this.markAppliedIndex();",
      },
    ],
  },
  {
    name: "halfRevisionCommitted",
    breaks: "a database commit between two slices of an entry contains what the entry has written so far",
    patches: [
      {
        file: "replica/apply-loop.js",
        find: "this.log.origin.backend.withholdAfter(this.state.revision);",
        replace: "",
      },
    ],
  },
  {
    name: "deposedLeaderRevoke",
    breaks: "a revocation that a leader decided on is forwarded to the next leader",
    patches: [{ file: "replica/proposals.js", find: "onlyAsLeader ? this.node.term : 0", replace: "0" }],
  },
  {
    name: "lateProposalTaken",
    breaks:
      "a later leader takes what was forwarded to the one before it, and what its sender has proposed again",
    patches: [{ file: "raft/follower.js", find: "copy.term = raft.term;", replace: ";" }],
  },
  {
    name: "staleReadIndex",
    breaks: "the response to a ReadIndex request also serves reads that began after it was sent",
    patches: [{ file: "replica/reads.js", find: " && this.rounds[0].attempt <= attempt", replace: "" }],
  },
  {
    name: "voteWithoutAsking",
    breaks:
      "a member that has just started votes before others have said what is committed, also with an old copy of its disk",
    patches: [
      {
        file: "server/tasks/voting-right.js",
        find: "replica.abstain();",
        replace: "this.isDecided = true;",
      },
    ],
  },
];
