// Tests restarts on etcd databases whose Raft configuration is missing or belongs to another cluster, so that
// only the Raft snapshot has the right one.

import { beforeEach, describe, expect, test } from "vitest";
import { utf8 } from "#base";
import { Membership } from "#cluster";
import { ConfState, Snapshot } from "#proto";
import { writeAppliedTerm, writeConfState } from "#replica";
import { BboltBackend, MemoryDisk } from "#storage";
import { Life } from "../testkit.js";

const CONFIG = { snapshotCount: 5 };
const DATABASE = "/d/member/snap/db";

let disk: MemoryDisk;

async function live(on: MemoryDisk, puts: number): Promise<Life> {
  const life = await Life.begin(on, { config: CONFIG });
  for (let i = 0; i < puts; i++) expect(await life.put(`k${i}`)).toBeUndefined();
  return life;
}

async function storeConfiguration(confState: ConfState | undefined): Promise<void> {
  const backend = await BboltBackend.open({ disk, path: DATABASE, inProcess: true });
  if (confState === undefined) backend.delete("meta", utf8("confState"));
  else writeConfState(backend, confState);
  await backend.commit();
  await backend.close();
}

/** Gives a member the stored database as if it had arrived with a snapshot. */
async function receiveDatabase(life: Life, index: number): Promise<void> {
  const image = await disk.open(DATABASE, "r");
  const { disk: target, snapshotter } = life.server.booted.origin;
  const file = await target.open(snapshotter.databasePath(index), "w+");
  await file.write(0, await image.read(0, await image.size()));
  await Promise.all([image.close(), file.close()]);
}

beforeEach(async () => {
  disk = new MemoryDisk();
  await (await live(disk, 20)).server.stop();
});

describe.each([
  ["from before etcd 3.5, whose members never changed", undefined],
  ["that etcd has restored", new ConfState([7n])],
])("data %s", (_, stored) => {
  test("a member starts on it, and again after its own Raft snapshots", async () => {
    await storeConfiguration(stored);
    for (let start = 0; start < 2; start++) await (await live(disk, 20)).server.stop();
  });

  test("a member that receives it as a snapshot knows its cluster", async () => {
    const behind = await live(disk.clone(), 0);
    const ahead = await live(disk, 20);
    await ahead.server.stop();
    const { localId, appliedIndex, term } = ahead.server.replica;
    await storeConfiguration(stored);
    await receiveDatabase(behind, appliedIndex);
    await behind.server.replica.installer.installSnapshot(
      new Snapshot(appliedIndex, term, new ConfState([localId])),
    );
    expect(behind.server.replica.isOnlyVoter).toBe(true);
    await behind.server.stop();
  });
});

test("a member that installs a snapshot takes its voters and learners", async () => {
  const behind = await live(disk.clone(), 0);
  const ahead = await live(disk, 20);
  await ahead.server.stop();
  const { localId, appliedIndex, term } = ahead.server.replica;
  const withLearner = new ConfState([localId], [7n]);
  await storeConfiguration(withLearner);
  await receiveDatabase(behind, appliedIndex);
  await behind.server.replica.installer.installSnapshot(new Snapshot(appliedIndex, term, withLearner));
  expect(behind.server.replica.confState).toEqual(withLearner);
  await behind.server.stop();
});

/** Leaves the database as etcd 3.4 does: with an outdated term, and a member from before a restore. */
async function storeAs34(): Promise<void> {
  const backend = await BboltBackend.open({ disk, path: DATABASE, inProcess: true });
  const membership = new Membership(backend);
  membership.restore();
  membership.setVersion("3.4.0");
  const former = {
    id: 7n,
    name: "former",
    peerUrls: ["http://former:2380"],
    clientUrls: [],
    isLearner: false,
  };
  membership.rebuild({ members: [...membership.list(), former], removed: [] });
  writeAppliedTerm(backend, 99);
  await backend.commit();
  await backend.close();
}

test("a member starts on a database that etcd 3.4 has written after it", async () => {
  await storeAs34();
  const { server } = await live(disk, 1);
  expect(server.state.members.list().map(({ id }) => id)).toEqual([server.replica.localId]);
  await server.stop();
});

test("a member that receives a snapshot of etcd 3.4 lists only the members of that snapshot", async () => {
  const behind = await live(disk.clone(), 0);
  const ahead = await live(disk, 20);
  await ahead.server.stop();
  const { localId, appliedIndex, term } = ahead.server.replica;
  const snapshot = new Snapshot(
    appliedIndex,
    term,
    new ConfState([localId]),
    ahead.server.state.snapshotData(),
  );
  await storeAs34();
  await receiveDatabase(behind, appliedIndex);
  await behind.server.replica.installer.installSnapshot(snapshot);
  expect(behind.server.state.members.list().map(({ id }) => id)).toEqual([localId]);
  await behind.server.stop();
});
