import { expect, test } from "vitest";
import type { Member } from "#cluster";
import { knownMembers } from "./peers.js";

const member = (id: bigint): Member => {
  return { id, name: `m${id}`, peerUrls: [`http://m${id}`], clientUrls: [], isLearner: false };
};

/** The ids that the fourth member of a cluster knows. @param present, removed what its log has named */
function known(present: readonly bigint[], removed: readonly bigint[] = []): bigint[] {
  const list = present.map(member);
  const membership = {
    list: () => list,
    member: (id: bigint) => list.find((one) => one.id === id),
    isRemoved: (id: bigint) => removed.includes(id),
  };
  return knownMembers(membership, [1n, 2n, 3n, 4n].map(member)).map(({ id }) => id);
}

test("a joining member knows its peers before its log names them", () => {
  expect(known([])).toEqual([1n, 2n, 3n, 4n]);
  expect(known([1n, 2n, 3n])).toEqual([1n, 2n, 3n, 4n]);
});

test("a joining member then follows its log, even to fewer members than it was told of", () => {
  expect(known([2n, 3n, 4n], [1n])).toEqual([2n, 3n, 4n]);
  expect(known([3n, 4n, 5n], [1n, 2n])).toEqual([3n, 4n, 5n]);
});
