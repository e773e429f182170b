// Tests the writers of the archive on a manual clock: who writes, which history is continued, and retention.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import { FINISH_MS } from "./archiver.js";
import { chainFrom } from "./catalog.js";
import { GAP_WAIT_MS, IDLE_WAIT_MS } from "./schedule.js";
import { FakeCluster, type FakeMember } from "./testkit.js";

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

test("one member writes, and the others stay out of its way", async () => {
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
    expect(history.segments.at(-1)?.last).toBe(cluster.entries.length);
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

test("two clusters with one ID that run side by side keep to their histories", async () => {
  const one = await started(1);
  const two = new FakeCluster(1, one.files, one.clock, "b");
  for (let i = 0; i < 20; i++)
    for (const cluster of [one, two]) await cluster.run(1000, () => cluster.commit());
  const histories = await one.catalog();
  expect(histories).toHaveLength(2);
  for (const [i, history] of histories.entries()) {
    const entries = one.segmentsOf(history, history.segments[0].first - 1).flatMap(({ entries }) => entries);
    expect(entries.length).toBeGreaterThan(150);
    expect(entries.every(({ data }) => Buffer.from(data).includes("ab"[i]))).toBe(true);
  }
});

test("--force-new-cluster begins a history, and the next start continues that one", async () => {
  const cluster = await started(1);
  for (const startsAnew of [true, false]) {
    cluster.members[0].restart({ startsAnew });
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

test.each(seeds(1, 4))("retention keeps every point after the oldest full backup, seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  const cluster = await started(1);
  const [member] = cluster.members;
  const backups = ["etcd-first"];
  for (let step = 0; step < 12; step++) {
    if (random.below(4) === 0) member.restart({ startsAnew: true });
    await cluster.run(1000 + random.below(12_000), () => cluster.commit());
    backups.push(`etcd-${step}`);
    await member.backUp(`etcd-${step}`);
    for (const name of backups.splice(0, backups.length - 1 - random.below(3))) cluster.files.delete(name);
    const before = (await cluster.catalog()).filter(({ bases }) => bases.length > 0);
    await member.archiver.prune();
    const after = await cluster.catalog();
    expect(after.map(({ spans }) => spans)).toEqual(before.map(({ spans }) => spans));
    for (const history of after) {
      const needed = chainFrom(history, history.bases[0].index);
      expect(history.segments.length).toBeLessThanOrEqual(needed.length + 2);
    }
  }
  await cluster.run(PROMISED_MS);
  expect((await cluster.catalog()).at(-1)?.spans.at(-1)?.to.index).toBe(cluster.entries.length);
});
