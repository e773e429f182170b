// Deliberate bugs in the reads that a follower confirms itself (raft/witnesses.ts). Each leads to a stale read in
// the situation that ../stranded-leader.ts creates.

import type { PlantedBug } from "./bug.js";

const file = "raft/witnesses.js";

export const WITNESS_BUGS: readonly PlantedBug[] = [
  {
    name: "learnerAsWitness",
    breaks: "a follower also asks learners, and counts their responses",
    patches: [
      { file, find: "voters.ids()", replace: "raft.tracker.members.map(({ id }) => id)" },
      {
        file,
        find: "!read.voters.isQuorum(read.confirmedBy)",
        replace: "(read.voters.isJoint || 2 * read.confirmedBy.length <= read.voters.incoming.size)",
      },
    ],
  },
  {
    name: "witnessOfEarlierRead",
    breaks: "the response of a witness to an earlier read counts for the latest one",
    patches: [
      {
        file,
        find: "function readOf({ witnesses }, response) {",
        replace:
          "function readOf({ witnesses }, response) { if (response.index === 0) return witnesses.reads.at(-1);",
      },
    ],
  },
  {
    name: "witnessOfHigherTerm",
    breaks: "a witness in a higher term responds, and the follower ignores that term",
    patches: [
      {
        file,
        find: "request.logTerm !== raft.term",
        replace: "request.logTerm > raft.term",
      },
      {
        file: "raft/step.js",
        find: "m.term > raft.term",
        replace: "m.term > raft.term && !isWitnessMessage(m)",
      },
    ],
  },
  {
    name: "witnessesOfOutdatedVoters",
    breaks: "a follower counts a quorum of the voters that it knows, although the leader knows others",
    patches: [{ file, find: "!equalBytes(m.context, encoded(read.voters))", replace: "false" }],
  },
];
