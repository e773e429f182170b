// Tests which files with a member's history ID are shown to be of another log.

import { describe, expect, test } from "vitest";
import type { History } from "#cluster";
import type { Server } from "#server";
import { newlyDiverged, watchAlone } from "./divergence.js";
import { archiveLabelPath, divergedLabelPath, historyLabelPath } from "./labels.js";
import { archiveOf, directoryOf, historyOf, holdingsOf, idOf, labelAt, ownerOf, stemAt } from "./testkit.js";

const RUN = "0000beef";
const OWNER = ownerOf(historyOf("a"));
const NO_EVIDENCE = { aloneAfter: undefined, foreign: [] };

// biome-ignore format: a table, one case a line
test.each<[string, string[], number | undefined, boolean]>([
  ["has diverged if it has an entry that only this process has had", [labelAt(1, "a", 11)], 10, true],
  ["has not diverged if it ends before those entries", [labelAt(1, "a", 10)], 10, false],
  ["has not diverged if other members may have saved it", [labelAt(1, "a", 11)], undefined, false],
  ["has not diverged if this process has saved it", [labelAt(1, "a", 11, `${RUN}7`)], 10, false],
  ["has not diverged if it is of another history", [labelAt(1, "b", 11)], 10, false],
  ["is not labeled a second time", [labelAt(1, "a", 11), divergedLabelPath("c", stemAt(1))], 10, false],
])("a backup %s", (_, paths, aloneAfter, expected) => {
  expect(newlyDiverged(holdingsOf(paths), OWNER, { aloneAfter, foreign: [] }, RUN)).toEqual(expected ? [stemAt(1)] : []);
});

test("a directory of another log has diverged only if its name or its label has the own history ID", () => {
  const [named, labeled, ofOther, unknown] = [..."aebf"].map(directoryOf);
  const labels = [
    archiveLabelPath({ clusterId: "c", directory: labeled, id: idOf("a") }),
    historyLabelPath("c", historyOf("b")),
  ];
  const foreign = [named, labeled, ofOther, unknown];
  const holdings = holdingsOf(
    labels,
    [...foreign, "000002-gap-aaaaaaaa"].map((name) => archiveOf(name)),
  );
  expect(newlyDiverged(holdings, OWNER, { aloneAfter: undefined, foreign }, RUN)).toEqual([named, labeled]);
});

describe("after a recovery", () => {
  const recovered = { ...historyOf("a", "force-new-cluster", "bd"), parentIndex: 10 };
  const holdings = holdingsOf(
    [
      historyLabelPath("c", historyOf("b")),
      labelAt(1, "b", 10),
      labelAt(2, "b", 11),
      labelAt(3, "d", 11),
      labelAt(4, undefined, 11),
    ],
    [
      archiveOf("000001-new-bbbbbbbb", [], 10),
      archiveOf("000002-gap-bbbbbbbb", [], 11),
      archiveOf("000003-gap-bbbbbbbb"),
      archiveOf(directoryOf("e"), [], 11),
    ],
  );

  test.each<[string, History, string[]]>([
    [
      "the parent's files have diverged if they have entries that the survivor lacked",
      recovered,
      [stemAt(2), "000002-gap-bbbbbbbb"],
    ],
    [
      "nothing has diverged if the survivor's last entry is unknown",
      historyOf("a", "force-new-cluster", "b"),
      [],
    ],
    ["nothing has diverged if the parent had no history ID", { ...recovered, ancestors: [] }, []],
  ])("%s", (_, history, expected) => {
    expect(newlyDiverged(holdings, ownerOf(history), NO_EVIDENCE, RUN)).toEqual(expected);
  });
});

describe("the entries that no other process has had", () => {
  /** Returns a member that has applied entry 5. @param inWal the indexes in its WAL, if it has one */
  function started(inWal?: number[]) {
    const replica = { appliedIndex: 5, isLeader: true, hasAppliedInTerm: true };
    const membership = { members: [{}], removed: [7n] };
    const contents = inWal && { entries: inWal.map((index) => ({ index })) };
    const server = {
      replica,
      booted: { origin: { contents } },
      state: { members: { state: () => membership } },
    };
    return { replica, membership, aloneAfter: watchAlone(server as unknown as Server) };
  }

  test.each([
    ["the end of the WAL", [6, 7, 8], 8],
    ["the applied index if the WAL has no entries", [], 5],
    ["the applied index if the WAL is new", undefined, 5],
  ])("begin after %s", (_, inWal, index) => {
    const { replica, aloneAfter } = started(inWal);
    replica.appliedIndex = 20;
    expect(aloneAfter()).toBe(index);
  });

  test.each([
    ["the member does not lead", { isLeader: false }, {}],
    ["it has applied no entry of its term", { hasAppliedInTerm: false }, {}],
    ["there is another member", {}, { members: [{}, {}] }],
  ])("are unknown while %s", (_, ofReplica, ofMembership) => {
    const { replica, membership, aloneAfter } = started();
    Object.assign(replica, ofReplica);
    Object.assign(membership, ofMembership);
    expect(aloneAfter()).toBeUndefined();
  });

  test("begin again when another member has been removed", () => {
    const { replica, membership, aloneAfter } = started();
    membership.removed.push(8n);
    replica.appliedIndex = 20;
    expect(aloneAfter()).toBe(20);
    replica.appliedIndex = 30;
    expect(aloneAfter()).toBe(20);
  });
});
