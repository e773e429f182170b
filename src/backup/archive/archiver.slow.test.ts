// Tests the writers of the archive on a manual clock: who writes, and which directory is continued.

import { expect, test } from "vitest";
import { SeededRandom, SILENT } from "#base";
import { seeds } from "#testing";
import type { StoreOperation } from "../../sim/recovery/memory-store.js";
import { rivalsAmong } from "./archive-end.js";
import { FINISH_MS } from "./archiver.js";
import { GAP_WAIT_MS, HISTORY_ID_WAIT_MS, IDLE_WAIT_MS, UNTIDY_SEGMENTS } from "./schedule.js";
import { decodeSegment } from "./segment.js";
import { FakeCluster, type FakeMember, STEP_MS } from "./testkit.js";

const PROMISED_MS = 10_000;

/** Starts a cluster whose history has a full backup at index 1. */
async function started(size: number): Promise<FakeCluster> {
  const cluster = new FakeCluster(size);
  await cluster.run(2000);
  await cluster.members[0].backUp("etcd-first");
  return cluster;
}

function writerOf(cluster: FakeCluster): Promise<FakeMember> {
  return cluster.catalog().then(([{ segments }]) => cluster.members[Number(segments.at(-1)!.writer) - 1]);
}

/** Checks that the only history has every entry that is older than the promise, and that no time is early. */
async function expectComplete(cluster: FakeCluster): Promise<void> {
  const [history, ...others] = await cluster.catalog();
  expect([others, history.gaps]).toEqual([[], []]);
  const segments = cluster.segmentsOf(history, history.bases[0].index);
  const entries = segments.flatMap((segment) => segment.entries);
  const differs = entries.find(
    ({ index, data }) => Buffer.compare(data, cluster.entries[index - 1].data) !== 0,
  );
  expect(differs).toBeUndefined();
  const { index, timeMs } = history.spans[0].to;
  const missing = cluster.commits.find((_, i) => i >= index && cluster.entries[i].data.length > 0);
  expect(missing?.timeMs ?? Infinity).toBeGreaterThan(cluster.timeMs - PROMISED_MS);
  expect(missing?.timeMs ?? Infinity).toBeGreaterThanOrEqual(timeMs);
  const wrong = segments
    .flatMap(({ marks }) => marks)
    .filter(({ index, revision, timeMs }) => {
      const commit = cluster.commits[index - 1];
      return timeMs < commit.timeMs || revision !== commit.revision;
    });
  expect(wrong).toEqual([]);
}

test("one member writes the archive, and the others do not interfere", async () => {
  const cluster = await started(3);
  await cluster.run(60_000, () => cluster.commit());
  await expectComplete(cluster);
  const [{ segments }] = await cluster.catalog();
  expect(new Set(segments.map(({ writer }) => writer)).size).toBe(1);
  expect(segments.length).toBeLessThanOrEqual(15);
});

const LOSSES: Record<string, (member: FakeMember) => void> = {
  "is killed": (member) => member.kill(),
  "is partitioned": (member) => Object.assign(member, { isPartitioned: true }),
  "hangs in a write": (member) => Object.assign(member, { isHung: true }),
};

test.each(Object.keys(LOSSES))("every write is archived within 10 s when the writer %s", async (loss) => {
  const cluster = await started(5);
  for (let round = 0; round < 4; round++) {
    LOSSES[loss](await writerOf(cluster));
    for (let second = 0; second < 13; second++) {
      await cluster.run(1000, () => cluster.commit());
      await expectComplete(cluster);
    }
  }
});

