// Tests etcdutl snapshot restore and verify, and etcdctl backup list, on a location with an archive: what they
// restore, and that a file which is corrupt, truncated, missing or foreign is named and changes nothing.

import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { afterAll, beforeAll, expect, test } from "vitest";
import { inventoryOf, newestArguments } from "#backup";
import { SeededRandom } from "#base";
import { hashKvOfFile } from "#offline";
import { Operation } from "#proto";
import { seeds } from "#testing";
import { decodeSegment, encodeSegment } from "../../../src/backup/archive/segment.js";
import { Replayer } from "../../../src/backup/replay/replayer.js";
import { describeKey, Recording, START_MS } from "../../../src/backup/replay/testkit.js";
import { type Outcome, runOurs, runOurUtl } from "./in-process.js";

const HISTORY = "000001-new-00000001";

let root: string;
let count = 0;
let keyFile: string;
/** Each has two full backups. The foreign ones are of another cluster with the same ID. */
let plain: { own: Recording; foreign: Recording };
let encrypted: typeof plain;

const newPath = (): string => join(root, String(++count));
const iso = (timeMs: number): string => new Date(timeMs).toISOString().replace(".000", "");

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "restore-point-"));
  const identity = await generateIdentity();
  keyFile = newPath();
  writeFileSync(keyFile, identity);
  const pair = async (recipient: string): Promise<typeof plain> => ({
    own: await (await Recording.open(newPath(), 1, { recipient })).record(2),
    foreign: await (await Recording.open(newPath(), 2, { recipient })).record(2),
  });
  [plain, encrypted] = [await pair(""), await pair(await identityToRecipient(identity))];
});

afterAll(() => rmSync(root, { recursive: true, force: true }));

async function restore(...args: string[]): Promise<Outcome & { dataDir: string }> {
  const dataDir = newPath();
  return { ...(await runOurUtl("snapshot", "restore", ...args, "--data-dir", dataDir)), dataDir };
}

async function contentOf({ code, stderr, dataDir }: Outcome & { dataDir: string }) {
  expect(code, stderr).toBe(0);
  expect(readdirSync(dataDir)).toEqual(["member"]);
  const path = join(dataDir, "member/snap/db");
  const { hash } = hashKvOfFile(path, 0);
  const replayer = await Replayer.open(path);
  const { auth, leases } = replayer.state;
  const keys = [...replayer.keys({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) })].map(describeKey);
  await replayer.close();
  return { revision: replayer.revision, hash, keys, users: [...auth.users.names()], leases: leases.list() };
}

function stateAt({ revisions }: Recording, { revision, hash, users, leases }: Recording["marks"][number]) {
  return { revision, hash, keys: revisions.get(revision)!.keys, users, leases };
}

function copyOf({ location }: Recording): string {
  const copy = newPath();
  cpSync(location, copy, { recursive: true });
  return copy;
}

test("restores the newest state, and prints the arguments that pin it", async () => {
  const { own } = encrypted;
  const mark = own.marks.at(-1)!;
  const newest = await restore(own.location, "--identity", keyFile);
  expect(await contentOf(newest)).toEqual(stateAt(own, mark));
  const pinned = [own.location, "--history", HISTORY, "--at-revision", String(mark.revision)];
  expect(newestArguments(await inventoryOf(own.location))).toEqual(pinned);
  pinned.push("--at-index", String(mark.index));
  expect(newest.stdout).toBe(
    `Restored revision ${mark.revision}, the state at ${iso(mark.timeMs)}, from ${own.backups[1]} and the archive directory ${HISTORY}.\n` +
      `Restore the other members from the same state: etcdutl snapshot restore ${pinned.join(" ")} ...\n` +
      `If their machines do not share ${own.location}, copy it to them first.\n`,
  );
  expect(await contentOf(await restore(...pinned, "--identity", keyFile))).toEqual(stateAt(own, mark));
});

test.each(seeds(1, 6))("restores a time and a revision, seed %i", async (seed) => {
  const { own } = plain;
  const random = new SeededRandom(seed);
  const mark = own.marks.at(-2 - random.below(25))!;
  const byTime = await restore(own.location, "--at", iso(mark.timeMs + random.below(1000)));
  expect(await contentOf(byTime)).toEqual(stateAt(own, mark));
  const revision = own.revision - random.below(40);
  const byRevision = await contentOf(await restore(own.location, "--at-revision", String(revision)));
  expect(byRevision).toMatchObject({ revision, keys: own.revisions.get(revision)!.keys });
});

