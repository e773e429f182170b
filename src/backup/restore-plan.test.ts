// Tests how a restore groups and names the machines that it finds in its lists.

import { expect, test } from "vitest";
import type { Member } from "#cluster";
import { withStandbyMark } from "#proto";
import { isCopy, peersOf, planRestore, type RestoreLists } from "./restore-plan.js";

const member = (id: number, name: string): Member =>
  ({ id: BigInt(id), name, peerUrls: [`http://m${id}:2380`], clientUrls: [], isLearner: false }) as Member;

test("a member that is left out keeps its name, and one that has never started is named by its ID", () => {
  const [self, other] = [member(1, "m1"), member(2, "m2")];
  const inBackup = [self, other, member(3, "m3"), member(0xab, "")];
  const plan = planRestore({ self, inFile: [self], inBackup, inData: [], intended: [self, other] });
  expect([plan.voters, plan.leftOut].map((peers) => peers.map(({ name }) => name))).toEqual([
    ["m2"],
    ["m3", "ab"],
  ]);
});

const [M1, M2, M3] = [1, 2, 3].map((id) => member(id, `m${id}`));
const AGREED = { self: M1, inFile: [M1, M2], inBackup: [M2, M1], inData: [M1, M2], intended: undefined };

/** Returns the names of the voters, of the standbys, and of those that are left out. */
function groupsOf(changes: Partial<RestoreLists>): string[] {
  const { voters, standbys, leftOut } = planRestore({ ...AGREED, ...changes });
  return [voters, standbys, leftOut].map((peers) => peers.map(({ name }) => name).join());
}

const STANDBY = { ...M3, id: withStandbyMark(3n), isLearner: true };
const MOVED = { ...M1, peerUrls: ["http://old:2380"] };

// biome-ignore format: a table, one case a line
test.each<[string, Partial<RestoreLists>, string[]]>([
  ["lists that agree in any order give the voters", {}, ["m2", "", ""]],
  ["a machine without data has no list that could differ", { inData: [] }, ["m2", "", ""]],
  ["a learner is no voter, and is left out", { inBackup: [M1, M2, { ...M3, isLearner: true }] }, ["m2", "", "m3"]],
  ["a member that has never started is no voter", { inData: [M1, M2, member(3, "")] }, ["m2", "", "3"]],
  ["a standby that two lists have is named once", { inBackup: [M1, M2, STANDBY], inData: [M1, M2, STANDBY] }, ["m2", "m3", ""]],
  ["a standby that is meant to vote is only a voter", { inBackup: [M1, STANDBY], intended: [M1, M3] }, ["m3", "", "m2"]],
  ["an entry with this machine's name is not another machine", { inFile: [MOVED, M3], intended: [MOVED, M2] }, ["m2", "", "m3"]],
])("%s", (_, changes, expected) => {
  expect(groupsOf(changes)).toEqual(expected);
});

test.each([
  ["lacks a voter", [M1], "m1=http://m1:2380"],
  ["has another voter", [M1, M3], "m1=http://m1:2380,m3=http://m3:2380"],
])("if one list %s and none states an intent, the error shows them all", (_, inData, text) => {
  expect(() => groupsOf({ inData })).toThrow(
    new Error(
      [
        "the lists of voters differ, so give the members of the restored cluster with --initial-cluster",
        "  the settings: m1=http://m1:2380,m2=http://m2:2380",
        "  the backup: m2=http://m2:2380,m1=http://m1:2380",
        `  this member's data: ${text}`,
      ].join("\n"),
    ),
  );
});

test("a restore makes a copy of the cluster only if the command line lists no machine of the backup", () => {
  const lists = [[M3], [M3, M2], undefined];
  expect(lists.map((inFlag) => isCopy(inFlag, [M1, M2]))).toEqual([true, false, false]);
});

test("the peers of --initial-cluster have all the URLs of their names", () => {
  expect(peersOf("a=http://a:1,b=http://b:1,a=http://a:2", "a")).toEqual([
    { name: "a", peerUrls: ["http://a:1", "http://a:2"] },
    { name: "b", peerUrls: ["http://b:1"] },
  ]);
});