test.each(seeds(1, 12))(
  "kills, partitions, outages and lost responses leave no gap, seed %i",
  async (seed) => {
    const random = new SeededRandom(seed);
    const cluster = await started(3);
    const load = (): void => {
      if (random.below(3) === 0) cluster.commit(random.below(10) === 0);
    };
    for (let step = 0; step < 30; step++) {
      const member = cluster.members[random.below(3)];
      const faults = [
        () => member.kill(),
        () => member.restart(),
        () => member.restart(),
        () => Object.assign(member, { isPartitioned: !member.isPartitioned }),
        () => Object.assign(member, { isHung: !member.isHung }),
        () => Object.assign(cluster, { isAvailable: !cluster.isAvailable }),
        () =>
          Object.assign(member.store, {
            faultOf: () => (random.below(4) === 0 ? "lose-response" : undefined),
          }),
      ];
      faults[random.below(faults.length)]();
      await cluster.run(random.below(6000), random.below(4) === 0 ? undefined : load);
    }
    cluster.isAvailable = true;
    for (const member of cluster.members)
      Object.assign(member, { isPartitioned: false, isHung: false }).restart();
    await cluster.run(PROMISED_MS);
    await expectComplete(cluster);
  },
);

test("members with their own destinations each write a complete archive", async () => {
  const cluster = new FakeCluster(2);
  const own = new Map<string, Uint8Array>();
  cluster.members[1].restart({ files: own });
  await cluster.run(20_000, () => cluster.commit());
  await cluster.run(PROMISED_MS);
  for (const files of [cluster.files, own]) {
    const [history] = await new FakeCluster(0, files).catalog();
    expect([history.id, history.segments.at(-1)?.last]).toEqual([
      "000001-new-aaaaaaaa",
      cluster.entries.length,
    ]);
  }
});

test("an idle cluster keeps one file, whose time advances unless the quorum is lost", async () => {
  const cluster = await started(3);
  await cluster.run(5 * IDLE_WAIT_MS);
  const [{ segments, spans }] = await cluster.catalog();
  expect(segments).toHaveLength(1);
  expect(spans[0].to.timeMs).toBeGreaterThan(cluster.timeMs - IDLE_WAIT_MS - 1000);
  for (const member of cluster.members) member.isPartitioned = true;
  await cluster.run(2 * IDLE_WAIT_MS);
  expect((await cluster.catalog())[0].spans).toEqual(spans);
});

test("a member whose log is too short leaves the backlog to one whose log is not", async () => {
  const cluster = await started(3);
  cluster.isAvailable = false;
  await cluster.run(60_000, () => cluster.commit());
  cluster.members[0].first = cluster.entries.length;
  cluster.isAvailable = true;
  await cluster.run(2 * GAP_WAIT_MS, () => cluster.commit());
  await expectComplete(cluster);
});

test("a member that installed a snapshot in an idle cluster declares no gap", async () => {
  const cluster = await started(3);
  cluster.commit(true);
  cluster.members[1].first = cluster.entries.length + 1;
  cluster.members[1].restart();
  await cluster.run(3 * IDLE_WAIT_MS);
  await expectComplete(cluster);
});

test.each([1, 3])("if none of %i logs has the next entry, one history begins after a gap", async (size) => {
  const cluster = await started(size);
  cluster.isAvailable = false;
  await cluster.run(20_000, () => cluster.commit());
  cluster.commit(true);
  for (const member of cluster.members) member.first = cluster.entries.length;
  cluster.isAvailable = true;
  await cluster.run(GAP_WAIT_MS + 5000);
  expect((await cluster.catalog()).map(({ cause }) => cause)).toEqual(["new", "gap"]);
  const [{ archiver, begun }] = cluster.members;
  expect([archiver.counts.gaps, begun]).toEqual([1, 2]);
  expect(await archiver.lacksBase([{ name: "etcd-first" }])).toBe(true);
});

test.each([0, 500])(
  "a restored cluster with the same ID and %i entries begins its own history",
  async (count) => {
    const old = await started(1);
    await old.run(6000, () => old.commit());
    old.commit(true);
    await old.run(PROMISED_MS);
    old.members[0].kill();
    const [before] = await old.catalog();
    const restored = new FakeCluster(1, old.files, old.clock, "b");
    for (let i = 0; i < count; i++) restored.commit(i % 2 === 0);
    await restored.run(20_000, () => restored.commit());
    const [first, second] = await restored.catalog();
    expect(first).toEqual(before);
    expect(second.cause).toBe("new");
  },
);

