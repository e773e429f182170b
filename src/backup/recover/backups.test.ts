// Tests what a recovery learns from a backup location. The first test has a real member, because the archive stores
// some entries in another form than its log.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { utf8 } from "#base";
import type { History } from "#cluster";
import { Etcd } from "#embed";
import { Entry, Operation } from "#proto";
import { type HistoryRecord, parseRecord, proposeOwn } from "#server";
import { freePort, until } from "#testing";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { withoutToken } from "../archive/member-log.js";
import { basePath } from "../archive/names.js";
import { divergedLabelPath, historyLabelPath } from "../labels.js";
import { inventoryOf } from "../replay/index.js";
import { openStore } from "../store/index.js";
import { directoryOf, historyOf, labelAt, nameAt } from "../testkit.js";
import { type Backups, backupFactsOf, entriesAfter, listForRecovery } from "./backups.js";
import type { BackupFacts } from "./objections.js";
import { put, segmentOf } from "./testkit.js";

test("the archive continues a log that ends in any kind of entry, but not another log", async () => {
  const root = mkdtempSync(join(tmpdir(), "etcd-last-entry-"));
  const backupDir = join(root, "backups");
  mkdirSync(backupDir);
  const ports = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: ["http://127.0.0.1:0"] };
  const member = await Etcd.start({
    dataDir: join(root, "data"),
    backupDir,
    backupContinuous: true,
    ...ports,
  });
  onTestFinished(() => member.stop().then(() => rmSync(root, { recursive: true })));
  await expect.poll(async () => (await inventoryOf(backupDir)).histories[0]?.spans.length).toBe(1);
  const { booted, replica, history } = member["server"];
  const first = replica.appliedIndex + 1;
  await member.client().cluster.add([`http://127.0.0.1:${await freePort()}`], { learner: true });
  // Most of these requests fail when they are applied, which does not change how they are archived.
  const fields = { key: utf8("k"), ver: "3.7.0", memberID: booted.localId, memberAttributes: { name: "m" } };
  for (const operation of Object.values<Parameters<typeof proposeOwn>[1]>(Operation))
    proposeOwn(replica, operation, fields);
  await until(() => replica.appliedIndex >= first + Object.keys(Operation).length);
  await member.client().kv.put("late", "v");
  const wal = replica.node.committedEntries(first, replica.appliedIndex + 1, 1 << 20);
  expect(wal.filter((entry) => withoutToken(entry) !== entry)).toHaveLength(1);
  await member.stop();

  const backups = await listForRecovery(openStore(backupDir), []);
  const indexesAfter = async (last: Entry): Promise<number[]> => {
    const found: number[] = [];
    for await (const { index } of entriesAfter(backups, parseRecord(history.claim)!, last.index, [last]))
      found.push(index);
    return found;
  };
  for (const last of wal.slice(0, -1)) {
    expect(await indexesAfter(last), `entry ${last.index}`).toContain(wal.at(-1)!.index);
    expect(await indexesAfter(new Entry(last.term + 1, last.index, last.type, last.data))).toEqual([]);
  }
});

type File = string | [string, Uint8Array];

const OWN = historyOf("a", "force-new-cluster", "b");
const LABELS = [OWN, historyOf("b")].map((history) => historyLabelPath("c", history));
const recordOf = (history: History | null) => ({ clusterId: 0xcn, history }) as HistoryRecord;
const archive = (letter: string, clusterId = "c"): string => `archive-${clusterId}/${directoryOf(letter)}`;

/** Returns a segment with the entries after `after`, up to `last`. */
function segment(directory: string, after: number, last: number, term = 2): File {
  const entries = Array.from({ length: last - after }, (_, i) => put(after + 1 + i, term));
  return segmentOf(directory, put(after, term), ...entries);
}

function storeOf(files: readonly File[]): MemoryStore {
  const all = [...LABELS, ...files];
  return new MemoryStore(new Map(all.map((file) => (typeof file === "string" ? [file, utf8("")] : file))));
}

