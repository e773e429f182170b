// Tests that each of the three corruption checks finds and names a member that has lost a record of its
// database.

import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { Client } from "#client";
import { openMemberDatabase } from "#storage";
import { until } from "#testing";
import { AlarmType, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { type ProcessMember, TestClient, TestCluster } from "../../support/index.js";

let cluster: TestCluster | undefined;
afterEach(() => cluster?.destroy());

async function startWithKeys(flags: readonly string[]): Promise<TestCluster> {
  cluster = await TestCluster.start(["process", "process", "process"], flags);
  const client = new Client({ endpoints: cluster.endpoints });
  for (let i = 0; i < 10; i++) await client.kv.put(`k${i}`, "v");
  client.close();
  return cluster;
}

/** Takes the second put out of the database of a member, which is stopped for that. */
async function damage(member: ProcessMember): Promise<void> {
  await member.stop();
  const database = await openMemberDatabase(join(member.dataDir, "member/snap"));
  expect(database.readRevision(3, 0)).toBeDefined();
  database.deleteRevision(3, 0);
  await database.commit();
  await database.close();
}

async function idOf(member: ProcessMember): Promise<bigint> {
  const client = new TestClient(member.endpoint);
  const { header } = await client.must(Maintenance.method.status, {});
  client.close();
  return header!.memberId;
}

/** Waits for an alarm. @returns the members that it names */
async function corruptMembers(via: ProcessMember): Promise<bigint[]> {
  const client = new TestClient(via.endpoint);
  try {
    let found: bigint[] = [];
    await until(async () => {
      const { alarms } = await client.must(Maintenance.method.alarm, { alarm: AlarmType.CORRUPT });
      found = alarms.map(({ memberID }) => memberID);
      return found.length > 0;
    });
    return found;
  } finally {
    client.close();
  }
}

test("a corrupt member is detected at its start, and by --corrupt-check-time", async () => {
  const { members } = await startWithKeys(["--corrupt-check-time", "1s"]);
  const [healthy, damaged] = members;
  const id = await idOf(damaged);
  await damage(damaged);
  await expect(damaged.start()).rejects.toThrow(
    "the data of this member differs at revision 11 from that of m",
  );
  await damaged.start(["--feature-gates", "InitialCorruptCheck=false"]);
  expect(await corruptMembers(healthy)).toEqual([id]);
  // It has a majority on its side.
  await healthy.stop();
  await healthy.start();
});

test("a corrupt member is detected after a compaction by --compact-hash-check-time", async () => {
  const { members } = await startWithKeys(["--compact-hash-check-time", "1s"]);
  const [healthy, damaged] = members;
  const id = await idOf(damaged);
  await damage(damaged);
  await damaged.start(["--feature-gates", "InitialCorruptCheck=false"]);
  const client = new Client({ endpoints: [healthy.endpoint] });
  await client.kv.compact(6);
  client.close();
  expect(await corruptMembers(healthy)).toEqual([id]);
});
