// The cases of judge.ts. DESIGN.md shows the same rows: `npx vitest run src/server/voting -u` writes them
// there.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { PeerStatus } from "#peer";
import type { MemberId } from "#proto";
import type { LogPosition } from "#raft";
import { type Decision, type Evidence, judge } from "./judge.js";

const DESIGN = `${import.meta.dirname}/DESIGN.md`;
const MARKS = ["<!-- cases: begin -->\n", "<!-- cases: end -->"];
const IDS: readonly MemberId[] = [1n, 2n, 3n];

interface Case {
  readonly title: string;
  /** Of member 1; what is missing is as in `OWN`. */
  readonly own?: Partial<Evidence>;
  /** By member; what is missing is as in `answer`. */
  readonly answers: Readonly<Record<number, Partial<PeerStatus>>>;
  /** Election timeouts since the start. */
  readonly after: number;
  readonly decision: string;
}

const at = (term: number, index: number): LogPosition => ({ term, index });

/** One of three members, all of which have served before; its log ends with entry 10 of term 5. */
const OWN: Evidence = {
  id: 1n,
  lastAtStart: at(5, 10),
  committedAtStart: at(5, 10),
  last: at(5, 10),
  wasRestored: false,
  hadPublished: true,
  isOnlyVoter: false,
  voters: [IDS],
  members: IDS,
};

const BLANK = { lastAtStart: at(1, 3), committedAtStart: at(1, 3), last: at(1, 3), hadPublished: false };
const ONLY_VOTER = { isOnlyVoter: true, voters: [[1n]] };

/** A member that has just started too, and whose log ends with a committed entry of term 5. */
function answer(last: number, more: Partial<PeerStatus> = {}): PeerStatus {
  const { term = 5 } = more;
  const known = { acknowledged: 0, isPublished: true, isUnstarted: false, hasLeader: false };
  return { term, last, lastTerm: term, commit: last, commitTerm: term, ...known, ...more };
}

const NEW: Partial<PeerStatus> = { ...answer(3, { term: 1 }), isPublished: false, isUnstarted: true };

const FOLLOWING: Partial<PeerStatus> = { isVoter: true, hasLeader: true };

const CASES: readonly Case[] = [
  {
    title: "All members restart",
    answers: { 2: answer(10), 3: answer(9) },
    after: 0,
    decision: "votes for logs with 5/10; stands first",
  },
  {
    title: "The same, and another log is longer",
    answers: { 2: answer(12, { commit: 10 }), 3: answer(9) },
    after: 0,
    decision: "votes for logs with 5/12, without a leader 5/10; stands second",
  },
  {
    title: "One member restarts, the others have a leader",
    answers: { 2: answer(20, { hasLeader: true, acknowledged: 10 }), 3: answer(20, { hasLeader: true }) },
    after: 0,
    decision: "votes for logs with 5/20",
  },
  { title: "One of two others is silent", answers: { 2: answer(10) }, after: 0.9, decision: "waits" },
  { title: "It stays silent", answers: { 2: answer(10) }, after: 1, decision: "votes for logs with 5/10" },
  { title: "Both others are silent", answers: {}, after: 1000, decision: "waits" },
  {
    title: "An old copy of the disk, and a leader that remembers",
    answers: { 2: answer(20, { hasLeader: true, acknowledged: 15 }) },
    after: 0,
    decision: "refuses: replace it",
  },
  {
    title: "An old copy, and the leader has restarted too",
    answers: { 2: answer(20), 3: answer(9) },
    after: 0,
    decision: "votes for logs with 5/20; stands second",
  },
  {
    title: "The disk was lost",
    own: BLANK,
    answers: { 2: answer(20) },
    after: 0,
    decision: "refuses: replace it",
  },
  {
    title: "Restored from a snapshot, the others were not",
    own: { ...BLANK, wasRestored: true },
    answers: { 2: answer(20) },
    after: 0,
    decision: "refuses: restore all, or replace it",
  },
  {
    title: "The others were restored, this one was not",
    answers: {
      2: answer(9, { isPublished: false, isUnstarted: true }),
      3: answer(9, { isPublished: false, isUnstarted: true }),
    },
    after: 0,
    decision: "refuses: replace it, or force a new cluster",
  },
  {
    title: "The others have old copies, and have not gone on",
    answers: { 2: answer(7, { isVoter: true }), 3: answer(7, { isVoter: true }) },
    after: 0,
    decision: "votes for logs with 5/7; stands first",
  },
  {
    title: "They have elected a leader in an earlier term",
    answers: { 2: answer(9, { term: 4, ...FOLLOWING }), 3: answer(9, { term: 4, ...FOLLOWING }) },
    after: 0,
    decision: "refuses: replace it, or force a new cluster",
  },
  {
    title: "They have gone past its log in that term, and restarted",
    answers: { 2: answer(20, { term: 4, isVoter: true }), 3: answer(20, { term: 4, isVoter: true }) },
    after: 0,
    decision: "refuses: replace it, or force a new cluster",
  },
  {
    title: "They have gone on in a later term, and restarted",
    answers: { 2: answer(9, { term: 6, isVoter: true }), 3: answer(9, { term: 6, isVoter: true }) },
    after: 0,
    decision: "refuses: replace it, or force a new cluster",
  },
  {
    title: "One of them only lags",
    answers: { 2: answer(7, FOLLOWING), 3: answer(20, FOLLOWING) },
    after: 0,
    decision: "votes for logs with 5/20",
  },
  {
    title: "One has an old copy from when it was alone, and has led with it",
    answers: { 2: answer(7, { term: 6, isPublished: false, hasLeader: true }), 3: answer(10) },
    after: 1,
    decision: "votes for logs with 5/10",
  },
  {
    title: "The others are without data, and have no leader yet",
    answers: { 2: answer(3, NEW), 3: answer(3, NEW) },
    after: 0,
    decision: "votes for logs with 1/3; stands first",
  },
  {
    title: "A new cluster starts",
    own: BLANK,
    answers: { 2: answer(3, NEW), 3: answer(3, NEW) },
    after: 0,
    decision: "votes for logs with 1/3; stands first",
  },
  {
    title: "A new member starts late, another one is lost",
    own: BLANK,
    answers: { 2: answer(9, { isPublished: false, isUnstarted: true }) },
    after: 19,
    decision: "waits",
  },
  {
    title: "It cannot prove that it is new",
    own: BLANK,
    answers: { 2: answer(9, { isPublished: false, isUnstarted: true }) },
    after: 20,
    decision: "votes for logs with 5/9",
  },
  {
    title: "The others were replaced while it was down",
    own: { members: IDS, voters: [IDS] },
    answers: { 4: answer(20) },
    after: 19,
    decision: "waits",
  },
  {
    title: "They stay the only ones",
    answers: { 4: answer(20) },
    after: 20,
    decision: "votes for logs with 5/20",
  },
  {
    title: "The only one that responds is a learner",
    own: { members: [...IDS, 4n] },
    answers: { 4: answer(20) },
    after: 20,
    decision: "waits",
  },
  {
    title: "That learner has replaced the others since",
    own: { members: [...IDS, 4n] },
    answers: { 4: { ...answer(20), isVoter: true } },
    after: 20,
    decision: "votes for logs with 5/20",
  },
  {
    title: "The only voter, with learners",
    own: ONLY_VOTER,
    answers: { 2: answer(10), 3: answer(8) },
    after: 0,
    decision: "votes for logs with 5/10; stands first",
  },
  {
    title: "One of them is silent",
    own: ONLY_VOTER,
    answers: { 2: answer(10) },
    after: 0.9,
    decision: "waits",
  },
  {
    title: "The only voter has an old copy",
    own: ONLY_VOTER,
    answers: { 2: answer(20) },
    after: 0,
    decision: "refuses: replace it",
  },
  {
    title: "The only member",
    own: { ...ONLY_VOTER, members: [1n] },
    answers: {},
    after: 0,
    decision: "votes for any log; stands first",
  },
  {
    title: "The only member, with a membership change to apply",
    own: { voters: [[1n]], members: [1n] },
    answers: {},
    after: 0.9,
    decision: "waits",
  },
  {
    title: "It has an old copy, from before the others joined",
    own: { ...ONLY_VOTER, members: [1n] },
    answers: { 4: answer(20) },
    after: 19,
    decision: "refuses: restore all, or replace it",
  },
];

