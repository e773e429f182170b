// Tests which members and entries a recovery takes from a log. The member is on a disk in memory, and has applied
// nothing yet. Its ID is 1, and the cluster's is "c". recover.slow.test.ts begins with a restored member.

import { beforeEach, expect, test, vi } from "vitest";
import { SeededRandom, SILENT } from "#base";
import { bootstrapContext, Membership } from "#cluster";
import { defaultConfig } from "#config";
import { ConfChange, ConfChangeType, Entry, EntryType, HardState, messageBytes, serverpb } from "#proto";
import { confChangeEntry } from "#raft";
import { RECOVERY_TERMS } from "#replica";
import { type StoppedMember, withStoppedMember } from "#server";
import { MemoryDisk, openMemberDatabase, rewriteDatabase, Wal } from "#storage";
import { ManualClock } from "#testing";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { historyLabelPath } from "../labels.js";
import { directoryOf, historyOf } from "../testkit.js";
import { listForRecovery } from "./backups.js";
import { type RecoverOptions, recoverMember } from "./recover.js";
import { put, segmentOf, UNREACHABLE } from "./testkit.js";

const walSegmentBytes = 4096;
const { AddNode, AddLearnerNode, RemoveNode } = ConfChangeType;

let ports: {
  disk: MemoryDisk;
  clock: ManualClock;
  random: SeededRandom;
  logger: typeof SILENT;
  walSegmentBytes: number;
};

beforeEach(() => {
  ports = {
    disk: new MemoryDisk(),
    clock: new ManualClock(),
    random: new SeededRandom(1),
    logger: SILENT,
    walSegmentBytes,
  };
});

/** A request of the v2 API: its ID, the method PUT, the path of the key /k, and a value. */
const V2_PUT = Buffer.from("\x08\x01\x12\x03PUT\x1a\x04/1/k\x22\x01v");

/** @param step "+2" adds member 2, "~2" adds it as a learner, "-2" removes it, and "k" or "v2" creates a key */
function entryFor(step: string, index: number, term = 2): Entry {
  if (step === "k") return put(index, term);
  if (step === "v2") return new Entry(term, index, EntryType.Normal, V2_PUT);
  const [type, id] = [{ "+": AddNode, "~": AddLearnerNode }[step[0]] ?? RemoveNode, BigInt(step[1])];
  const member = {
    id,
    name: `m${id}`,
    peerUrls: [`http://m${id}:2380`],
    clientUrls: [],
    isLearner: step[0] === "~",
  };
  const change = new ConfChange(0n, type, id, bootstrapContext(member));
  return new Entry(term, index, EntryType.ConfChange, confChangeEntry(change).data);
}

/** @param log its steps. Those after a "|" are not known to be committed. */
async function memberWith(log: string): Promise<void> {
  const { disk } = ports;
  const steps = log.split(" ");
  const entries = steps.filter((step) => step !== "|").map((step, i) => entryFor(step, i + 1));
  await disk.makeDirectory("/data/member/snap");
  await rewriteDatabase(disk, [], "/data/member/snap/db");
  const metadata = messageBytes(serverpb.MetadataSchema, { NodeID: 1n, ClusterID: 0xcn });
  const wal = await Wal.create(disk, "/data/member/wal", metadata, { segmentBytes: walSegmentBytes });
  await wal.save(new HardState(3, 0n, steps.includes("|") ? steps.indexOf("|") : steps.length), entries);
  await wal.close();
}

async function recover(options: Partial<RecoverOptions> = {}, files?: [string, Uint8Array][]) {
  const backups = files && (await listForRecovery(new MemoryStore(new Map(files)), []));
  return recoverMember(
    { dataDir: "/data", walDir: "", bumpRevision: 100, ...options },
    { ...ports, ask: UNREACHABLE, backups },
  );
}

function withMember<T>(use: (member: StoppedMember) => T | Promise<T>): Promise<T> {
  const openBackend = (directory: string) => openMemberDatabase(directory, { ...ports, inProcess: true });
  const config = { ...defaultConfig(), dataDir: "/data" };
  return withStoppedMember({ ...ports, config, openBackend }, async (member) => use(member));
}

const label = (history: Parameters<typeof historyLabelPath>[1]): [string, Uint8Array] => [
  historyLabelPath("c", history),
  new Uint8Array(0),
];

test.each([
  ["a member whose removal is committed is not asked", "+1 +2 +3 -3", [2n]],
  ["a member whose removal is not known to be committed is asked", "+1 +2 +3 | -3", [2n, 3n]],
  ["a member that the uncommitted entries add and remove is asked", "+1 +2 | +3 -3", [2n, 3n]],
])("%s", async (_, log, ids) => {
  await memberWith(log);
  expect((await recover({ isDryRun: true })).facts.peers.map(({ member }) => member.id)).toEqual(ids);
});

