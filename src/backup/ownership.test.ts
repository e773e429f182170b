// Tests the proofs that a file is a member's own, and what a forced history inherits. The member's history is "a".

import { expect, test } from "vitest";
import type { History } from "#cluster";
import { backupLabelPath, historyLabelPath } from "./labels.js";
import { Ownership } from "./ownership.js";
import {
  archiveOf,
  directoryOf,
  historyOf,
  holdingsOf,
  idOf,
  labelAt,
  MINUTE,
  nameAt,
  ownerOf,
  stemAt,
} from "./testkit.js";

const FORCED = "force-new-cluster";

test("a directory that is named after the own history needs no label, and nor do its bases", () => {
  const holdings = holdingsOf([], [archiveOf(directoryOf("a"), [1]), archiveOf(directoryOf("e"), [1, 2])]);
  const idsOf = (history: History | null) => {
    const ownership = new Ownership(holdings, ownerOf(history));
    return [
      ownership.ofDirectory(directoryOf("a")),
      ownership.ofBackup(nameAt(1)),
      ownership.ofBackup(nameAt(2)),
    ];
  };
  expect(idsOf(historyOf("a"))).toEqual([idOf("a"), idOf("a"), undefined]);
  expect(idsOf(null)).toEqual([undefined, undefined, undefined]);
});

test("adopted backups and directories count as the own history's", () => {
  const adopted = new Set([stemAt(1), directoryOf("e")]);
  const holdings = holdingsOf([], [archiveOf(directoryOf("e"))]);
  const ownership = new Ownership(holdings, ownerOf(historyOf("a"), { adopted }));
  expect([ownership.ofBackup(nameAt(1)), ownership.ofDirectory(directoryOf("e"))]).toEqual([
    idOf("a"),
    idOf("a"),
  ]);
});

// biome-ignore format: a table, one case a line
test.each<[string, History[], string]>([
  ["inherits nothing if its parent had no ID", [historyOf("a", FORCED)], ""],
  ["does not inherit from itself if the labels form a cycle", [historyOf("a", FORCED, "b"), historyOf("b", FORCED, "a")], "b"],
  ["inherits from each ancestor of a cycle once", [historyOf("a", FORCED, "b"), historyOf("b", FORCED, "d"), historyOf("d", FORCED, "b")], "bd"],
])("a forced history %s", (_, histories, expected) => {
  const holdings = holdingsOf(histories.map((history) => historyLabelPath("c", history)));
  expect([...new Ownership(holdings, ownerOf(histories[0])).inherited.keys()]).toEqual([...expected].map(idOf));
});

test.each([
  [MINUTE, true],
  [MINUTE - 1, false],
])("a forced history inherits unless its parent has written later: began at %i ms", (createdMs, inherits) => {
  const owner = ownerOf({ ...historyOf("a", FORCED, "b"), createdMs });
  expect(new Ownership(holdingsOf([nameAt(1), labelAt(1, "b")]), owner).manages(idOf("b"))).toBe(inherits);
});

test("an ancestor's promise is the longest span in its own labels", () => {
  const label = (letter: string, spanMs: number): string =>
    backupLabelPath({ backup: nameAt(spanMs), id: idOf(letter), spanMs, nonce: "1" });
  const holdings = holdingsOf([label("b", 5), label("b", 3), label("a", 9)]);
  const { inherited } = new Ownership(holdings, ownerOf(historyOf("a", FORCED, "b")));
  expect([...inherited]).toEqual([[idOf("b"), { spanMs: 5 }]]);
});
