// Tests whose data a member has. The data was written for m1 of the cluster m1, m2 and m3.

import { expect, test } from "vitest";
import { ownershipOf } from "./owner.js";
import { listed } from "./testkit.js";

const OWNER = { ...listed(1), isAlone: false, peers: [listed(2), listed(3)] };
/** A member with the name of mN at the address of another. */
const at = (n: number, address: number) => ({ ...listed(address), name: `m${n}` });

test.each([
  ["a member with a new name", at(7, 1), [listed(2), listed(3)], "own"],
  ["a member with a new address", at(1, 4), [listed(2), at(3, 5)], "moved"],
  ["a member with a new name and address", listed(4), [listed(2), listed(3)], "foreign"],
  ["the member with that name in another cluster", at(1, 4), [at(2, 5), at(3, 6)], "foreign"],
  ["a member with that name that lists only itself", at(1, 4), [], "foreign"],
])("the data of a cluster of three is judged for %s", (_, self, others, ownership) => {
  expect(ownershipOf(OWNER, self, [self, ...others])).toBe(ownership);
});

test("a cluster of one can move without listing anyone", () => {
  expect(ownershipOf({ ...OWNER, isAlone: true, peers: [] }, at(1, 4), [at(1, 4)])).toBe("moved");
});
