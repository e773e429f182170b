// Tests when the only voter of a cluster may serve a linearizable read without waiting, and what it keeps in a crash.

import { expect, test } from "vitest";
import { EMPTY_BYTES } from "#base";
import { changeContext } from "#cluster";
import { ConfChangeType } from "#proto";
import { OutcomeCallbacks, readApplied } from "#replica";
import { MemoryDisk } from "#storage";
import { until } from "#testing";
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

test("a removal does not wait for the commit interval, because the removed member cannot confirm it after a crash", async () => {
  const life = await Life.begin(new MemoryDisk(), { config: { backendBatchIntervalMs: 3_600_000 } });
  const { replica } = life.server;
  const change = (type: ConfChangeType, context: Uint8Array): Promise<unknown> =>
    new Promise((resolve) => {
      const waiter = new OutcomeCallbacks((outcome) => resolve(outcome.error), resolve);
      replica.proposeConfChange(type, 2n, context, waiter);
    });
  const member = { id: 2n, name: "", peerUrls: ["http://m2:2380"], clientUrls: [], isLearner: true };
  expect(await change(ConfChangeType.AddLearnerNode, changeContext(member, false))).toBeUndefined();
  expect(await change(ConfChangeType.RemoveNode, EMPTY_BYTES)).toBeUndefined();
  await until(() => readApplied(life.backend).index === replica.appliedIndex);
  await life.server.stop();
});