test("a learner becomes the only voter beyond the end of its log, and all former members count as removed", async () => {
  await memberWith("+2 +3 +4 ~1 -4 k | k k");
  expect(await recover()).toMatchObject({ outcome: "recovered", revision: 104 });
  const { members, removed, snapshot, history } = await withMember(({ files, log, record }) => ({
    ...Membership.load(files.backend).state(),
    snapshot: log.snapshot,
    history: record.history,
  }));
  expect(members).toMatchObject([{ id: 1n, name: "m1", isLearner: false }]);
  expect(removed.toSorted()).toEqual([2n, 3n, 4n]);
  expect(snapshot).toMatchObject({ index: 9, term: 3 + RECOVERY_TERMS, confState: { voters: [1n] } });
  expect(history?.parentIndex).toBe(6);
});

test.each([
  ["+1 +2 -1", "was removed from"],
  ["+2 +3", "has not finished joining"],
])("a member with the log %s %s its cluster, and is rejected", async (log, state) => {
  await memberWith(log);
  await expect(recover()).rejects.toThrow(
    `this member ${state} its cluster: recover another one, or make a new data directory from its member/snap/db with \`etcdutl snapshot restore --skip-hash-check\``,
  );
  expect(await ports.disk.list("/data/member/snap")).toEqual(["db"]);
});

test("a directory without a member is rejected with the remedies", async () => {
  await expect(recover()).rejects.toThrow(
    "found no member with a WAL in /data/member/wal: give the --data-dir and any --wal-dir with which it runs. If no member has its data, use `etcdutl snapshot restore`",
  );
});

test("a member that was always alone is recovered, whether or not it has a history ID", async () => {
  for (const history of [null, historyOf("a")]) {
    ports.disk = new MemoryDisk();
    await memberWith("+1 k");
    await withMember(({ files, record }) => files.historyFile.write({ ...record, history }));
    expect((await recover()).outcome).toBe("recovered");
  }
});

test("a recovered member is recovered again once it has added another member", async () => {
  await memberWith("+1 +2");
  await recover();
  const term = 4 + RECOVERY_TERMS;
  await withMember(({ log }) => log.wal.save(new HardState(term, 1n, 4), [entryFor("+3", 4, term)]));
  expect((await recover()).outcome).toBe("recovered");
});

test("a recovered member is recovered again if the archive continues its log", async () => {
  await memberWith("+1 +2");
  await recover();
  const history = (await withMember(({ record }) => record.history))!;
  const segment = segmentOf(`archive-c/000001-new-${history.id.slice(0, 8)}`, put(3), put(4));
  const facts = { entriesFromArchive: 1, keys: 1 };
  expect(await recover({}, [label(history), segment])).toMatchObject({ outcome: "recovered", facts });
});

test("a repeated recovery objects if the backups have entries that the first went without, unless it is forced", async () => {
  await memberWith("+1 +2 k");
  await withMember(({ files, record }) => files.historyFile.write({ ...record, history: historyOf("a") }));
  await recover();
  const files = [label(historyOf("a")), segmentOf(`archive-c/${directoryOf("a")}`, put(3), put(4))];
  const objections = [
    "This member was recovered without entries that the backups have. If it has not served since, put the original back, and run this command again. Otherwise copy the missing keys with `etcdctl export --from BACKUPS --history ID` and `etcdctl import`.",
  ];
  expect(await recover({}, files)).toMatchObject({ outcome: "rejected", objections });
  expect(await recover({ isForced: true }, files)).toMatchObject({
    outcome: "already recovered",
    objections,
  });
});

test("a failure after the commit says so, and the next command finishes the recovery", async () => {
  await memberWith("+1 +2");
  const { disk } = ports;
  const rename = disk.rename.bind(disk);
  const spy = vi
    .spyOn(disk, "rename")
    .mockImplementation((from, to) =>
      to.endsWith(".snap") ? Promise.reject(new Error("the disk is full")) : rename(from, to),
    );
  await expect(recover()).rejects.toThrow(
    "the disk is full. The recovery is committed: fix that, and run the command again or start the member",
  );
  spy.mockRestore();
  const original = expect.stringMatching(/^member\/before-recovery-[0-9a-f]{16}$/);
  expect(await recover()).toMatchObject({ outcome: "already recovered", revision: 101, original });
});

test("a copy of the database that cannot be opened is removed", async () => {
  await memberWith("+1 +2");
  const { disk } = ports;
  const open = disk.open.bind(disk);
  vi.spyOn(disk, "open").mockImplementation(async (path, mode) => {
    if (path.endsWith("recovery") && (await disk.stat(path)) !== undefined) throw new Error("it failed");
    return open(path, mode);
  });
  await expect(recover()).rejects.toThrow("it failed");
  expect(await disk.list("/data/member/snap")).toEqual(["db"]);
});

test("data with keys of the v2 API is recovered only if the operator gives them up", async () => {
  await memberWith("+1 +2 v2");
  await expect(recover()).rejects.toThrow('contains keys of the v2 API ("/k")');
  expect((await recover({ discardV2Keys: true })).outcome).toBe("recovered");
});
