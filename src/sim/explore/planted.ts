// Deliberate bugs that the Raft model checker must find, each with a small scenario that is enough to expose
// it. They test the model checker itself, and are patched into a copy of the compiled code.

import { bugNamed } from "../bugs/all.js";
import type { PlantedBug } from "../bugs/bug.js";
import type { Bounds } from "./layout.js";
import { PLANTED_IN_SHORTCUTS } from "./planted-shortcuts.js";

export interface Planted {
  readonly bug: PlantedBug;
  readonly bounds: Omit<Bounds, "name">;
}

const JUDGE = "server/voting/judge.js";

const SERVING = { members: 3, messages: 3, isOld: true };
const WITH_LEARNER = { members: 4, voters: 3, hasLearners: true };

/**
 * All members have served; then the power of all machines fails, and one comes back with less than it had.
 */
const AFTER_BLACKOUT = { ...SERVING, asks: true, blackouts: 1, writes: 1, timeouts: 1 };

export const PLANTED: readonly Planted[] = [
  { bug: bugNamed("voteTwiceAfterRestart"), bounds: { members: 3, messages: 3, timeouts: 2, crashes: 1 } },
  { bug: bugNamed("termNotPersisted"), bounds: { members: 3, messages: 3, timeouts: 2, crashes: 1 } },
  { bug: bugNamed("voteForShorterLog"), bounds: { members: 3, messages: 3, timeouts: 2, writes: 1 } },
  {
    bug: bugNamed("acknowledgedBeforeSync"),
    bounds: { members: 2, messages: 3, timeouts: 2, writes: 1, crashes: 1, beats: 1 },
  },
  { bug: bugNamed("appendOutOfOrderAccepted"), bounds: { members: 3, messages: 2, timeouts: 3 } },
  { bug: bugNamed("staleTermAccepted"), bounds: { members: 3, messages: 3, timeouts: 2, writes: 1 } },
  { bug: bugNamed("readBeforeFirstCommitOfTerm"), bounds: { ...SERVING, timeouts: 1, writes: 1, reads: 1 } },
  {
    bug: bugNamed("receiptCountsAsDurable"),
    bounds: { ...SERVING, pendingWrites: 2, writes: 1, beats: 1, crashes: 1 },
  },
  { bug: bugNamed("learnerCounted"), bounds: { ...SERVING, ...WITH_LEARNER, timeouts: 1, writes: 1 } },
  {
    bug: {
      name: "higherTermNotTold",
      breaks: "a candidate with a lower term never learns the present one (seed 100 of the simulation)",
      patches: [
        {
          file: "raft/step.js",
          find: "m.type === MessageType.PreVote || m.type === MessageType.Vote) {",
          replace: "m.type === MessageType.PreVote) {",
        },
      ],
    },
    bounds: { ...SERVING, voters: 2, hasLearners: true, timeouts: 2, changes: 1 },
  },
  {
    bug: {
      name: "onlyCommittedEntriesRequired",
      breaks:
        "the end of another log is not asked for, although it may be committed (seed 7072 of the simulation)",
      patches: [{ file: JUDGE, find: "required: latest(known.map(lastOf)),", replace: "required: NOTHING," }],
    },
    bounds: { ...AFTER_BLACKOUT, startsTogether: true, oldCopies: 1 },
  },
  {
    bug: {
      name: "oneResponseIsEnough",
      breaks: "a member votes before the others had their time to answer (seed 237 of the simulation)",
      patches: [{ file: JUDGE, find: "return isLate && count >=", replace: "return count >=" }],
    },
    bounds: { ...AFTER_BLACKOUT, startsTogether: true, oldCopies: 1 },
  },
  {
    bug: {
      name: "waitsForEver",
      breaks: "a member without data waits for ever for proof that it is new",
      patches: [{ file: JUDGE, find: "&& timeouts < PROOF_TIMEOUTS", replace: "" }],
    },
    bounds: { members: 3, messages: 3, asks: true, timeouts: 1, lostDisks: 1, crashes: 2 },
  },
  {
    bug: {
      name: "forgottenVoteGivenAgain",
      breaks: "a member votes in a term in which it may have voted before its disk was lost",
      patches: [
        { file: JUDGE, find: "term: Math.max(0, ...known.map(({ term }) => term)),", replace: "term: 0," },
      ],
    },
    bounds: { ...SERVING, asks: true, crashes: 1, timeouts: 2, oldCopies: 1 },
  },
  ...PLANTED_IN_SHORTCUTS,
];
