// etcd applies every kind of log entry that we can propose (docs/formats/entries.md). Two of our members
// start a cluster, and the Go member starts late: it also gets what they wrote while the cluster version was
// 3.0.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { EMPTY_BYTES, utf8 } from "#base";
import {
  ConfChangeType,
  clientspb,
  decodeConfChange,
  decodeEntry,
  type Entry,
  EntryType,
  type LogOperation,
  Operation,
  ParsedRequest,
  parseRequest,
  rpcpb,
  V2_REQUEST,
  wrapRequest,
} from "#proto";
import type { Server } from "#server";
import { publishInV2, setVersionInV2, V2_OPERATION, WRAPPED_V2_FIELD } from "#state";
import { NodeDisk, RecordType, walkWal } from "#storage";
import { until } from "#testing";
import { proposeBytes } from "../../../src/server/own-requests.js";
import {
  type EmbeddedMember,
  freePort,
  have,
  newMember,
  newPlaces,
  type Place,
  type ProcessMember,
  referenceRelease,
  TestClient,
} from "../../support/index.js";

const ROOT = join(import.meta.dirname, "../../..");
const { KV, Lease, Auth, Cluster, Maintenance } = rpcpb;
const key = utf8("key");

const DOCUMENTED = readFileSync(join(ROOT, "docs/formats/entries.md"), "utf8")
  .split("\n")
  .filter((line) => line.startsWith("| `"))
  .flatMap((line) => line.split("|")[1].match(/\w+/g) ?? [])
  .sort();

test("the document lists every kind of entry that the server's source mentions", () => {
  const kinds = new Set(["Empty"]);
  for (const name of readdirSync(join(ROOT, "src/server"), { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".ts") || /test(kit)?\.ts$/.test(name)) continue;
    const source = readFileSync(join(ROOT, "src/server", name), "utf8");
    for (const [, kind] of source.matchAll(/\b(?:Operation|ConfChangeType)\.(\w+)/g)) kinds.add(kind);
    for (const [kind] of source.matchAll(/\b\w+_OPERATION\b/g))
      kinds.add(kind === "V2_OPERATION" ? "V2Request" : kind);
  }
  expect([...kinds].sort()).toEqual(DOCUMENTED);
});

describe.runIf(have("reference"))("a Go member that starts late", () => {
  const directory = mkdtempSync(join(tmpdir(), "etcd-test-entries-"));
  let ours: EmbeddedMember[] = [];
  const goMembers: ProcessMember[] = [];
  let places: Place[];
  let client: TestClient;
  let goClient: TestClient;

  const serverOf = (i: number): Server => ours[i].etcd["server"];

  async function startGo(i: number, dataDir?: string): Promise<ProcessMember> {
    const member = newMember("reference", [], dataDir, places[i]);
    goMembers.push(member);
    await member.start();
    return member;
  }

  beforeAll(async () => {
    places = await newPlaces(["m0", "m1", "m2"]);
    const flags = ["--strict-reconfig-check=false", "--bcrypt-cost=4"];
    ours = [0, 1].map((i) => newMember("embedded", flags, join(directory, `m${i}`), places[i]));
    await Promise.all(ours.map((member) => member.start()));
    client = new TestClient(ours[0].endpoint);
    await until(() => serverOf(0).state.members.version === "3.0.0");
  });

  afterAll(async () => {
    client?.close();
    goClient?.close();
    await Promise.all(goMembers.map((member) => member.destroy()));
    await Promise.all(ours.map((etcd) => etcd.stop()));
    rmSync(directory, { recursive: true });
  });

  test("finds that users could be added without it, as in etcd", async () => {
    await client.must(Auth.method.userAdd, { name: "root", password: "root" });
  });

  test("applies a log with the wrapped v2 request of release 8d5462df", async () => {
    const { replica, state } = serverOf(0);
    const body = publishInV2(replica.localId, "published by v2", ["http://127.0.0.1:1"]);
    const wrapped = wrapRequest(0x4001, 1, EMPTY_BYTES, WRAPPED_V2_FIELD, body, 0, body.length);
    replica.driver.report((node) => node.propose([wrapped]));
    await until(() => state.members.member(replica.localId)?.name === "published by v2");
    goClient = new TestClient((await startGo(2)).endpoint);
    const { members } = await goClient.must(Cluster.method.memberList, { linearizable: true });
    expect(members.map(({ name }) => name).sort()).toEqual(["m1", "m2", "published by v2"]);
  });

  test("applies every kind of entry", async () => {
    await until(() => serverOf(0).state.members.isVersionDecided);
    await changeKeysAndLeases(client);
    await changeUsers(client);
    await changeMembers(client);
    await proposeRareKinds(serverOf(0));
    const { header } = await client.must(KV.method.put, { key: utf8("last") });
    expect((await goClient.must(KV.method.range, { key: utf8("last") })).header?.revision).toBe(
      header?.revision,
    );
    expect((await goClient.must(Auth.method.userList, {})).users).toEqual(["root"]);
    expect((await goClient.must(Cluster.method.memberList, {})).members).toHaveLength(3);
    await goMembers[0].stop();
    expect(await kindsNotFromGo(goMembers[0].dataDir)).toEqual(DOCUMENTED);
    // A restart reads all these entries again.
    await goMembers[0].start();
  });

  test.runIf(referenceRelease() === "3.7")("takes over a data directory with all these entries", async () => {
    await ours[1].stop();
    const successor = new TestClient((await startGo(1, join(directory, "m1"))).endpoint);
    expect((await successor.must(KV.method.range, { key: utf8("last") })).count).toBe(1n);
    successor.close();
  });
});

