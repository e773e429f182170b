// Deliberate bugs in the consensus algorithm, which are patched into a copy of the compiled code to prove
// that the cluster simulator detects them. Each breaks one rule of the Raft paper (§) or of the thesis.

import type { PlantedBug } from "./bug.js";

const RAFT = "raft/raft.js";
const RECEIVE = "raft/receive.js";
const STEP = "raft/step.js";
const VOTE = "raft/vote.js";
const OLD_HALF = "(voters) => (voters.isJoint ? voters.outgoing : voters)";

export const RAFT_BUGS: readonly PlantedBug[] = [
  {
    name: "commitEarlierTermByCount",
    breaks: "§5.4.2: entries of earlier terms are committed by counting replicas (Figure 8)",
    patches: [{ file: "raft/replication.js", find: "raft.log.term(index) !== raft.term", replace: "false" }],
  },
  {
    name: "voteTwiceAfterRestart",
    breaks: "§5.2: a restarted member has forgotten its vote and may vote again in its term",
    patches: [{ file: RAFT, find: "this.vote = state.vote;", replace: "" }],
  },
  {
    name: "termNotPersisted",
    breaks: "Figure 2: a restarted member has forgotten currentTerm",
    patches: [{ file: RAFT, find: "this.term = state.term;", replace: "" }],
  },
  {
    name: "readBeforeFirstCommitOfTerm",
    breaks: "§8: a new leader answers reads before it has committed an entry of its own term",
    patches: [
      { file: "raft/read-index.js", find: "if (committedInCurrentTerm(raft))", replace: "if (true)" },
    ],
  },
  {
    name: "quorumOfOldConfiguration",
    breaks: "thesis §4.3: in a joint configuration the old half decides alone",
    patches: [
      {
        file: "raft/replication.js",
        find: "tracker.configuration.voters.committedIndex(tracker)",
        replace: `(${OLD_HALF})(tracker.configuration.voters).committedIndex(tracker)`,
      },
      {
        file: "raft/tracker.js",
        find: "this.configuration.voters.voteResult(this.votes)",
        replace: `(${OLD_HALF})(this.configuration.voters).voteResult(this.votes)`,
      },
    ],
  },
  {
    name: "learnerCounted",
    breaks: "thesis §4.2.1: the acknowledgements of learners count toward commitment",
    patches: [
      {
        file: "raft/replication.js",
        find: "tracker.configuration.voters.committedIndex(tracker)",
        replace:
          "tracker.members.map(({ match }) => match).sort((a, b) => b - a)" +
          "[Math.floor(tracker.configuration.voters.incoming.size / 2)] ?? 0",
      },
    ],
  },
  {
    name: "appendOutOfOrderAccepted",
    breaks: "§5.3: a follower appends without comparing the term of the entry before",
    patches: [
      {
        file: RECEIVE,
        find: "log.maybeAppend(m.index, m.logTerm,",
        replace: "log.maybeAppend(m.index, m.index <= log.lastIndex ? log.term(m.index) : m.logTerm,",
      },
    ],
  },
  {
    name: "installSnapshotOlderThanCommit",
    breaks: "§7: a snapshot below the commit index replaces the log",
    patches: [
      { file: RECEIVE, find: "if (snapshot.index <= log.committed)", replace: "if (false)" },
      {
        file: RECEIVE,
        find: "if (log.term(snapshot.index) === snapshot.term)",
        replace: "if (snapshot.index > log.committed && log.term(snapshot.index) === snapshot.term)",
      },
    ],
  },
  {
    name: "preVoteResetsTimer",
    breaks: "thesis §9.6: a granted pre-vote restarts the election timer, as only a real vote may",
    patches: [
      {
        file: VOTE,
        find: "if (!granted || isPreVote)",
        replace: "if (granted) raft.electionElapsed = 0;\nif (!granted || isPreVote)",
      },
    ],
  },
  {
    name: "acknowledgedBeforeSync",
    breaks: "Figure 2: appends are acknowledged, to others and to the leader itself, before they are on disk",
    patches: [
      {
        file: RAFT,
        find: "export class Raft {",
        replace: 'import { step } from "./step.js";\nexport class Raft {',
      },
      {
        file: RAFT,
        find: "this.messagesAfterPersist.push(m);",
        replace:
          "m.type !== MessageType.AppResp ? this.messagesAfterPersist.push(m)" +
          " : m.to === this.id ? step(this, m) : this.messages.push(m);",
      },
    ],
  },
  {
    name: "staleReadIndexAfterLeaderChange",
    breaks:
      "§8: reads that waited for an earlier leadership are answered in a later one, and a leader that was confirmed once " +
      "serves reads without asking until it learns of another leader",
    patches: [
      {
        file: RAFT,
        find: "this.reads = new ReadIndexQueue();\nthis.readsBeforeCommit = [];",
        replace: "",
      },
      {
        file: "replica/replica.js",
        find: "!this.isOnlyVoter || this.isStopped",
        replace:
          "!(this.isOnlyVoter || this.reads.wasConfirmedWithin(Number.MAX_VALUE, 0)) || this.isStopped",
      },
    ],
  },
  {
    name: "staleTermAccepted",
    breaks: "§5.1: followers take appends of an earlier term",
    patches: [
      {
        file: STEP,
        find: "respondToLowerTerm(raft, m);",
        replace:
          "if (m.type === MessageType.App && raft.role === Role.Follower) stepFollower(raft, m);" +
          " else respondToLowerTerm(raft, m);",
      },
    ],
  },
  {
    name: "secondChangeBeforeFirstApplied",
    breaks: "thesis §4.1: a second configuration change enters the log before the first one is applied",
    patches: [
      {
        file: "raft/proposal.js",
        find: "if (raft.pendingConfIndex > raft.log.applied)",
        replace: "if (false)",
      },
    ],
  },
  {
    name: "voteForShorterLog",
    breaks: "§5.4.1: votes are granted without a look at the candidate's log",
    patches: [{ file: VOTE, find: "isUpToDate(last, raft.log.last())", replace: "true" }],
  },
];
