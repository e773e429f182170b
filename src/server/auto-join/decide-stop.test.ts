// Checks two properties of decide-stop.ts over all combinations of some states. decide.test.ts has the examples.

import { expect, test } from "vitest";
import { decideStop, type StopFacts } from "./decide-stop.js";
import { isKin } from "./lineage.js";
import { FIRST, FORCED, member, OTHER, running, THREE } from "./testkit.js";

type Side = Omit<StopFacts, "responses">;
const BOTH = [false, true];

/** The states of mN: alone or one of three, in each history and cluster, and with each list. */
function* sidesOf(n: number): Generator<Side> {
  for (const claim of [FIRST, OTHER, FORCED])
    for (const ids of claim === FORCED ? [[n]] : [[n], THREE]) {
      const members = ids.map((id) => member(id));
      const removed = claim === FORCED ? THREE.filter((id) => id !== n).map(BigInt) : [];
      for (const clusterId of claim === OTHER ? [claim.clusterId, 0xc2n] : [claim.clusterId])
        for (const list of [[n], [3 - n], THREE])
          for (const hasLeader of BOTH) {
            const own = running(n, { claim, clusterId, members, removed, hasLeader }, list);
            for (const isServing of BOTH)
              for (const isOnProbation of BOTH) yield { own, isLeading: hasLeader, isServing, isOnProbation };
          }
    }
}

const RIVALS = [...sidesOf(1)].flatMap((a) =>
  [...sidesOf(2)].filter((b) => !isKin(a.own, b.own)).map((b) => [a, b]),
);
const stops = (side: Side, other: Side): boolean =>
  decideStop({ ...side, responses: [other.own] }).do !== "continue";

test("a quorum that has a leader never stops for another history", () => {
  const led = RIVALS.filter(([{ own }]) => own.hasLeader && own.members.length > 1);
  expect(led.length).toBeGreaterThan(1000);
  expect(led.find(([a, b]) => stops(a, b))).toBeUndefined();
});

test("two rivals never both stop if one of them serves", () => {
  const stopping = RIVALS.filter(([a, b]) => (a.isServing || b.isServing) && stops(a, b));
  expect(stopping.length).toBeGreaterThan(100);
  expect(stopping.find(([a, b]) => stops(b, a))).toBeUndefined();
});
