// Tests which files without a history ID an upgraded member expires.

import { createReadStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { BACKGROUND_CLOCK, SILENT, utf8 } from "#base";
import { writeRevisionKey } from "#proto";
import { HISTORY_KEY, historyBytes, type Server } from "#server";
import { NodeDisk, rewriteDatabase } from "#storage";
import { ManualClock, testDirectory } from "#testing";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { backupName, backupOf, stemOf } from "../backup-files.js";
import { backupLabelPath, labelsOf } from "../labels.js";
import { BucketStore } from "../store/bucket-store.js";
import { DirectoryStore } from "../store/directory-store.js";
import { BackupFileError, type BackupStore } from "../store/index.js";
import { FakeBucket, httpError } from "../store/testkit.js";
import { archiveOf, databaseWith, directoryOf, historyOf, holdingsOf, recordingLogger } from "../testkit.js";
import { Adoption, verdictsOf } from "./adoption.js";
import { contradicts, sampleOf, sampleOfStream } from "./sample.js";

const nameAtSecond = (second: number): string => backupName("c", second * 1000);
const stemAt = (second: number): string => stemOf(nameAtSecond(second));
const label = (second: number, id?: string): string =>
  backupLabelPath({ backup: nameAtSecond(second), id, spanMs: 1, nonce: "1" });

const history = { id: "a".repeat(16), ancestors: [], cause: "upgrade", createdMs: 5000 };
const owner = { clusterId: "c", history, written: new Set<string>(), followed: new Set<string>() };

/** The cluster got its ID at second 5. The directory "old" has the bases 1 and 2. */
test.each([
  ["nothing is known", [], {}, "1 2 3 9 old", ""],
  ["a label names another history", [label(3, "b".repeat(16))], {}, "1 2 9 old", ""],
  ["labels record a cluster without an ID", [label(3), label(9)], {}, "1 2 3 old", ""],
  ["a base has the own history ID", [label(1, history.id)], {}, "2 3 9 old", ""],
  ["other data has a label already", [label(3, "b".repeat(16))], { [stemAt(3)]: "foreign" }, "1 2 9 old", ""],
  ["a backup is unreadable", [], { [stemAt(3)]: "unreadable" }, "1 2 9 old", ""],
  ["a base has other data", [], { [stemAt(2)]: "foreign" }, "3 9", "2"],
  ["the archive has another log", [], { old: "foreign" }, "3 9", "old"],
  ["an earlier process has found other data", [`.histories/diverged-c-${stemAt(2)}`], {}, "3 9", ""],
] as const)("the files that are adopted if %s", (_, paths, contents, adopted, foreign) => {
  const bases = [1, 2].map((at) => ({
    path: "",
    name: nameAtSecond(at),
    index: at,
    revision: at,
    timeMs: at,
  }));
  const holdings = {
    backups: [1, 2, 3, 9].map((at) => backupOf(nameAtSecond(at), 1000)!),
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
  [
    "one differing record among others",
    { records: [...recordAt(2, "own").records, ...recordAt(6, "any").records] },
    true,
  ],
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
  for (const n of [1, 2]) bucket.objects.set(nameAtSecond(n), readFileSync(await databaseOf(1, n)));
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
  const backups = [1, 2].map((at) => backupOf(nameAtSecond(at), 1000)!);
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

test("a backup that records the lack of an ID is adopted, unless it is dated after the cluster got one", () => {
  const holdings = holdingsOf([nameAtSecond(5), label(5)]);
  for (const one of [owner, { ...owner, history: null }])
    expect([...verdictsOf(holdings, one, new Map()).adopted]).toEqual([stemAt(5)]);
});

test("a directory whose history is known is not judged", () => {
  const holdings = holdingsOf([], [archiveOf(directoryOf("a"))]);
  expect(verdictsOf(holdings, owner, new Map())).toEqual({ adopted: new Set(), foreign: [] });
});

describe("a sample", () => {
  async function* streamOf(...chunks: Uint8Array[]): AsyncGenerator<Uint8Array, void> {
    yield* chunks;
  }

  test("ends with the record that reaches 256 KiB", async () => {
    // The key of each record has 17 bytes.
    const database = await databaseWith(Array(6).fill(new Uint8Array(65_536 - 17)));
    const path = join(testDirectory(), "db");
    writeFileSync(path, database);
    const records = [2, 3, 4, 5].map((main) => ({ main, sub: 0 }));
    expect(sampleOf(path)).toMatchObject({ revision: 7, records });
    expect(await sampleOfStream(streamOf(database))).toMatchObject({ revision: 5, records });
  });

  test("of a stream reads only its first 4 MiB", async () => {
    const [database, mib] = [await databaseWith([]), 2 ** 20];
    const stream = streamOf(Buffer.concat([database], 3 * mib), new Uint8Array(mib), new Uint8Array(mib));
    const next = vi.spyOn(stream, "next");
    expect(await sampleOfStream(stream)).toEqual({ revision: 0, historyId: undefined, records: [] });
    expect(next).toHaveBeenCalledTimes(2);
  });
});

describe("an upgraded member", () => {
  /** Its history descends from "b", and its only record has the value "own". */
  function memberOn(store: BackupStore) {
    const facts = { isUpgraded: true, current: historyOf("a", "force-new-cluster", "b") };
    const timeline = { mark: (): object | undefined => ({}) };
    const server = {
      history: facts,
      state: { store: { currentRevision: 2, compactedRevision: 0 } },
      booted: { origin: { backend: { readRevision: () => utf8("own") } } },
      tasks: { timeline },
    } as unknown as Server;
    const [confirm, logger] = [vi.fn(async () => {}), recordingLogger()];
    const adoption = new Adoption({ server, store, confirm, clock: new ManualClock(), logger });
    const judge = (paths: string[], foreign: string[] = []) =>
      adoption.judge(holdingsOf(paths, [archiveOf("old")]), owner, foreign).then((verdicts) => ({
        adopted: [...verdicts.adopted].sort(),
        foreign: verdicts.foreign,
      }));
    return { adoption, judge, facts, timeline, confirm, lines: logger.lines };
  }

  const holding = (value: string): Promise<Buffer> => databaseWith([utf8(value)]);

  test("reads each unlabeled backup once, after a confirmation, unless it is encrypted", async () => {
    const [plain, compressed, encrypted, labeled] = [
      nameAtSecond(1),
      `${nameAtSecond(2)}.gz`,
      `${nameAtSecond(3)}.age`,
      nameAtSecond(4),
    ];
    const store = new MemoryStore(
      new Map([
        [plain, await holding("own")],
        [compressed, gzipSync(await holding("other"))],
      ]),
    );
    const read = vi.spyOn(store, "read");
    const { judge, confirm } = memberOn(store);
    for (let round = 0; round < 2; round++)
      expect(await judge([plain, compressed, encrypted, labeled, label(4, history.id)], ["old"])).toEqual({
        adopted: [stemAt(1), stemAt(3)],
        foreign: [stemAt(2), "old"],
      });
    expect([read.mock.calls.flat(), confirm.mock.calls.length]).toEqual([[compressed, plain], 1]);
  });

  test("is the only kind that adopts anything", async () => {
    const { judge, facts } = memberOn(new MemoryStore());
    facts.isUpgraded = false;
    expect(await judge([`${nameAtSecond(1)}.age`])).toEqual({ adopted: [], foreign: [] });
  });

  test("compares nothing while it installs a snapshot", async () => {
    const { judge, timeline } = memberOn(new MemoryStore(new Map([[nameAtSecond(1), await holding("own")]])));
    timeline.mark = () => undefined;
    await expect(judge([nameAtSecond(1)])).rejects.toThrow("the member is installing a snapshot");
  });

  test.each([
    [
      "keeps a file in a directory that it may not read, and warns each time",
      "/backups/file",
      "warn",
      "keeping a backup that cannot be read",
      2,
    ],
    [
      "stops reading a bucket that denies it, and says so once",
      undefined,
      "info",
      "backups without a history ID expire unchecked, because reading is denied",
      1,
    ],
  ])("%s", async (_, path, level, message, count) => {
    const store = Object.assign(new MemoryStore(), { localPath: () => path });
    const cause = Object.assign(new Error("denied"), { code: "EACCES" });
    store.faultOf = () => Promise.reject(new BackupFileError("file", "it is denied", cause));
    const [name, { judge, lines }] = [`${nameAtSecond(1)}.gz`, memberOn(store)];
    await judge([name]);
    expect((await judge([name])).adopted.includes(stemAt(1))).toBe(path === undefined);
    expect(lines).toEqual(
      Array(count).fill({ level, message, name, error: expect.stringContaining("it is denied") }),
    );
  });

  test("reads the history ID of a plain local file, and accepts that of an ancestor", async () => {
    const root = testDirectory();
    for (const [i, letter] of [..."bd"].entries()) {
      const entry = {
        bucket: "meta",
        key: utf8(HISTORY_KEY),
        value: historyBytes(historyOf(letter)),
      } as const;
      writeFileSync(join(root, nameAtSecond(i)), await databaseWith([utf8("own")], { entries: [entry] }));
    }
    const { judge, lines } = memberOn(new DirectoryStore(root));
    expect(await judge([0, 1, 2].map(nameAtSecond))).toEqual({
      adopted: [stemAt(0), "old"],
      foreign: [stemAt(1)],
    });
    expect(lines).toMatchObject([{ message: "keeping a backup that cannot be read", name: nameAtSecond(2) }]);
  });

  test("does not wait for a local file once it stops", async () => {
    const root = testDirectory();
    const { judge, adoption } = memberOn(new DirectoryStore(root));
    adoption.close();
    await expect(judge([nameAtSecond(1)])).rejects.toThrow(`the access to ${root} was canceled`);
  });
});