test.each([1, 3])(
  "%i rolled-back disks leave a directory whose full backup is ahead of them",
  async (size) => {
    const cluster = await started(size);
    await cluster.run(2000, () => cluster.commit());
    await cluster.run(PROMISED_MS);
    const kept = cluster.entries.length;
    await cluster.run(1000, () => cluster.commit());
    await cluster.members[0].backUp("etcd-discarded");
    for (const member of cluster.members) member.kill();
    const [before] = await cluster.catalog();
    expect(before.segments.at(-1)?.last).toBe(kept);
    cluster.entries.length = cluster.commits.length = kept;
    for (const member of cluster.members) Object.assign(member, { applied: kept }).restart();
    cluster.commit();
    await cluster.run(PROMISED_MS);
    const [first, second] = await cluster.catalog();
    expect([first, second?.cause]).toEqual([before, "new"]);
    expect(cluster.members[0].archiver.finder.foreignNames).toEqual([before.id]);
  },
);

test.each([0, 2000])(
  "copies of one member that start %i ms apart keep to their own directories",
  async (ms) => {
    const one = new FakeCluster(1);
    await one.run(ms);
    const two = new FakeCluster(1, one.files, one.clock, "b");
    two.history = one.history;
    two.members[0].tick();
    for (let i = 0; i < 20; i++)
      for (const cluster of [one, two]) await cluster.run(1000, () => cluster.commit());
    const authors = (await one.catalog()).map((history) => {
      const entries = one
        .segmentsOf(history, history.segments[0].first - 1)
        .flatMap(({ entries }) => entries);
      expect(entries.length).toBeGreaterThan(150);
      return ["a", "b"]
        .filter((name) => entries.some(({ data }) => Buffer.from(data).includes(name)))
        .join("+");
    });
    expect(authors.sort()).toEqual(["a", "b"]);
  },
);

test("--force-new-cluster begins a history, and the next start continues that one", async () => {
  const cluster = await started(1);
  cluster.history = { id: "f".repeat(16), ancestors: [], cause: "force-new-cluster", createdMs: 0 };
  for (let start = 0; start < 2; start++) {
    cluster.members[0].restart();
    await cluster.run(PROMISED_MS, () => cluster.commit());
  }
  const [first, second, ...others] = await cluster.catalog();
  expect([first.segments.at(-1)?.last, others]).toEqual([1, []]);
  expect(second.segments.at(-1)?.last).toBeGreaterThan(150);
});

test("a member whose clock is behind takes over with the clock of the writer before it", async () => {
  const cluster = await started(2);
  cluster.members[1].skewMs = -600_000;
  cluster.members[1].restart();
  await cluster.run(30_000, () => cluster.commit());
  cluster.members[0].kill();
  await cluster.run(30_000, () => cluster.commit());
  const [history] = await cluster.catalog();
  const marks = cluster.segmentsOf(history, 1).flatMap((segment) => segment.marks);
  const earlyMs = marks.map(({ index, timeMs }) => cluster.commits[index - 1].timeMs - timeMs);
  expect(history.segments.at(-1)?.writer).toBe("2");
  // The member learns the other clock from a segment's name, which is up to one segment old.
  expect(Math.max(...earlyMs)).toBeLessThan(5000);
});

test("a member that stops archives its last entries, but does not wait for a hung destination", async () => {
  const cluster = await started(2);
  await cluster.run(500, () => cluster.commit());
  cluster.members[1].isHung = true;
  let closed = 0;
  for (const { archiver } of cluster.members) void archiver.close().then(() => closed++);
  await cluster.run(FINISH_MS);
  expect(closed).toBe(2);
  expect((await cluster.catalog())[0].spans[0].to.index).toBe(cluster.entries.length);
});