function decide({ own, answers, after }: Case): Decision {
  const given = Object.entries(answers).map(([id, one]) => [BigInt(id), one as PeerStatus] as const);
  return judge({ ...OWN, ...own }, new Map(given), after);
}

const entry = ({ term, index }: LogPosition): string => `${term}/${index}`;

function describeDecision(decision: Decision): string {
  if (decision.do === "wait") return "waits";
  if (decision.do === "refuse") return `refuses: ${decision.remedy}`;
  const { required, requiredWithoutLeader, rank } = decision;
  const needs = required.index === 0 ? "any log" : `logs with ${entry(required)}`;
  const later =
    entry(requiredWithoutLeader) === entry(required)
      ? ""
      : `, without a leader ${entry(requiredWithoutLeader)}`;
  const place = rank === undefined ? "" : `; stands ${["first", "second", "third"][rank]}`;
  return `votes for ${needs}${later}${place}`;
}

function describeAnswers(answers: Case["answers"]): string {
  const texts = Object.entries(answers).map(([id, one]) => {
    const { last = 0, lastTerm = 0, commit = 0, commitTerm = 0, acknowledged = 0 } = one;
    let text = `m${id} ${entry(at(lastTerm, last))}`;
    if (commit !== last) text += `, committed ${entry(at(commitTerm, commit))}`;
    if (acknowledged > 0) text += `, had ${acknowledged} acknowledged`;
    if (one.isUnstarted === true) text += ", does not know it";
    if (one.hasLeader === true) text += ", has a leader";
    return text;
  });
  return texts.join("; ") || "-";
}

function tableOf(cases: readonly Case[]): string {
  const rows = cases.map(({ title, own, answers, after, decision }) => {
    const { lastAtStart } = { ...OWN, ...own };
    return `| ${title} | ${entry(lastAtStart)} | ${describeAnswers(answers)} | ${after} | ${decision} |`;
  });
  return [
    "| what has happened | its log | answers | after | it |",
    "|---|---|---|--:|---|",
    ...rows,
    "",
  ].join("\n");
}

test.each(CASES)("$title: $decision", (row) => {
  expect(describeDecision(decide(row))).toBe(row.decision);
});

test("the table in DESIGN.md has these cases", async () => {
  const text = readFileSync(DESIGN, "utf8");
  const [before, behind] = [text.split(MARKS[0])[0], text.split(MARKS[1])[1]];
  await expect([before, MARKS[0], tableOf(CASES), MARKS[1], behind].join("")).toMatchFileSnapshot(DESIGN);
});
