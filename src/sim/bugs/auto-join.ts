// Bugs in the rules of --auto-join. Only the seeds of sim/auto-join can find them.

import { FIRST_AUTO_JOIN_SEED } from "../auto-join/plan.js";
import type { PlantedBug } from "./bug.js";

const DECIDE_START = "server/auto-join/decide-start.js";
const DECIDE_CHANGE = "server/auto-join/decide-change.js";

export const AUTO_JOIN_BUGS: readonly PlantedBug[] = [
  {
    name: "bootstrapByQuorum",
    breaks:
      "a cluster is bootstrapped as soon as most members are empty, although another one does not respond",
    firstSeed: FIRST_AUTO_JOIN_SEED,
    patches: [
      {
        file: DECIDE_START,
        find: "const all = [own, ...responses.values()];",
        replace:
          "const up = [own, ...responses.values()].filter(isReport);" +
          " const all = up.length > own.list.length / 2 ? up : [own, ...responses.values()];",
      },
      {
        file: "server/auto-join/joiner.js",
        find: "decision.reservedIds.get(name)",
        replace: "decision.reservedIds.get(name) ?? 1n",
      },
    ],
  },
  {
    name: "bootstrapBesideBackups",
    breaks: "a cluster is bootstrapped although there are backups",
    firstSeed: FIRST_AUTO_JOIN_SEED,
    patches: [{ file: DECIDE_START, find: "withBackups.length > 0", replace: "false" }],
  },
  {
    name: "founderByName",
    breaks: "an empty disk starts under the ID that the bootstrap gave to an earlier disk of that name",
    firstSeed: FIRST_AUTO_JOIN_SEED,
    patches: [{ file: DECIDE_START, find: " && reservedId === own.reservedId", replace: "" }],
  },
  {
    name: "silenceAsLostData",
    breaks: "the leader removes a voter that is merely down",
    firstSeed: FIRST_AUTO_JOIN_SEED,
    patches: [
      {
        file: DECIDE_CHANGE,
        find: "hasLostData(voter, survey)",
        replace: "hasLostData(voter, survey) || survey.absent.has(voter.id)",
      },
    ],
  },
  {
    name: "shrinkByOneList",
    breaks: "the leader removes a stopped member as soon as any member's list lacks it",
    firstSeed: FIRST_AUTO_JOIN_SEED,
    patches: [
      {
        file: DECIDE_CHANGE,
        find: "agreeing.length >= quorumOf(voters.length) && list.every(hasAgreed)",
        replace: "list.length < voters.length",
      },
    ],
  },
];