test("a cluster without a history ID begins its archive after a wait, and continues it with one", async () => {
  const cluster = new FakeCluster(1);
  const { history } = cluster;
  cluster.history = null;
  await cluster.run(HISTORY_ID_WAIT_MS - 1000);
  expect(cluster.files.size).toBe(0);
  await cluster.run(3000);
  await cluster.members[0].backUp("etcd-first");
  cluster.history = history;
  cluster.members[0].restart();
  await cluster.run(2 * PROMISED_MS, () => cluster.commit());
  await expectComplete(cluster);
  expect(cluster.members[0].archiver.finder.followed).toEqual(["archive-c/000001-new-00000000"]);
});

test("a member soon joins a directory that a stalled member has begun after its own", async () => {
  const cluster = new FakeCluster(2);
  const [first, stalled] = cluster.members;
  stalled.kill();
  await cluster.run(10_000, () => cluster.commit());
  // All that the stalled member has seen is the first directory, before it had a segment.
  const files = new Map([[`${first.archiver.finder.directory}/unfinished`, new Uint8Array(0)]]);
  stalled.restart({ files });
  await cluster.run(3000, () => cluster.commit());
  for (const [name, content] of files) cluster.files.set(name, content);
  stalled.restart();
  await cluster.run(30_000, () => cluster.commit());
  expect(stalled.archiver.finder.directory).toContain("/000002-");
  expect(first.archiver.finder.directory).toBe(stalled.archiver.finder.directory);
});

test("members without a history ID begin only one directory", async () => {
  const cluster = new FakeCluster(3);
  cluster.history = null;
  for (const { store } of cluster.members) {
    const slowly = (): Promise<undefined> =>
      new Promise((resolve) => cluster.clock.setTimer(STEP_MS, () => resolve(undefined)));
    store.faultOf = (operation) => (operation === "write" ? slowly() : undefined);
  }
  await cluster.run(2 * HISTORY_ID_WAIT_MS);
  expect(cluster.members.map(({ begun }) => begun)).toEqual([1, 0, 0]);
});

test.each([0, 1])(
  "two members that begin one directory leave no gap if member %i is slower",
  async (slow) => {
    const cluster = new FakeCluster(2);
    const delayed = (ms: number): Promise<undefined> =>
      new Promise((resolve) => cluster.clock.setTimer(ms, () => resolve(undefined)));
    for (const [i, { store }] of cluster.members.entries()) {
      let delayMs = i === slow ? 6000 : 3000;
      store.faultOf = (operation) => {
        const ms = operation === "write" ? delayMs : 0;
        delayMs -= ms;
        return ms > 0 ? delayed(ms) : undefined;
      };
    }
    const following = (): FakeMember | undefined =>
      cluster.members.find(({ archiver }) => archiver.finder.directory);
    while (following() === undefined) await cluster.run(100, () => cluster.commit());
    await following()!.backUp("etcd-first");
    await cluster.run(3 * PROMISED_MS, () => cluster.commit());
    expect(cluster.members.map(({ begun }) => begun)).toEqual([1, 1]);
    await expectComplete(cluster);
  },
);

test("a location that forbids deleting causes no failure, and gets few files from an idle cluster", async () => {
  const cluster = await started(3);
  let denied = 0;
  for (const { store } of cluster.members)
    store.faultOf = (operation) => (operation === "delete" && ++denied > 0 ? "deny" : undefined);
  await cluster.run(1_200_000);
  expect((await cluster.catalog())[0].segments).toHaveLength(UNTIDY_SEGMENTS + 1);
  await cluster.run(30_000, () => cluster.commit());
  await expectComplete(cluster);
  expect([denied, ...cluster.members.map(({ archiver }) => archiver.counts.failures)]).toEqual([2, 0, 0, 0]);
});

function countCalls(cluster: FakeCluster): Record<StoreOperation, number> {
  const calls = { list: 0, write: 0, read: 0, delete: 0 };
  for (const { store } of cluster.members) store.faultOf = (operation) => void calls[operation]++;
  return calls;
}

