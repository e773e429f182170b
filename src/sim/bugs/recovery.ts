// Bugs in the history ID, in the checks of a member's volume, and in retention. Only the seeds of sim/recovery can
// find them.

import { FIRST_LOST_QUORUM_SEED, FIRST_RECOVERY_SEED, FIRST_REGROWTH_SEED } from "../recovery/plan.js";
import type { PlantedBug } from "./bug.js";

export const RECOVERY_BUGS: readonly PlantedBug[] = [
  {
    name: "historyIgnored",
    breaks: "members of different histories exchange Raft messages",
    firstSeed: FIRST_RECOVERY_SEED,
    patches: [
      { file: "server/history/decide.js", find: "own.clusterId !== peer.clusterId", replace: "true" },
    ],
  },
  {
    name: "volumeOwnerIgnored",
    breaks: "a member starts on the volume of another member",
    firstSeed: FIRST_RECOVERY_SEED,
    patches: [
      {
        file: "server/auto-join/owner.js",
        find: "owner === undefined || sharesUrl(owner, self)",
        replace: "true",
      },
    ],
  },
  {
    name: "soleVoterNeverStops",
    breaks: "a member that started alone keeps serving after its cluster has reached it",
    firstSeed: FIRST_RECOVERY_SEED,
    patches: [
      { file: "server/auto-join/decide-stop.js", find: "isOnlyVoter && isLeading", replace: "false" },
    ],
  },
  {
    name: "stoppedByAnyStranger",
    breaks: "a healthy member stops as soon as a listed machine has other data",
    firstSeed: FIRST_RECOVERY_SEED,
    patches: [
      {
        file: "server/auto-join/decide-stop.js",
        find: "isOriginalOf(own, report)",
        replace: "!isKin(own, report)",
      },
    ],
  },
  {
    name: "strayRequestsAsData",
    breaks: "requests for another host name prevent a bootstrap for good",
    firstSeed: FIRST_RECOVERY_SEED,
    patches: [{ file: "server/auto-join/joiner.js", find: "if (isAddressed)", replace: "if (true)" }],
  },
  {
    name: "removalForgotten",
    breaks: "a former member forgets its removal when it restarts",
    firstSeed: FIRST_LOST_QUORUM_SEED,
    patches: [{ file: "server/boot/boot.js", find: "await removalMark.load();", replace: "" }],
  },
  {
    name: "emptyMajorityIgnored",
    breaks: "former members that have bootstrapped on empty disks never learn of their removal",
    firstSeed: FIRST_LOST_QUORUM_SEED,
    patches: [
      { file: "server/history/member-history.js", find: "base === EMPTY_BASE &&", replace: "false &&" },
    ],
  },
  {
    name: "secondRestoreServes",
    breaks: "two members that were each restored alone both serve",
    firstSeed: FIRST_REGROWTH_SEED,
    patches: [{ file: "server/auto-join/decide-stop.js", find: "areChosen && isRival", replace: "false" }],
  },
  {
    name: "retentionByCount",
    breaks: "every backup ages the others by a whole interval",
    firstSeed: FIRST_RECOVERY_SEED,
    patches: [
      {
        file: "backup/retention.js",
        find: "Math.min(next.madeAt - timeMs, this.policy.intervalMs)",
        replace: "this.policy.intervalMs",
      },
    ],
  },
  {
    name: "backupsOwnedByClusterId",
    breaks: "retention deletes the backups of any history with the same cluster ID",
    firstSeed: FIRST_RECOVERY_SEED,
    patches: [
      { file: "backup/ownership.js", find: "id === this.ownId || this.inherited.has(id)", replace: "true" },
    ],
  },
];
