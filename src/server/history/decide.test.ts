// Tests the decisions about a member's history: tables of cases, and a seeded model of the agreement under
// leader changes, late responses, crashes, rollbacks to an earlier release and replaced members.

import { describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import { ANCESTORS_MAX, type History } from "#cluster";
import { encode } from "../json.js";
import { conflictOf, decideAtStart, decideHistory, isOtherDatabase, isOtherLog } from "./decide.js";
import { EMPTY_BASE, type HistoryRecord, parseRecord, UPGRADED } from "./record.js";

type Response = { record: HistoryRecord; term: number } | undefined;

const BACKUP = "a backup of revision 9";
const idOf = (n: number) => n.toString(16).padStart(16, "0");
const historyOf = (n: number, ancestors: string[] = []): History => ({
  id: idOf(n),
  ancestors,
  cause: "bootstrap",
  createdMs: 1,
});
const recordOf = (memberId: bigint, more = {}): HistoryRecord => ({
  clusterId: 7n,
  memberId,
  directory: `d${memberId}`,
  base: "",
  history: null,
  directories: [],
  ...more,
});

function freshIds() {
  let next = 0x100;
  return { randomId: () => idOf(next++), nowMs: 5 };
}

test("a --wal-dir is of another log after a restore, but not after a force or the loss of the file", () => {
  const directories = [{ memberId: 1n, directory: "d1" }];
  const old = recordOf(1n, { base: BACKUP, history: historyOf(1), directories });
  const others = {
    restored: { directory: "new", history: null, directories: [] },
    forced: { directory: "new", history: historyOf(2, [idOf(1)]) },
    lost: { directory: "", base: "" },
    beforeItsId: { history: null, directories: [] },
  };
  const rejected = Object.entries(others).filter(([, more]) => isOtherLog(old, { ...old, ...more }));
  expect(rejected.map(([name]) => name)).toEqual(["restored"]);
});

describe("at startup", () => {
  const stored = recordOf(1n, { base: EMPTY_BASE, history: historyOf(1, [idOf(9)]) });
  const start = (facts: object) =>
    decideAtStart(
      { clusterId: 7n, memberId: 1n, stored, inDatabase: null, blankBase: null, isForced: false, ...facts },
      freshIds(),
    );

  test("a restart keeps its record and writes nothing", () => {
    expect(start({})).toEqual({ record: stored, isNew: false });
  });

  test("a restored log does not take the ID of the backup, or of a file that was left beside it", () => {
    const { record, isNew } = start({ blankBase: BACKUP, inDatabase: stored.history });
    expect(record).toMatchObject({ history: null, base: BACKUP, directory: idOf(0x100) });
    expect(isNew).toBe(true);
  });

  test("a member that restarts before its first election keeps the ID of its directory", () => {
    const blank = { stored: { ...stored, history: null }, blankBase: EMPTY_BASE };
    expect(start(blank).record.directory).toBe("d1");
  });

  test.each([EMPTY_BASE, BACKUP])("a log that begins again with %s is in another directory", (base) => {
    const { record } = start({ stored: { ...stored, base }, blankBase: base });
    expect(record).toMatchObject({ history: null, directory: idOf(0x100) });
  });

  test.each([
    ["an ancestor's ID", {}, 9, stored.history],
    ["an unrelated ID", {}, 5, historyOf(5)],
    ["an ID, beside the file of a bootstrap without one", { history: null }, 5, historyOf(5)],
    ["the ID of its backup", { history: null, base: BACKUP }, 5, null],
  ])("the history of a database with %s", (_, more, id, history) => {
    const { record } = start({ stored: { ...stored, ...more }, inDatabase: historyOf(id) });
    expect(record.history).toEqual(history);
  });

  test.each([
    ["data of an earlier release", { stored: "missing" }, UPGRADED],
    ["a deleted file", { stored: "missing", inDatabase: historyOf(1) }, ""],
    ["a corrupt file", { stored: "unreadable" }, ""],
    ["the file of another member", { stored: recordOf(2n, { history: historyOf(1) }) }, ""],
  ])("%s gives a member without an ID", (_, facts, directory) => {
    expect(start(facts).record).toMatchObject({ history: null, directory });
  });

  test("--force-new-cluster begins a history whose parent is the former one", () => {
    expect(start({ isForced: true }).record.history).toMatchObject({
      cause: "force-new-cluster",
      ancestors: [idOf(1), idOf(9)],
    });
  });

  test.each([
    ["has just been restored", { stored: "missing", blankBase: BACKUP }],
    ["has run without an ID since a restore", { stored: recordOf(1n, { base: BACKUP }) }],
    ["an earlier release has restored and run", { stored: "missing" }],
  ])("the backup's history is not the parent of a forced member that %s", (_, facts) => {
    const { history } = start({ ...facts, isForced: true, inDatabase: stored.history }).record;
    expect(history).toMatchObject({
      cause: "force-new-cluster",
      ancestors: [expect.any(String), idOf(1), idOf(9)],
    });
  });

  test("the record stays bounded however often --force-new-cluster acts", () => {
    let record = stored;
    for (let i = 0; i < 3 * ANCESTORS_MAX; i++) record = start({ stored: record, isForced: true }).record;
    expect(record.history?.ancestors).toHaveLength(ANCESTORS_MAX);
    expect(parseRecord(encode(record))).toEqual(record);
  });

  test.each([
    ["its own history", stored],
    ["a restored backup", "missing" as const],
  ])("a database of %s that commits nothing during forced restarts still belongs to its log", (_, first) => {
    const [fresh, inDatabase] = [freshIds(), stored.history];
    const facts = { clusterId: 7n, memberId: 1n, inDatabase, blankBase: null, isForced: true };
    let { record } = decideAtStart({ ...facts, stored: first }, fresh);
    for (let i = 0; i < 2 * ANCESTORS_MAX; i++) {
      const parent = record.history?.id;
      record = decideAtStart({ ...facts, stored: record }, fresh).record;
      expect([isOtherDatabase(record, inDatabase), record.history?.ancestors[0]]).toEqual([false, parent]);
    }
    expect(record.history?.ancestors).toHaveLength(ANCESTORS_MAX);
  });
});

describe("two members", () => {
  const directories = [
    { memberId: 2n, directory: "d2" },
    { memberId: 3n, directory: UPGRADED },
  ];
  const own = recordOf(1n, { history: historyOf(1), base: EMPTY_BASE, directories });
  test.each([
    ["with the same ID", recordOf(2n, { history: historyOf(1), directory: "other" }), false],
    ["with different IDs", recordOf(2n, { history: historyOf(2) }), true],
    ["of a parent and its child", recordOf(2n, { history: historyOf(2, [idOf(1)]) }), true],
    ["of which one has not adopted the ID yet", recordOf(2n, { base: EMPTY_BASE }), false],
    ["of which one joins", recordOf(4n), false],
    ["of which one has lost its file", recordOf(2n, { directory: "" }), false],
    ["of which one has a copy from before the upgrade", recordOf(3n, { directory: UPGRADED }), false],
    ["of which one has the volume of an earlier cluster", recordOf(2n, { directory: UPGRADED }), true],
    ["of which one was restored alone", recordOf(3n, { base: BACKUP }), true],
    ["of different clusters", recordOf(2n, { clusterId: 8n, history: historyOf(2) }), false],
  ])("%s conflict only with proof", (_, peer, conflicts) => {
    expect([conflictOf(own, peer) !== undefined, conflictOf(peer, own) !== undefined]).toEqual([
      conflicts,
      conflicts,
    ]);
  });

  const force = (stored: HistoryRecord | "missing") =>
    decideAtStart(
      { clusterId: 7n, memberId: 1n, stored, inDatabase: null, blankBase: null, isForced: true },
      freshIds(),
    ).record;
  const restored = recordOf(2n, { base: BACKUP, directory: "new" });
  const founder = recordOf(2n, { base: EMPTY_BASE });
  const withoutFile = { ...own, base: "", directories: [{ memberId: 2n, directory: "" }] };
  test.each([
    ["a forced member and a restored one", force(own), restored, true],
    [
      "a forced member and one that has bootstrapped again",
      force(own),
      { ...founder, directory: "new" },
      true,
    ],
    ["a member that was forced at its upgrade and a restored one", force("missing"), restored, true],
    [
      "a history that began after m2 was replaced and a restored m2",
      { ...own, base: "", directories: [] },
      restored,
      true,
    ],
    [
      "a forced member and a former one that had not adopted the ID",
      force({ ...own, base: "" }),
      founder,
      false,
    ],
    [
      "a forced member and a former one of a cluster without an ID",
      force(recordOf(1n, { base: EMPTY_BASE })),
      founder,
      false,
    ],
    ["a forced member and one that joins it", force(own), recordOf(4n), false],
    ["a history that began while m2 had no file, and a restored m2", withoutFile, restored, true],
    ["that history and an m2 that has bootstrapped again", withoutFile, founder, true],
    ["that history and the same m2", withoutFile, recordOf(2n, { directory: "" }), false],
  ])("%s conflict only with proof", (_, first, second, conflicts) => {
    expect(conflictOf(first, second) !== undefined).toBe(conflicts);
    expect(conflictOf(second, first) !== undefined).toBe(conflicts);
  });

  test.each([
    [BACKUP, BACKUP, false],
    [BACKUP, "", false],
    [BACKUP, "a backup of revision 10", true],
    [BACKUP, EMPTY_BASE, true],
  ])("without IDs that began with %j and %j conflict: %s", (first, second, conflicts) => {
    const proof = conflictOf(recordOf(1n, { base: first }), recordOf(2n, { base: second }));
    expect(proof !== undefined).toBe(conflicts);
  });
});

describe("a leader without an ID", () => {
  const decide = (second: Response, third: Response, inDatabase: History | null = null) => {
    const others = new Map([
      [2n, second],
      [3n, third],
    ]);
    return decideHistory({ own: recordOf(1n), inDatabase, term: 4, leader: 1n, others }, freshIds());
  };
  const none = (id: bigint, more = {}) => ({ record: recordOf(id, more), term: 4 });

  test("creates one after a restore, with the backup's as its parent", () => {
    const { history, directories } = decide(none(2n, { base: BACKUP }), none(3n), historyOf(1))!;
    expect(history).toEqual({ id: idOf(0x100), ancestors: [idOf(1)], cause: "restore", createdMs: 5 });
    expect(directories.map(({ directory }) => directory)).toEqual(["d1", "d2", "d3"]);
  });

  test.each([
    ["is silent", undefined],
    ["is in another term", { ...none(3n), term: 3 }],
    ["is another member at that address", none(2n)],
  ])("waits while a member %s", (_, third) => {
    expect(decide(none(2n), third)).toBeUndefined();
  });

  test("adopts the ID of any member, unless two differ", () => {
    expect(decide(none(2n, { history: historyOf(1) }), undefined)?.history?.id).toBe(idOf(1));
    expect(decide(none(2n, { history: historyOf(1) }), none(3n, { history: historyOf(2) }))).toBeUndefined();
  });
});

interface ModelMember {
  id: bigint;
  record: HistoryRecord;
  term: number;
  leader: bigint;
  /** It runs an earlier release, which keeps the file but knows nothing of it. */
  isOld: boolean;
  unwritten?: HistoryRecord;
  round?: { term: number; leader: bigint; others: Map<bigint, Response> };
}

/** Runs the rules of DESIGN.md with every step in random order, and returns the members' IDs in the end. */
function agree(seed: number) {
  const random = new SeededRandom(seed);
  const fresh = freshIds();
  const pick = <T>(items: T[]) => items[random.below(items.length)];
  const newMember = (id: bigint): ModelMember => ({
    id,
    record: recordOf(id),
    term: 0,
    leader: 0n,
    isOld: false,
  });
  const members = [1n, 2n, 3n].map(newMember);
  let [term, leader, nextId] = [0, 0n, 4n];
  const steps = {
    follow: (m: ModelMember) => Object.assign(m, { term, leader }),
    begin: (m: ModelMember) => {
      if (m.isOld || m.record.history !== null || m.unwritten || m.round) return;
      m.round = { term: m.term, leader: m.leader, others: new Map() };
      for (const other of members) if (other !== m) m.round.others.set(other.id, undefined);
    },
    respond: (m: ModelMember, other: ModelMember) => {
      if (m.round?.others.has(other.id) && !other.isOld && !other.unwritten)
        m.round.others.set(other.id, { record: other.record, term: other.term });
    },
    decide: (m: ModelMember) => {
      const { round } = m;
      m.round = undefined;
      if (round?.term !== m.term || round.leader !== m.leader) return;
      m.unwritten = decideHistory({ ...round, own: m.record, inDatabase: null }, fresh);
    },
    write: (m: ModelMember) => Object.assign(m, { record: m.unwritten ?? m.record, unwritten: undefined }),
  };
  const faults = {
    elect: (m: ModelMember) => {
      [term, leader] = [term + 1, m.id];
      steps.follow(m);
    },
    restart: (m: ModelMember) => {
      if (random.below(2) === 0) steps.write(m);
      Object.assign(m, { unwritten: undefined, round: undefined, leader: 0n, isOld: random.below(3) === 0 });
      if (m.id === leader) faults.elect(pick(members));
    },
    replace: (m: ModelMember) => {
      members.splice(members.indexOf(m), 1, newMember(nextId++));
      if (m.id === leader) faults.elect(pick(members));
    },
  };
  faults.elect(members[0]);
  const { begin, respond, decide, write, follow } = steps;
  const normal: (typeof respond)[] = [follow, begin, respond, respond, respond, respond, decide, write];
  for (let i = 0; i < 3000; i++) {
    if (i === 1000) for (const m of members) m.isOld = false;
    if (i < 1000 && random.below(30) === 0) pick(Object.values(faults))(pick(members));
    else pick(normal)(pick(members), pick(members));
    const ids = new Set(members.flatMap(({ record }) => record.history?.id ?? []));
    if (ids.size > 1) return [...ids];
  }
  return members.map(({ record }) => record.history?.id);
}

test("the members of one cluster never have two IDs, and all have one once the faults end", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const ids = agree(seed);
    expect({ seed, ids }).toEqual({ seed, ids: Array(3).fill(ids[0] ?? "an ID") });
  }
});
