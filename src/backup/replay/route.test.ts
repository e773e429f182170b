// Tests where the route to a restore point ends, and what a replay of it checks. The scripts are those of
// `archiveOf`, whose first full backup has index 1 and revision 1.

import { expect, test, vi } from "vitest";
import { Replayer } from "./replayer.js";
import { findRoute, type Route, rebased, replay, routeAfter } from "./route.js";
import { type Archive, archiveOf, newBackend } from "./testing/segments.js";
import type { RestorePoint } from "./types.js";

const BACKUP = "etcd-c-19700101T000000Z.db";

function routeIn({ reader, history }: Archive, point: RestorePoint): Promise<Route> {
  return findRoute(reader, { history, span: history.spans.at(-1)! }, point);
}

/** Returns the end of a route, with each segment as its last index. */
async function endOf(script: string[], point: RestorePoint): Promise<object> {
  const { backup, history, base, segments, ...end } = await routeIn(await archiveOf(...script), point);
  return { ...end, segments: segments.map(({ last }) => last) };
}

// biome-ignore format: a table, one case a line
test.each<[string, string[], object]>([
  ["its base, if no segment follows", [], { segments: [], index: 1, revision: 1, timeMs: 0 }],
  ["the last mark", ["put@1", "put@2", "put@3 put@4 put@5"], { segments: [2, 3, 6], index: 6, revision: 6, timeMs: 5000 }],
  ["the time of the last segment, if the mark is at most a second later", ["put@3 dated@2"], { segments: [2], index: 2, revision: 2, timeMs: 2000 }],
  ["a mark that no quorum has confirmed", ["put@3.001 dated@2"], { segments: [2], index: 2, revision: 2, timeMs: 3001, completeMs: 2000 }],
  ["an unknown revision, if the last entry has no mark", ["put@1 put"], { segments: [3], index: 3, completeMs: 1000 }],
  ["an unknown revision, if the last segment has no marks", ["put@1 unmarked"], { segments: [2], index: 2, completeMs: 1000 }],
])("the route to the newest state ends at %s", async (_, script, expected) => {
  expect(await endOf(script, "newest")).toEqual({ ...expected, isOpenEnded: false });
});

test("the route to an index ends exactly there, and has only the segments up to it", async () => {
  const end = await endOf(["put@1", "put@2 put@3", "put@4"], { revision: 3, index: 3 });
  expect(end).toEqual({ segments: [2, 4], index: 3, revision: 3, isOpenEnded: false });
});

const MIXED = ["put@1 checkpoint@2 put put@3 put@4", "put@5"];

// biome-ignore format: a table, one case a line
test.each<[string, string[], number, object]>([
  ["has two marks is dated by the last", MIXED, 2, { segments: [6], index: 3, timeMs: 2000 }],
  ["has no mark is dated by the next", MIXED, 3, { segments: [6], index: 3, timeMs: 3000 }],
  ["ends a segment includes the next segment", MIXED, 5, { segments: [6, 7], index: 6, timeMs: 4000 }],
  ["follows the last mark has no time", ["put@1 put"], 3, { segments: [3], index: 2 }],
  ["is that of a base ignores the marks up to it", ["put@1 put@2 backup@3 put@4"], 3, { segments: [4], index: 3, timeMs: 3000 }],
  ["precedes a corrupt segment omits that segment", ["put@1", "put@2 corrupt"], 2, { segments: [2], index: 2, timeMs: 1000 }],
])("the route to a revision that %s", async (_, script, revision, expected) => {
  expect(await endOf(script, { revision })).toEqual({ ...expected, revision, isOpenEnded: true });
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], RestorePoint, string]>([
  ["the revision is in a corrupt segment", ["put@1", "put@2 corrupt"], { revision: 3 }, "is not a segment of an archive"],
  ["the location fails after the revision", ["put@1", "put@2 unavailable"], { revision: 2 }, "the destination is unavailable"],
  ["the location fails before a base's date is checked", ["put@1 backup@3 unavailable", "put@10"], { timeMs: 5000 }, "the destination is unavailable"],
])("no route is found if %s", async (_, script, point, expected) => {
  await expect(endOf(script, point)).rejects.toThrow(expected);
});

