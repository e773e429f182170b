// Tests which files and directories the listings of an archive return, and in which order.

import { expect, test } from "vitest";
import { listHistories, listHistory, listLocation, listNewest } from "./listing.js";
import { DIRECTORY, segmentOf, storeOf } from "./testkit.js";

const storeWith = (...paths: string[]) => storeOf(...paths.map((path) => ({ path })));

test("the listing of a location enters no other directories than the archives", async () => {
  const files = await listLocation(storeWith("archive-c/a/b", "etcd.db", "lost+found/c"));
  expect(files.map(({ name }) => name)).toEqual(["archive-c/a/b", "etcd.db"]);
});

test("a cluster's histories are listed newest first, without other names", async () => {
  const newer = "archive-c/000002-gap-aaaaaaaa";
  const store = storeWith(`${DIRECTORY}/a`, `${newer}/a`, "archive-c/notes");
  expect(await listHistories(store, "c")).toEqual([newer, DIRECTORY]);
});

test("a history's listing has its bases and its groups", async () => {
  const store = storeWith("h/00000001/a", "h/00000000/a", "h/base-17-15-8000-etcd-c.db.ref", "h/notes");
  expect(await listHistory(store, "h")).toEqual({
    bases: [
      { path: "h/base-17-15-8000-etcd-c.db.ref", name: "etcd-c.db", index: 17, revision: 15, timeMs: 8000 },
    ],
    groups: ["h/00000000", "h/00000001"],
  });
});

test("the newest segments are those of the last group that has any, ordered by their last index", async () => {
  const segments = [segmentOf(5, 9, { sequence: 200 }), segmentOf(5, 10, { sequence: 200 })];
  const groups = [0, 1, 2].map((i) => `${DIRECTORY}/0000000${i}`);
  const store = storeOf(segmentOf(1, 4), ...segments, { path: `${groups[2]}/notes` });
  expect(await listNewest(store, groups)).toEqual(segments);
});