test("a revision from a snapshot's own history keeps its keys attached to leases", async () => {
  const recording = await Recording.open(newPath(), 1);
  recording.apply(Operation.LeaseGrant, { ID: 7n, TTL: 600n });
  recording.apply(Operation.Put, { key: Buffer.from("lock"), lease: 7n });
  recording.apply(Operation.LeaseRevoke, { ID: 7n });
  recording.mark();
  await recording.backUp(false);
  const restored = await restore(join(recording.location, recording.backups[0]), "--at-revision", "2");
  expect(restored.stderr).toContain("only the keys are restored to this revision");
  expect(await contentOf(restored)).toMatchObject({ revision: 2, keys: ["lock= 2 2 1 7"], leases: [7n] });
  const newest = await restore(recording.location, "--bump-revision", "1000", "--mark-compacted");
  expect(newest.stdout).toContain(
    `snapshot restore ${recording.location}/${recording.backups[0]} --bump-revision 1000 --mark-compacted ...`,
  );
  expect(await contentOf(newest)).toMatchObject({ revision: 1003, keys: [] });
});

test("rejects bad points, and points beyond either end", async () => {
  const { location, revision, marks } = plain.own;
  const end = `revision ${revision} at ${iso(marks.at(-1)!.timeMs)}`;
  for (const [args, message] of [
    [["--at", "1234"], "write --at-revision 1234"],
    [["--at", ""], "this is not a time"],
    [["--at", "1m", "--at-revision", "5"], "mutually exclusive"],
    [["--at-revision", "0"], "must be 1 or higher"],
    [["--at-index", "5"], "needs --at-revision"],
    [["--at-revision", "2"], "before the oldest state. The nearest point that can be restored is revision"],
    [
      ["--at-revision", String(revision + 1)],
      `after the newest state. The nearest point that can be restored is ${end}`,
    ],
    [["--at", iso(START_MS + 3_600_000)], end],
    [["--history", "none"], "contains no backups for --history none"],
  ] as const) {
    const { code, stderr, dataDir } = await restore(location, ...args);
    expect(stderr).toContain(message);
    expect([code === 0, existsSync(dataDir)]).toEqual([false, false]);
  }
});

test("a gap is listed, fails verification, and cannot be restored into", async () => {
  const { own } = plain;
  const location = copyOf(own);
  expect(await runOurUtl("snapshot", "verify", location)).toMatchObject({ code: 0, stdout: "2, 6, 1, 0\n" });
  rmSync(join(location, own.segments[1]));
  const listed = await runOurs({ args: ["backup", "list", location] });
  expect(
    listed.stdout
      .trimEnd()
      .split("\n")
      .map((line) => line.split(", ")[0]),
  ).toEqual(own.backups.toReversed());
  expect(listed.stderr).toMatch(/^Can be restored: .*\nGAP, cannot be restored: .*\nCan be restored: .*\n$/);
  const [, gap] = JSON.parse(
    (await runOurs({ args: ["backup", "list", location, "--spans", "-w", "json"] })).stdout,
  );
  expect(gap).toMatchObject({ kind: "gap", history: HISTORY, clusterId: "c1" });
  const { code, stderr } = await restore(location, "--at-revision", String(gap.fromRevision + 1));
  expect(code).toBe(1);
  expect(stderr).toContain(`are missing before ${own.segments[2]}`);
  expect(stderr).toMatch(
    `are revision ${gap.fromRevision} at ${gap.fromTime} (archive directory ${HISTORY}) and revision ${gap.toRevision} at`,
  );
  expect((await runOurUtl("snapshot", "verify", location)).stderr).toContain(
    `are missing before ${own.segments[2]}`,
  );
  expect(await contentOf(await restore(location))).toEqual(stateAt(own, own.marks.at(-1)!));
});

interface Victim {
  readonly location: string;
  readonly own: Recording;
  readonly foreign: Recording;
  readonly random: SeededRandom;
}

/** Returns one of the segments after the newest full backup. */
function neededFile({ own, random }: Victim): string {
  return own.segments[3 + random.below(3)];
}