// biome-ignore format: a table, one case a line
test.each<[string, string[], number, number]>([
  ["its last entry is marked after the time", ["put@1", "put@7 backup@3", "put@10"], 1, 2],
  ["its last entry has no mark, and the next mark is after the time", ["put@1 put backup@3 put@7"], 1, 2],
  ["the base before it is dated after the time", ["put@1 backup@6", "put@7 backup@3", "put@10"], 1, 2],
  ["the base before it is dated at the time", ["put@1 backup@5", "put@7 backup@3", "put@10"], 2, 2],
  ["its last entry is marked at the time", ["put@1 put@5 backup@3 put@10"], 3, 3],
  ["a later entry is marked before the time", ["put@1 put@7 backup@3 put@4 put@10"], 3, 4],
  ["the mark of its last entry is in the future", ["put@1 put@1e10 backup@3 put@10"], 3, 3],
  ["the mark of its last entry is late", ["put@1 put@7 late backup@3", "put@10"], 3, 3],
  ["the segment with its last entry has no marks", ["put@1", "put@7 backup@3 unmarked", "put@10"], 3, 3],
  ["the segment with its last entry is corrupt", ["put@1", "put@7 backup@3 corrupt", "put@10"], 3, 3],
  ["the segment with its last entry is lost", ["put@1", "put@7 backup@3 lost", "put@10"], 3, 3],
])("a base is passed over for a time only if the marks contradict its date: %s", async (_, script, index, revision) => {
  const route = await routeIn(await archiveOf(...script), { timeMs: 5000 });
  expect(route).toMatchObject({ base: { index }, revision, isOpenEnded: false });
});

test("the route after a base is closed, even at the very end of the segments", async () => {
  const { history } = await archiveOf("put@1 put@2 backup");
  expect(history.bases.map((base) => routeAfter(history, base))).toMatchObject([
    { index: 3, revision: 3, isOpenEnded: false },
    { index: 3, revision: undefined, isOpenEnded: false, segments: [] },
  ]);
});

test("a route to a revision keeps all its segments at an earlier base", async () => {
  const archive = await archiveOf("put@1 backup", "put@2", "put@3", "put", "put@5");
  const route = rebased(await routeIn(archive, { revision: 5 }), archive.history.bases[0]);
  expect(route?.segments.map(({ last }) => last)).toEqual([2, 3, 4, 5, 6]);
});

test("a route skips a lost election to reach an earlier base, unless it has segments of its own", async () => {
  const idle = await archiveOf("elect@1 backup lost");
  const moved = rebased(await routeIn(idle, { revision: 1 }), idle.history.bases[0]);
  expect(moved).toMatchObject({ backup: BACKUP, index: 1, segments: [] });
  const busy = await archiveOf("elect@1 backup lost", "checkpoint@2");
  expect(rebased(await routeIn(busy, { revision: 1 }), busy.history.bases[0])).toBeUndefined();
});

/** Replays a route on an empty database, and returns the times that it yields and the last index. */
async function replayed(archive: Archive, route: Route, replayer?: Replayer): Promise<object> {
  const steps = replay(archive.reader, route, replayer ?? new Replayer(await newBackend()), true);
  const times: (number | undefined)[] = [];
  for (;;) {
    const step = await steps.next();
    if (step.done) return { times, index: step.value };
    times.push(step.value);
  }
}

// biome-ignore format: a table, one case a line
test.each<[string, string[], RestorePoint, (number | undefined)[], number]>([
  ["dates each write by the next mark, if there is one", ["put@1 put checkpoint@2 put@3 put"], "newest", [1000, 2000, 3000, undefined], 6],
  ["applies the entries of overlapping segments once", ["put@1 put@2", "put@3 overlapping"], "newest", [1000, 2000, 3000], 4],
  ["to a revision stops only before the next write", ["put checkpoint elect put@1"], { revision: 2 }, [1000], 4],
  ["to an index stops there", ["put checkpoint elect put@1"], { revision: 2, index: 3 }, [1000], 3],
])("a replay %s", async (_, script, point, times, index) => {
  const archive = await archiveOf(...script);
  expect(await replayed(archive, await routeIn(archive, point))).toEqual({ times, index });
});

test("a replay finishes a compaction before the next entry", async () => {
  const archive = await archiveOf("put compact put@1");
  const replayer = new Replayer(await newBackend());
  const flush = vi.spyOn(replayer, "flush");
  await replayed(archive, await routeIn(archive, "newest"), replayer);
  expect([flush.mock.calls.length, replayer.state.store.finishedCompactRevision]).toEqual([1, 2]);
});

// biome-ignore format: a table, one case a line
test.each<[string, (route: Route) => Partial<Route>, string]>([
  ["its first segment is missing", ({ segments }) => ({ segments: segments.slice(1) }), "FILE lacks entry 2. "],
  ["the backup has another revision than the marks", ({ base, segments }) => ({ base: { ...base!, index: 2 }, segments: segments.slice(1) }), `FILE does not fit the backup ${BACKUP}: entry 3 leads to revision 2, but the cluster had revision 3. `],
  ["the segments end before its index", () => ({ index: 4 }), `the archive after ${BACKUP} ends at entry 3, before 4`],
  ["its index has another revision", () => ({ index: 2 }), `revision 3 cannot be restored: the archive after ${BACKUP} leads to revision 2 at entry 2`],
])("a replay fails if %s", async (_, changesOf, expected) => {
  const archive = await archiveOf("put@1", "put@2");
  const route = await routeIn(archive, "newest");
  const message = expected.replace("FILE", route.segments[1].path);
  await expect(replayed(archive, { ...route, ...changesOf(route) })).rejects.toThrow(message);
});