test.each([1, 3])(
  "a busy cluster of %i lists less than half as often as it uploads, also across groups",
  async (size) => {
    const cluster = await started(size);
    const calls = countCalls(cluster);
    let step = 0;
    await cluster.run(950_000, () => (step++ % 5 === 0 ? cluster.commit() : undefined));
    await expectComplete(cluster);
    expect(calls.write).toBeGreaterThan(200);
    expect(calls.list).toBeLessThan(calls.write / 2);
    expect(cluster.members.map(({ missed }) => missed)).toEqual(Array(size).fill(0));
  },
);

test("three idle members make fewer than nine requests a minute", async () => {
  const cluster = await started(3);
  const calls = countCalls(cluster);
  await cluster.run(600_000);
  expect(calls.list + calls.write + calls.delete + calls.read).toBeLessThan(90);
});

test("a writer notices that the archive was deleted between two listings, and asks for a base", async () => {
  const cluster = await started(3);
  await cluster.run(22_000, () => cluster.commit());
  const writer = await writerOf(cluster);
  const backups = [{ name: "etcd-first" }];
  expect(await writer.archiver.lacksBase(backups)).toBe(false);
  cluster.files.clear();
  await cluster.run(20_000, () => cluster.commit());
  expect([writer.missed, await writer.archiver.lacksBase(backups)]).toEqual([1, true]);
});

test("a member notices that the base of its directory was deleted", async () => {
  const cluster = await started(1);
  const [{ archiver }] = cluster.members;
  const backups = [{ name: "etcd-first" }];
  expect(await archiver.lacksBase(backups)).toBe(false);
  cluster.files.delete((await cluster.catalog())[0].bases[0].path);
  expect(await archiver.lacksBase(backups)).toBe(true);
});

test("a backup from before the archive was deleted is no base of the next directory", async () => {
  const cluster = await started(1);
  const [{ archiver }] = cluster.members;
  const directory = archiver.finder.directory!;
  cluster.files.clear();
  await cluster.run(PROMISED_MS, () => cluster.commit());
  await archiver.addBase(directory, { name: "etcd-slow", index: 1, revision: 1, timeMs: cluster.timeMs });
  expect(await archiver.lacksBase([{ name: "etcd-first" }, { name: "etcd-slow" }])).toBe(true);
});

test("a member ignores the segments that the writer reports for another location", async () => {
  const cluster = await started(2);
  await cluster.run(20_000, () => cluster.commit());
  (await writerOf(cluster)).restart({ files: new Map(cluster.files) });
  await cluster.run(30_000, () => cluster.commit());
  await expectComplete(cluster);
});

function copyOf(original: FakeCluster): FakeCluster {
  const copy = new FakeCluster(original.members.length, original.files, original.clock, "b");
  copy.entries.splice(0, 1, ...original.entries);
  copy.commits.splice(0, 1, ...original.commits);
  copy.history = original.history;
  return copy;
}

test.each([1, 3])(
  "a cluster of %i leaves a directory that its copy has continued at the same moment",
  async (size) => {
    const one = await started(size);
    const two = copyOf(one);
    await one.run(PROMISED_MS);
    if (size > 1) two.members[Number((await one.catalog())[0].segments.at(-1)!.writer) - 1].kill();
    for (const { store } of [...one.members, ...two.members])
      store.faultOf = (operation) =>
        operation === "write"
          ? new Promise((resolve) => one.clock.setTimer(3500, () => resolve(undefined)))
          : undefined;
    two.commit();
    await one.run(40_000, () => {
      one.commit();
      for (const member of two.members) member.tick();
    });
    const history = (await one.catalog()).find(({ id }) =>
      one.members[0].archiver.finder.directory?.endsWith(id),
    )!;
    const segments = one.segmentsOf(history, history.segments[0].first - 1);
    expect(segments.at(-1)?.entries.at(-1)?.index).toBeGreaterThan(one.entries.length - 100);
    expect(one.members[0].archiver.finder.foreignNames).toContain("000001-new-aaaaaaaa");
  },
);