/** Each damages a location, and returns the name and the cause that the error must contain. */
const FAULTS: Record<string, (victim: Victim) => [name: string, cause: RegExp]> = {
  "a flipped bit": (victim) => {
    const path = join(victim.location, neededFile(victim));
    const bytes = readFileSync(path);
    bytes[victim.random.below(bytes.length)] ^= 1 << victim.random.below(8);
    writeFileSync(path, bytes);
    return [basename(path), /corrupt|truncated|is not a segment/];
  },
  "a truncated file": (victim) => {
    const path = join(victim.location, neededFile(victim));
    const bytes = readFileSync(path);
    writeFileSync(path, bytes.subarray(0, victim.random.below(bytes.length)));
    return [basename(path), /truncated/];
  },
  "a missing segment": ({ location, own, random }) => {
    const at = 3 + random.below(2);
    rmSync(join(location, own.segments[at]));
    return [own.segments[at + 1], /entries \d+ to \d+ are missing/];
  },
  "a missing full backup": ({ location, own }) => {
    for (const name of own.backups) rmSync(join(location, name));
    return [own.backups[1], /is missing/];
  },
  "a foreign segment": ({ location, own, foreign, random }) => {
    const at = 3 + random.below(3);
    copyFileSync(join(foreign.location, foreign.segments[at]), join(location, own.segments[at]));
    return [own.segments[at], /does not belong here/];
  },
};

async function expectRejected(location: string, key: string, name: string, cause: RegExp): Promise<void> {
  const before = readdirSync(location, { recursive: true });
  const restored = await restore(location, "--identity", key);
  for (const { code, stdout, stderr } of [
    restored,
    await runOurUtl("snapshot", "verify", location, "--identity", key),
  ]) {
    expect(stderr).toContain(name);
    expect(stderr).toMatch(cause);
    expect([code, stdout]).toEqual([1, ""]);
  }
  expect(existsSync(restored.dataDir)).toBe(false);
  const last = /point .*can be restored is revision (\d+) .* with --history (\S+)/.exec(restored.stderr);
  expect(last === null).toBe(/\.db|^\.gz/.test(name));
  if (last !== null) {
    const earlier = await restore(
      location,
      "--identity",
      key,
      "--at-revision",
      last[1],
      "--history",
      last[2],
    );
    expect(await contentOf(earlier)).toMatchObject({ revision: Number(last[1]) });
  }
  expect(readdirSync(location, { recursive: true })).toEqual(before);
}

test.each(Object.keys(FAULTS).flatMap((fault) => seeds(1, 2).map((seed) => [fault, seed] as const)))(
  "%s is named, and nothing is changed, seed %i",
  async (fault, seed) => {
    const { own, foreign } = seed % 2 === 0 ? encrypted : plain;
    const location = copyOf(own);
    await expectRejected(
      location,
      keyFile,
      ...FAULTS[fault]({ location, own, foreign, random: new SeededRandom(seed) }),
    );
  },
);

test.each(["corrupt", "encrypted and corrupt", "foreign"])(
  "a full backup that is %s fails verification, and a restore uses an older one",
  async (fault) => {
    const { own, foreign } = fault.startsWith("encrypted") ? encrypted : plain;
    const location = copyOf(own);
    const path = join(location, own.backups[1]);
    if (fault === "foreign") copyFileSync(join(foreign.location, foreign.backups[1]), path);
    else writeFileSync(path, readFileSync(path).fill("X", 900, 904));
    const restored = await restore(location, "--identity", keyFile);
    expect(await contentOf(restored)).toEqual(stateAt(own, own.marks.at(-1)!));
    expect(restored.stdout).toContain(own.backups[0]);
    const verified = await runOurUtl("snapshot", "verify", location, "--identity", keyFile);
    expect(verified.code).toBe(1);
    for (const { stderr } of [restored, verified]) {
      expect(stderr).toContain(own.backups[1]);
      expect(stderr).toMatch(/is corrupt|does not belong to its archive/);
    }
  },
);

test("without an archive, the error for a corrupt backup names the one before it", async () => {
  const location = copyOf(plain.own);
  rmSync(join(location, "archive-c1"), { recursive: true });
  writeFileSync(join(location, plain.own.backups[1]), "");
  const { code, stderr } = await restore(location);
  expect([code, stderr]).toEqual([
    1,
    expect.stringContaining(`name the file ${join(location, plain.own.backups[0])}`),
  ]);
});

test("a wrong key is named, and nothing is changed", async () => {
  const wrongKey = newPath();
  writeFileSync(wrongKey, await generateIdentity());
  await expectRejected(encrypted.own.location, wrongKey, ".gz.age", /encrypted to another key/);
});

test("a replay that misses a recorded revision is rejected", async () => {
  const location = copyOf(plain.own);
  const path = plain.own.segments[4];
  const segment = decodeSegment(readFileSync(join(location, path)), { path });
  const marks = segment.marks.map((mark) => ({ ...mark, revision: mark.revision + 1 }));
  writeFileSync(join(location, path), encodeSegment({ ...segment, marks }));
  await expectRejected(location, keyFile, path, /leads to revision \d+, but the cluster had revision/);
});