async function changeKeysAndLeases(client: TestClient): Promise<void> {
  const { ID } = await client.must(Lease.method.leaseGrant, { TTL: 600n });
  await client.must(KV.method.put, { key, lease: ID });
  await client.must(KV.method.txn, { success: [{ request: { case: "requestPut", value: { key } } }] });
  const { header } = await client.must(KV.method.deleteRange, { key });
  await client.must(KV.method.compact, { revision: header?.revision });
  await client.must(Lease.method.leaseRevoke, { ID });
  await client.must(Maintenance.method.alarm, {});
  const limit = { user: "alice", requestsPerSecond: 1000 };
  await client.must(clientspb.Clients.method.throttle, { limit, durationMs: 600_000n });
}

async function changeUsers(client: TestClient): Promise<void> {
  const auth = Auth.method;
  const name = "alice";
  await client.must(auth.userAdd, { name, password: "old" });
  await client.must(auth.userChangePassword, { name, password: "new" });
  await client.must(auth.roleAdd, { name });
  await client.must(auth.roleGrantPermission, { name, perm: { key } });
  await client.must(auth.userGrantRole, { user: name, role: name });
  await client.must(auth.userGet, { name });
  await client.must(auth.roleGet, { role: name });
  await client.must(auth.userList, {});
  await client.must(auth.roleList, {});
  await client.must(auth.roleRevokePermission, { role: name, key });
  await client.must(auth.userRevokeRole, { name, role: name });
  await client.must(auth.roleDelete, { role: name });
  await client.must(auth.userDelete, { name });
  await client.must(auth.userGrantRole, { user: "root", role: "root" });
  await client.must(auth.authStatus, {});
  await client.must(auth.authEnable, {});
  const { token } = await client.must(auth.authenticate, { name: "root", password: "root" });
  await client.must(auth.authDisable, {}, { metadata: { token } });
}

/** The new members never start. Three of four voters remain a quorum. */
async function changeMembers(client: TestClient): Promise<void> {
  const newUrls = async (): Promise<string[]> => [`http://127.0.0.1:${await freePort()}`];
  for (const isLearner of [true, false]) {
    const { member } = await client.must(Cluster.method.memberAdd, { peerURLs: await newUrls(), isLearner });
    await client.must(Cluster.method.memberUpdate, { ID: member?.ID, peerURLs: await newUrls() });
    await client.must(Cluster.method.memberRemove, { ID: member?.ID });
  }
}

/** These need a five-minute wait, a downgrade, or a member of etcd 3.4, so the test proposes them itself. */
async function proposeRareKinds({ replica, state }: Server): Promise<void> {
  const { LeaseCheckpoint, DowngradeInfoSet } = Operation;
  const requests: [Pick<LogOperation, "field">, Uint8Array][] = [
    [LeaseCheckpoint, LeaseCheckpoint.encode({ checkpoints: [{ ID: 1n, remainingTTL: 5n }] })],
    [DowngradeInfoSet, DowngradeInfoSet.encode({ enabled: false })],
    [V2_OPERATION, publishInV2(replica.localId, "m0", ["http://127.0.0.1:1"])],
    [V2_OPERATION, setVersionInV2(state.members.version)],
  ];
  for (const [operation, body] of requests)
    expect(await new Promise((resolve) => proposeBytes(replica, operation, body, resolve))).toBeUndefined();
}

/** The kinds of entry in a WAL, without the requests of Go members and the members of the initial cluster. */
async function kindsNotFromGo(dataDir: string): Promise<string[]> {
  const kinds = new Set<string>();
  await walkWal(new NodeDisk(), join(dataDir, "member/wal"), ({ type, data }) => {
    const kind = type === RecordType.Entry ? kindOf(decodeEntry(Uint8Array.from(data))) : undefined;
    if (kind !== undefined) kinds.add(kind);
  });
  return [...kinds].sort();
}

function kindOf({ type, data }: Entry): string | undefined {
  if (type === EntryType.ConfChange) {
    const change = decodeConfChange(data);
    return change.id === 0n
      ? undefined
      : Object.entries(ConfChangeType).find(([, one]) => one === change.type)?.[0];
  }
  if (type !== EntryType.Normal) return `entry type ${type}`;
  if (data.length === 0) return "Empty";
  const request = new ParsedRequest();
  parseRequest(data, request);
  if (request.proposerLow === 0 && request.proposerHigh === 0) return undefined;
  if (request.field === V2_REQUEST) return "V2Request";
  return (
    Object.entries(Operation).find(([, { field }]) => field === request.field)?.[0] ??
    `field ${request.field}`
  );
}
