import { expect, test } from "vitest";
import { MessageType, RaftMessage } from "#proto";
import type { Life } from "./life.js";
import { drawPlan } from "./plan.js";
import { Recorder } from "./recorder.js";
import type { World } from "./world.js";

const [ONE, TWO] = [1, 2].map((place) => ({ place, memberId: BigInt(place) }) as Life);

test.each([
  ["stood alone, and its disk is lost", [[ONE, 1n]], true, 0],
  ["stood alone, and has its disk", [[ONE, 1n]], false, 1],
  ["voted for another, and its disk is lost", [[ONE, 2n]], true, 1],
  [
    "stood and got a vote, and its disk is lost",
    [
      [ONE, 1n],
      [TWO, 1n],
    ],
    true,
    1,
  ],
] as const)(
  "a second vote in one term is judged correctly for a member that %s",
  (_, votes, isLost, violations) => {
    const recorder = new Recorder({ say() {}, now: 0 } as unknown as World, drawPlan(1), 1);
    const vote = (life: Life, candidate: bigint): void => {
      const type = candidate === life.memberId ? MessageType.Vote : MessageType.VoteResp;
      recorder.sent(life, Object.assign(new RaftMessage(type, candidate), { term: 9 }));
    };
    for (const [life, candidate] of votes) vote(life, candidate);
    if (isLost) recorder.diskLost(ONE);
    vote(ONE, 3n);
    expect(recorder.violations).toHaveLength(violations);
  },
);
