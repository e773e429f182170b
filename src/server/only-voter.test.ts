// Tests when the only voter of a cluster may serve a linearizable read without waiting.

import { expect, test } from "vitest";
import { MemoryDisk } from "#storage";
import { Life } from "./testkit.js";

test("the only voter serves no read at once while a committed entry is unapplied, because a learner may have applied it", async () => {
  const life = await Life.begin(new MemoryDisk());
  await life.put("k");
  const { replica } = life.server;
  const { committer, node } = replica;
  const { appliedIndex } = committer;
  const isReadableAt = (index: number): boolean => {
    committer.appliedIndex = index;
    return replica.readableNow;
  };
  expect([node.commitIndex - 1, node.commitIndex].map(isReadableAt)).toEqual([false, true]);
  committer.appliedIndex = appliedIndex;
  await life.server.stop();
});
