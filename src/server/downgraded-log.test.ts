// Tests what a member's WAL contains after a downgrade. An etcd of the older version reads it at startup, and
// exits if an entry raises the cluster version above its own.

import { expect, test } from "vitest";
import { membershippb, messageBytes, Operation } from "#proto";
import { MemoryDisk, validSnapshots } from "#storage";
import { Life } from "./testkit.js";

const WAL = "/d/member/wal";

test("after a downgrade, a snapshot covers the entry that had raised the cluster version", async () => {
  const disk = new MemoryDisk();
  const life = await Life.begin(disk);
  const { server } = life;
  await expect.poll(() => server.state.members.version).toBe("3.7.0");
  const raised = server.replica.appliedIndex;
  const lower = messageBytes(membershippb.ClusterVersionSetRequestSchema, { ver: "3.6.0" });
  expect(await life.propose(Operation.ClusterVersionSet, lower)).toBeUndefined();
  await server.stop();
  const newest = (await validSnapshots(disk, WAL)).at(-1);
  expect(newest?.index).toBeGreaterThan(raised);
});
