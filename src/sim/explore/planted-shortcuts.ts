// Deliberate bugs in the two ways of saving a round trip (raft/DESIGN.md), which the model checker must find.

import type { Patch } from "../bugs/bug.js";

const READ = "raft/read-index.js";
const EARLY = "raft/early-commit.js";
const FOLLOWER = "raft/follower.js";

const SERVING = { members: 3, messages: 2, isOld: true, shortcuts: true, writes: 1 };
const WITH_LEARNER = { members: 4, voters: 3, hasLearners: true };

/** Harmless by itself. Without it, a follower neither asks a leader of an earlier term nor accepts its response. */
const ASKS_FORMER_LEADER: readonly Patch[] = [
  {
    file: "raft/step.js",
    find: "m.term !== 0",
    replace: "m.term !== 0 && m.type !== MessageType.ReadIndexResp",
  },
  { file: FOLLOWER, find: "raft.leader = m.from;", replace: "raft.leader = m.from; raft.former ??= m.from;" },
  {
    file: FOLLOWER,
    find: "copy.logTerm = raft.term;",
    replace: "{ copy.logTerm = raft.term; copy.to = raft.former; }",
  },
];

/** Harmless by itself. Without it, only followers that have accepted an append get announcements. */
const ANNOUNCES_TO_ALL: readonly Patch[] = [{ file: EARLY, find: "takesPart(one)", replace: "true" }];

export const PLANTED_IN_SHORTCUTS = [
  {
    bug: {
      name: "learnerConfirmsRead",
      breaks: "the request of a learner counts as a confirmation of the leader",
      patches: [{ file: READ, find: "voters.isQuorum([raft.id, m.from])", replace: "has(m.from)" }],
    },
    bounds: { ...SERVING, ...WITH_LEARNER, messages: 1, timeouts: 1, reads: 1 },
  },
  {
    bug: {
      name: "termOfReadIgnored",
      breaks: "a request from a later term counts as a confirmation of the leader",
      patches: [...ASKS_FORMER_LEADER, { file: READ, find: "m.logTerm !== raft.term", replace: "false" }],
    },
    bounds: { ...SERVING, messages: 1, timeouts: 1, reads: 1 },
  },
  {
    bug: {
      name: "learnerCommitsEarly",
      breaks: "a learner commits what it and the leader have on disk",
      patches: [{ file: EARLY, find: "member.isLearner || ", replace: "" }],
    },
    bounds: { ...SERVING, ...WITH_LEARNER, pendingWrites: 1 },
  },
  {
    bug: {
      name: "termOfAnnouncementIgnored",
      breaks: "an announcement also counts for the next leader's entries",
      patches: [
        {
          file: "raft/raft.js",
          find: "this.announced = 0;\n        this.openReads",
          replace: "this.openReads",
        },
      ],
    },
    bounds: { ...SERVING, messages: 1, pendingWrites: 1, timeouts: 1 },
  },
  {
    bug: {
      name: "announcedBeforeSync",
      breaks: "the leader announces entries that it has not fsynced",
      patches: [
        {
          file: "raft/leader.js",
          find: "announce(raft, member.match)",
          replace: "announce(raft, raft.log.lastIndex)",
        },
      ],
    },
    bounds: { ...SERVING, pendingWrites: 2, writes: 2 },
  },
  {
    bug: {
      name: "committedEarlyBeforeSync",
      breaks: "a follower counts entries that it has not fsynced",
      patches: [
        { file: EARLY, find: "raft.announced, log.durableIndex", replace: "raft.announced, log.lastIndex" },
      ],
    },
    bounds: { ...SERVING, pendingWrites: 2 },
  },
  {
    bug: {
      name: "earlierTermCommittedEarly",
      breaks: "a follower commits an entry of an earlier term",
      patches: [
        ...ANNOUNCES_TO_ALL,
        { file: EARLY, find: "log.term(index) !== raft.term", replace: "false" },
      ],
    },
    bounds: { ...SERVING, messages: 1, pendingWrites: 1, timeouts: 1 },
  },
  {
    bug: {
      name: "readAtCommitIndex",
      breaks: "the read index does not cover what the leader has announced",
      patches: [{ file: READ, find: "visibleIndex(raft)", replace: "raft.log.committed" }],
    },
    bounds: { ...SERVING, reads: 1 },
  },
  {
    bug: {
      name: "oneEchoLowersReadIndex",
      breaks: "a read index is lowered although one follower may have committed it",
      patches: [{ file: READ, find: "followers.every(", replace: "followers.some(" }],
    },
    bounds: { ...SERVING, reads: 1, beats: 1 },
  },
];
