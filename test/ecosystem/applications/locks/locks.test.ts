// Clients of many kinds compete for one lock on a cluster of three, and a tenth of the holders is killed.
// LOCK_ROUNDS sets the size.

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { LockContest } from "../../../e2e/client/lock-contest.js";
import { have, selectedTargets, TestCluster } from "../../../support/index.js";

const ROUNDS = Number(process.env.LOCK_ROUNDS ?? 1000);

describe.runIf(have("reference")).each(selectedTargets())("one lock on %s", (target) => {
  let cluster: TestCluster;
  let contest: LockContest;
  beforeAll(async () => {
    cluster = await TestCluster.start([target, target, target]);
    contest = new LockContest(cluster.endpoints);
  });
  afterAll(async () => {
    contest?.close();
    await cluster?.destroy();
  });

  test(`${ROUNDS} holders, one at a time, with fencing revisions that grow`, async () => {
    const { revisions, crashes } = await contest.run(ROUNDS);
    expect(revisions).toEqual([...new Set(revisions)].sort((a, b) => a - b));
    expect(crashes).toBeGreaterThan(ROUNDS / 20);
  }, 3_600_000);
});