describe("the facts about a location", () => {
  const NOTHING = {
    hasCluster: false,
    lastIndex: 0,
    hasMoreOfParent: false,
    hasSuccessor: false,
    highestRevision: 0,
  };
  const RECOVERED = { ...OWN, parentIndex: 9 };
  const BASES = [1, 2, 3].flatMap((at) => [
    nameAt(at),
    basePath(archive("a"), { name: nameAt(at), index: at, revision: 10 * at, timeMs: at }),
  ]);
  const SUCCESSOR = [historyLabelPath("d", historyOf("e", "restore", "a")), segment(archive("e", "d"), 4, 9)];

  // biome-ignore format: a table, one case a line
  test.each<[string, File[], History | null, Partial<BackupFacts>]>([
    ["another cluster's archive does not count", [segment(archive("a", "d"), 4, 9)], OWN, {}],
    ["the last segment gives the index and the revision", [5, 6, 7].map((last) => segment(archive("a"), last - 1, last)), OWN, { hasCluster: true, lastIndex: 7, highestRevision: 5 }],
    ["so does the last base", BASES, OWN, { hasCluster: true, lastIndex: 3, highestRevision: 30 }],
    ["a full backup without an archive gives only its index", [nameAt(1), labelAt(1, "a", 8)], OWN, { hasCluster: true, lastIndex: 8 }],
    ["an archive without an ID gives a member with one only its revision", [segment(archive("f"), 4, 9)], OWN, { hasCluster: true, highestRevision: 7 }],
    ["it gives a member without an ID its index too", [segment(archive("f"), 4, 9), segment(archive("a"), 4, 10)], null, { hasCluster: true, lastIndex: 9, highestRevision: 8 }],
    ["a successor counts under any cluster ID", SUCCESSOR, OWN, { hasSuccessor: true, highestRevision: 7 }],
    ["the parent may end where it was recovered", [segment(archive("b"), 4, 9)], RECOVERED, { hasCluster: true, highestRevision: 7 }],
    ["the parent may have more", [segment(archive("b"), 4, 10)], RECOVERED, { hasCluster: true, highestRevision: 8, hasMoreOfParent: true }],
  ])("%s", async (_, files, history, facts) => {
    const { inventory } = await listForRecovery(storeOf(files), []);
    expect(backupFactsOf(inventory, recordOf(history))).toEqual({ ...NOTHING, ...facts });
  });
});

describe("the archived entries after entry 4", () => {
  const WAL = [put(3), put(4), put(5)];
  const [OF_OWN, UNLABELED] = [segment(archive("a"), 4, 6), segment(archive("f"), 4, 6)];

  async function indexesIn(backups: Backups, history: History | null = OWN, wal = WAL): Promise<number[]> {
    const found: number[] = [];
    for await (const { index } of entriesAfter(backups, recordOf(history), 4, wal)) found.push(index);
    return found;
  }

  // biome-ignore format: a table, one case a line
  test.each<[string, File[], History | null, Entry[], number[]]>([
    ["are read once from segments that overlap, up to a gap", [segment(archive("a"), 2, 6), segment(archive("a"), 5, 7), segment(archive("a"), 8, 9)], OWN, WAL, [5, 6, 7]],
    ["continue in the next directory of the history", [OF_OWN, segment("archive-c/000002-gap-aaaaaaaa", 6, 7)], OWN, WAL, [5, 6, 7]],
    ["are not taken from another log", [segment(archive("a"), 4, 6, 3)], OWN, WAL, []],
    ["are not taken from another history", [segment(archive("b"), 4, 6), UNLABELED], OWN, WAL, []],
    ["are not taken from another cluster", [segment(archive("f", "d"), 4, 6)], null, WAL, []],
    ["are not taken from a directory that has diverged", [OF_OWN, divergedLabelPath("c", directoryOf("a"))], OWN, WAL, []],
    ["are not sought in a full backup", [nameAt(1), labelAt(1, "a", 8)], OWN, WAL, []],
    ["need no history ID if the WAL has that entry", [UNLABELED], null, WAL, [5, 6]],
    ["need only the history ID if the WAL ends in a snapshot", [OF_OWN], OWN, [], [5, 6]],
    ["are not taken if there is neither", [UNLABELED], null, [], []],
  ])("%s", async (_, files, history, wal, expected) => {
    expect(await indexesIn(await listForRecovery(storeOf(files), []), history, wal)).toEqual(expected);
  });

  test("end in an error at a segment that does not continue the one before it", async () => {
    const other = segment(archive("a"), 6, 7, 3);
    await expect(indexesIn(await listForRecovery(storeOf([OF_OWN, other]), []))).rejects.toThrow(
      `archive file ${other[0]} `,
    );
  });

  test.each([
    ["are read again with root's permissions if access is denied", "EACCES", true, [5, 6]],
    ["are not read again after another error", "EIO", true, "Error: EIO"],
    ["are not read again if the command has no other permissions", "EACCES", false, "Error: EACCES"],
  ])("%s", async (_, code, isRoot, expected) => {
    const store = storeOf([OF_OWN]);
    const backups = await listForRecovery(store, []);
    store.faultOf = () => Promise.reject(Object.assign(new Error(code), { code }));
    const asCaller = <T>(read: () => Promise<T>): Promise<T> => {
      store.faultOf = () => undefined;
      return read();
    };
    expect(await indexesIn(isRoot ? { ...backups, asCaller } : backups).catch(String)).toEqual(expected);
  });
});