test("a member continues a directory in which an upload that it has repeated arrives late", async () => {
  const cluster = await started(1);
  const late = new Map(cluster.files);
  cluster.members[0].restart({ files: late });
  await cluster.run(2000, () => cluster.commit());
  cluster.members[0].restart();
  await cluster.run(2000, () => cluster.commit());
  for (const [name, content] of late) cluster.files.set(name, content);
  expect(rivalsAmong((await cluster.catalog())[0].segments)).toHaveLength(2);
  await cluster.run(30_000, () => cluster.commit());
  await expectComplete(cluster);
});

test("the only member archives every write within 10 s although it keeps restarting", async () => {
  const cluster = await started(1);
  for (let second = 1; second <= 40; second++) {
    if (second % 3 === 0) cluster.members[0].restart();
    await cluster.run(1000, () => cluster.commit());
    await expectComplete(cluster);
  }
});

test.each([1, 3].flatMap((size) => [0, 1000, 2000, 3000].map((ms) => [size, ms])))(
  "a copy of a busy cluster of %i that starts %i ms into a segment adds nothing to the original's directory",
  async (size, ms) => {
    const one = await started(size);
    await one.run(21_000 + ms, () => one.commit());
    const two = copyOf(one);
    await one.run(40_000, () => {
      for (const cluster of [one, two]) cluster.commit();
      for (const member of two.members) member.tick();
      for (const { archiver } of two.members)
        if (archiver.finder.directory === one.members[0].archiver.finder.directory)
          expect(archiver.finder.isDeferring).toBe(true);
    });
    const [first, second] = await one.catalog();
    const entries = first.segments.flatMap((file) => decodeSegment(one.files.get(file.path)!, file).entries);
    expect(entries.filter(({ data }) => Buffer.from(data).includes("b"))).toEqual([]);
    expect(second.segments.at(-1)?.last).toBeGreaterThan(two.entries.length - 100);
    const { followed, foreignNames } = two.members[0].archiver.finder;
    expect([followed, foreignNames]).toEqual([[`archive-c/${second.id}`], [first.id]]);
  },
);

test("a writer's clock that is a day ahead for three seconds is in no name, and no member adopts it", async () => {
  const cluster = await started(3);
  await cluster.run(6000, () => cluster.commit());
  const writer = await writerOf(cluster);
  writer.skewMs = 86_400_000;
  await cluster.run(3000, () => cluster.commit());
  writer.kill();
  const { length } = cluster.entries;
  await cluster.run(2 * PROMISED_MS, () => cluster.commit());
  const [history] = await cluster.catalog();
  const marks = cluster.segmentsOf(history, 1).flatMap((segment) => segment.marks);
  const times = [...history.segments, ...marks.filter(({ index }) => index > length)].map(
    ({ timeMs }) => timeMs,
  );
  expect(marks.some(({ timeMs }) => timeMs > cluster.timeMs)).toBe(true);
  expect(Math.max(...times)).toBeLessThanOrEqual(cluster.timeMs);
});

test("each outage is logged at once and then every 30 s, and its end is logged once", async () => {
  const cluster = new FakeCluster(1);
  const [member] = cluster.members;
  const lines: { text: string; atMs: number }[] = [];
  const record = (text: string): void => void lines.push({ text, atMs: cluster.clock.now() });
  member.logger = { ...SILENT, warn: record, info: record };
  member.restart();
  cluster.isAvailable = false;
  await cluster.run(32_000);
  const [first] = lines;
  expect(first.atMs).toBeLessThan(2000);
  expect(lines.splice(0)).toEqual(
    [0, 30_000].map((laterMs) => ({ text: "failed to archive writes", atMs: first.atMs + laterMs })),
  );
  cluster.isAvailable = true;
  await cluster.run(10_000, () => cluster.commit());
  expect(lines.filter(({ text }) => text === "archiving works again")).toHaveLength(1);
  cluster.isAvailable = false;
  await cluster.run(6000, () => cluster.commit());
  expect(lines.at(-1)?.text).toBe("failed to archive writes");
});
