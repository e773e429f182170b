// Tests the limits of a backup's turn. The interval is an hour, and --backup-keep is 3. retention.test.ts has the
// usual cases.

import { expect, test } from "vitest";
import { turnOf } from "./due.js";
import { historyOf, holdingsOf, labelAt, MINUTE, nameAt, ownerOf } from "./testkit.js";

const POLICY = { keep: 3, intervalMs: 60 * MINUTE };
const OWNER = ownerOf(historyOf("a"));

test("the own backups are ordered by date in every format, and an empty file is none of them", () => {
  const holdings = holdingsOf([10, 20, 30, 40].flatMap((at) => [nameAt(at), labelAt(at, "a")]));
  const [empty, newest, converted, oldest] = holdings.backups;
  const files = { backups: [{ ...empty, bytes: 0 }, newest, oldest], unrecognized: [converted] };
  expect(turnOf({ ...holdings, ...files }, OWNER, POLICY, 40 * MINUTE, 0).own).toEqual([
    newest,
    converted,
    oldest,
  ]);
});

test("a member without a history ID counts only the backups that have none", () => {
  const holdings = holdingsOf([nameAt(10), nameAt(20), labelAt(20, "d")]);
  expect(turnOf(holdings, ownerOf(null), POLICY, 20 * MINUTE, 0).own).toMatchObject([{ name: nameAt(10) }]);
});

test.each([
  ["is not in turn while another's is recent", 59, 59, false],
  ["is in turn once the newest of any history is an interval old", 60, 0, true],
  ["is in turn once the member has waited for an interval", 0, 60, true],
])("the first backup of a history %s", (_, now, running, expected) => {
  const holdings = holdingsOf([nameAt(0), labelAt(0, "d")]);
  expect(turnOf(holdings, OWNER, POLICY, now * MINUTE, running * MINUTE).isInTurn).toBe(expected);
});

test.each([
  [179, false],
  [180, true],
])("the first backups of 13 histories use up the limit for three intervals: minute %i", (now, allows) => {
  const holdings = holdingsOf(
    [..."0123456789bcd"].flatMap((letter, at) => [nameAt(at), labelAt(at, letter)]),
  );
  expect(turnOf(holdings, OWNER, POLICY, now * MINUTE, 0).allowsOutOfTurn).toBe(allows);
});
