// Tests which files without a history ID an upgraded member expires.

import { createReadStream, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { BACKGROUND_CLOCK, SILENT, utf8 } from "#base";
import { writeRevisionKey } from "#proto";
import type { Server } from "#server";
import { NodeDisk, rewriteDatabase } from "#storage";
import { backupName, backupOf, stemOf } from "../backup-files.js";
import { backupLabelPath, labelsOf } from "../labels.js";
import { BucketStore } from "../store/bucket-store.js";
import { FakeBucket, httpError } from "../store/testkit.js";
import { Adoption, verdictsOf } from "./adoption.js";
import { contradicts, sampleOf, sampleOfStream } from "./sample.js";

const nameAt = (second: number): string => backupName("c", second * 1000);
const stemAt = (second: number): string => stemOf(nameAt(second));
const label = (second: number, id?: string): string =>
  backupLabelPath({ backup: nameAt(second), id, spanMs: 1, nonce: "1" });

const history = { id: "a".repeat(16), ancestors: [], cause: "upgrade", createdMs: 5000 };
const owner = { clusterId: "c", history, written: new Set<string>(), followed: new Set<string>() };

/** The cluster got its ID at second 5. The directory "old" has the bases 1 and 2. */
test.each([
  ["nothing is known", [], {}, "1 2 3 9 old", ""],
  ["a label names another history", [label(3, "b".repeat(16))], {}, "1 2 9 old", ""],
  ["labels record a cluster without an ID", [label(3), label(9)], {}, "1 2 3 old", ""],
  ["a backup is unreadable", [], { [stemAt(3)]: "unreadable" }, "1 2 9 old", ""],
  ["a base has other data", [], { [stemAt(2)]: "foreign" }, "3 9", "2"],
  ["the archive has another log", [], { old: "foreign" }, "3 9", "old"],
  ["an earlier process has found other data", [`.histories/diverged-c-${stemAt(2)}`], {}, "3 9", ""],
] as const)("the files that are adopted if %s", (_, paths, contents, adopted, foreign) => {
  const bases = [1, 2].map((at) => ({ path: "", name: nameAt(at), index: at, revision: at, timeMs: at }));
  const holdings = {
    backups: [1, 2, 3, 9].map((at) => backupOf(nameAt(at), 1000)!),
    unrecognized: [],
    directories: [{ name: "old", bases, tip: undefined }],
    labels: labelsOf(paths),
  };
  const verdicts = verdictsOf(holdings, owner, new Map(Object.entries(contents)));
  const short = (names: Iterable<string>): string => [...names].join(" ").replace(/etcd\S+(\d)Z/g, "$1");
  expect([short(verdicts.adopted), short(verdicts.foreign)]).toEqual([adopted, foreign]);
});

const recordAt = (main: number, value: string) => ({ records: [{ main, sub: 0, value: utf8(value) }] });

test.each([
  ["the same record", recordAt(2, "own"), false],
  ["a compacted record", recordAt(5, "any"), false],
  ["another record", recordAt(2, "other"), true],
  ["a record that the member lacks", recordAt(6, "any"), true],
  ["a later revision", { revision: 10 }, true],
  ["another history ID", { historyId: "b" }, true],
])("whether a backup with %s is of other data", (_, sample, expected) => {
  const backend = { readRevision: (main: number) => (main === 2 ? utf8("own") : undefined) };
  const own = { revision: 9, compactedRevision: 5, historyIds: ["a"], backend };
  expect(contradicts({ revision: 9, historyId: undefined, records: [], ...sample }, own)).toBe(expected);
});

async function databaseOf(length: number, bytes: number): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "sample-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const records = Array.from({ length }, (_, i) => {
    const key = new Uint8Array(18);
    const keyBytes = writeRevisionKey(key, i + 2, 0, i % 2 === 1);
    return { bucket: "key", key: key.subarray(0, keyBytes), value: new Uint8Array(bytes).fill(i) };
  });
  const user = { bucket: "authUsers", key: utf8("eightchr_eightchr"), value: utf8("user") };
  const path = join(directory, "db");
  await rewriteDatabase(new NodeDisk(), [user, ...records], path);
  return path;
}

test.each([
  [2, 10],
  [500, 100],
  [60, 100_000],
])("a stream of %d records of %d bytes gives the same sample as the file", async (length, bytes) => {
  const path = await databaseOf(length, bytes);
  const [streamed, whole] = [await sampleOfStream(createReadStream(path)), sampleOf(path)].map((sample) =>
    sample.records.map(({ main, value }) => `${main} ${Buffer.from(value).toString("hex")}`),
  );
  expect(streamed.length).toBeGreaterThan(1);
  expect(streamed).toEqual(whole);
});

test.each([
  ["is compared once it can be read", 503, [[], [1]]],
  [
    "expires unchecked if reading is denied",
    403,
    [
      [1, 2],
      [1, 2],
    ],
  ],
])("a backup in a bucket %s", async (_, status, rounds) => {
  const bucket = new FakeBucket();
  for (const n of [1, 2]) bucket.objects.set(nameAt(n), readFileSync(await databaseOf(1, n)));
  const server = {
    history: { isUpgraded: true, current: null },
    state: { store: { currentRevision: 2, compactedRevision: 0 } },
    booted: { origin: { backend: { readRevision: () => new Uint8Array(1) } } },
    tasks: { timeline: { mark: () => ({}) } },
  } as unknown as Server;
  const store = new BucketStore("s3://store", undefined, bucket.library);
  const adoption = new Adoption({
    server,
    store,
    confirm: async () => {},
    clock: BACKGROUND_CLOCK,
    logger: SILENT,
  });
  const backups = [1, 2].map((at) => backupOf(nameAt(at), 1000)!);
  const holdings = { backups, unrecognized: [], directories: [], labels: labelsOf([]) };
  const { deliver } = bucket;
  bucket.deliver = () => {
    throw httpError(status, "it failed");
  };
  for (const adopted of rounds) {
    expect([...(await adoption.judge(holdings, owner, [])).adopted]).toEqual(adopted.map(stemAt));
    bucket.deliver = deliver;
  }
});
