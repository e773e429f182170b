// The plans of the runs in which all members have --auto-join. They have a range of seeds of their own, so
// that replaying, shrinking and planting bugs work as for any other seed.

import { SeededRandom } from "#base";
import { type FaultKind, type Plan, pick } from "../plan.js";

/** Fresh seeds are Unix times, which stay below this for decades. */
export const FIRST_AUTO_JOIN_SEED = 4_000_000_000;

/** The operator does not change the membership in these runs. Only the lists do. */
const BY_OPERATOR: readonly FaultKind[] = ["membership", "joint change", "hasty change"];
/** An old copy of a disk is safe only while the other members keep running (server/voting/DESIGN.md). */
const BESIDE_OLD_COPIES: readonly FaultKind[] = ["wall clock", "client net", "transfer"];

export function withAutoJoin(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed ^ 0x6a09e667);
  const autoJoin = pick(random, ["churn", "churn", "churn", "old copies", "disaster", "disaster"] as const);
  return {
    ...plan,
    profile: `auto-join: ${autoJoin}`,
    autoJoin,
    members: pick(random, [3, 3, 3, 5]),
    // A replacement takes seconds, so these runs are long and have few operations.
    safetyMs: plan.safetyMs * (autoJoin === "disaster" ? 0.75 : 1.5),
    operations: Math.round(plan.operations / 4),
    minorityStaysDown: false,
    // A plan of one member has no network faults, so add two.
    faults:
      autoJoin === "old copies"
        ? BESIDE_OLD_COPIES
        : [...plan.faults.filter((kind) => !BY_OPERATOR.includes(kind)), "isolate", "lossy"],
  };
}
