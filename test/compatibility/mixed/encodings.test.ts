// Whatever legal encoding a client chooses, our member and a Go member apply the same change. Ours receives
// random requests of every kind that takes a client's message into the log, first from root and then from a
// user who may touch only some keys. Then the Go member receives such requests. After each one, both members
// must hold the same state.
//
//   REFERENCE_ETCD_BIN=$(scripts/reference-etcd-3.6) TEST_CASES=20 npm run suite mixed -- encodings

import { type DescMessage, type DescMethodUnary, fromBinary, toJsonString } from "@bufbuild/protobuf";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Random, SeededRandom, utf8 } from "#base";
import { authpb, messageBytes, rpcpb, StatusCode } from "#proto";
import { randomMessage, seeds, unusualEncoding } from "#testing";
import { have, methodPath, type TestCallOptions, TestClient, TestCluster } from "../../support/index.js";

type Method = DescMethodUnary<DescMessage, DescMessage>;

const [kv, lease, auth, maintenance] = [
  rpcpb.KV.method,
  rpcpb.Lease.method,
  rpcpb.Auth.method,
  rpcpb.Maintenance.method,
] as const;

const WRITES: Method[] = [kv.put, kv.put, kv.put, kv.deleteRange, kv.txn, kv.txn, kv.txn];
const LEASES: Method[] = [lease.leaseGrant, lease.leaseRevoke];
// biome-ignore format: a list
const ADMINISTRATION: Method[] = [
  auth.userAdd, auth.userGet, auth.userList, auth.userChangePassword, auth.userGrantRole, auth.userRevokeRole,
  auth.userDelete, auth.roleAdd, auth.roleGet, auth.roleList, auth.roleGrantPermission,
  auth.roleRevokePermission, auth.roleDelete, auth.authStatus, auth.authDisable,
];

describe.runIf(have("reference"))("a Go member applies what we apply", () => {
  let cluster: TestCluster;
  let clients: TestClient[] = [];
  let ours: TestClient;
  /** The member that receives the random requests. */
  let receiver: TestClient;
  let root: TestCallOptions = {};

  beforeAll(async () => {
    cluster = await TestCluster.start(["process", "reference"], ["--bcrypt-cost=4"]);
    clients = cluster.endpoints.map((endpoint) => new TestClient(endpoint));
    ours = receiver = clients[0];
  });

  afterAll(async () => {
    for (const client of clients) client.close();
    await cluster?.destroy();
  });

  /** Sends a request in an unusual encoding, compares the members, and returns the call's status code. */
  async function send(method: Method, plain: Uint8Array, random: Random, caller = root): Promise<number> {
    const bytes = unusualEncoding(method.input, plain, random);
    const outcome = await receiver.unaryBytes(methodPath(method), bytes, caller);
    const code = "code" in outcome ? outcome.code : StatusCode.OK;
    const request = `${method.name} ${toJsonString(method.input, fromBinary(method.input, plain))}: code ${code}`;
    expect(code, request).not.toBe(StatusCode.Unavailable);
    // etcd 3.5 and 3.6 reject a known field with another wire type.
    if (receiver === ours) expect(code, request).not.toBe(StatusCode.Internal);
    const stateOf = method.parent === rpcpb.Auth ? usersAndRoles : keysAndLeases;
    const [own, theirs] = await Promise.all(clients.map((client) => stateOf(client, root)));
    expect(theirs, request).toEqual(own);
    return code;
  }

  /** Returns the distinct results, as `method code`. */
  async function sendRandom(methods: Method[], seedList: number[], caller = root): Promise<string[]> {
    const results = new Set<string>();
    for (const seed of seedList) {
      const random = new SeededRandom(seed);
      const method = methods[random.below(methods.length)];
      results.add(`${method.name} ${await send(method, requestOf(method, random), random, caller)}`);
    }
    return [...results];
  }

  function setAlarm(action: "ACTIVATE" | "DEACTIVATE", type: "CORRUPT" | "NOSPACE"): Promise<unknown> {
    const request = {
      memberID: 1n,
      action: rpcpb.AlarmRequest_AlarmAction[action],
      alarm: rpcpb.AlarmType[type],
    };
    return ours.must(maintenance.alarm, request, root);
  }

  const successes = (methods: Method[]) => methods.map(({ name }) => `${name} ${StatusCode.OK}`);

  test("for a deletion of one key with an explicit empty range_end", async () => {
    for (const key of ["a", "b", "c"]) await ours.must(kv.put, { key: utf8(key) });
    await ours.unaryBytes(methodPath(kv.deleteRange), Buffer.from("0a01621200", "hex"));
    for (const client of clients) {
      const { kvs } = await client.must(kv.range, EVERYTHING);
      expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(["a", "c"]);
    }
  });

  test("for a transaction whose range asks for a future revision", async () => {
    const put = { request: { case: "requestPut", value: { key: utf8("b") } } } as const;
    const rangeAt = (revision: bigint) =>
      ({ request: { case: "requestRange", value: { key: utf8("a"), revision } } }) as const;
    const rejected = await ours.unary(kv.txn, { success: [rangeAt(1000n), put] });
    expect(rejected).toMatchObject({ code: StatusCode.OutOfRange });
    for (const client of clients) expect((await client.must(kv.range, { key: utf8("b") })).count).toBe(0n);
    const { responses } = await ours.must(kv.txn, { success: [rangeAt(2n), put] });
    expect(responses.map(({ response }) => response.case)).toEqual(["responseRange", "responsePut"]);
  });

  test("for keys and leases", async () => {
    const methods = [...WRITES, ...LEASES];
    expect(await sendRandom(methods, seeds(1, 120))).toEqual(expect.arrayContaining(successes(methods)));
  });

  test("for users and roles", async () => {
    const results = await sendRandom(ADMINISTRATION, seeds(1_000_000, 50));
    expect(results).toEqual(expect.arrayContaining(successes([auth.userAdd, auth.roleGrantPermission])));
  });

  test("for names at and above the limit of a database key", async () => {
    const [longest, tooLong] = ["é".repeat(16_384), `${"é".repeat(16_384)}x`];
    for (const method of [auth.userAdd, auth.roleAdd] as Method[]) {
      const add = (name: string) => send(method, messageBytes(method.input, { name }), new SeededRandom(1));
      expect(await add(tooLong)).toBe(StatusCode.InvalidArgument);
      expect(await add(longest)).toBe(StatusCode.OK);
    }
    await ours.must(auth.userDelete, { name: longest });
    await ours.must(auth.roleDelete, { role: longest });
  });

  test("for compactions and alarms", async () => {
    const { ACTIVATE, DEACTIVATE } = rpcpb.AlarmRequest_AlarmAction;
    for (const seed of seeds(2_000_000, 5)) {
      const random = new SeededRandom(seed);
      const { header } = await ours.must(kv.put, { key: utf8("a") });
      const compaction = messageBytes(kv.compact.input, { revision: header?.revision });
      expect(await send(kv.compact, compaction, random)).toBe(StatusCode.OK);
      for (const client of clients) {
        const old = await client.unary(kv.range, { ...EVERYTHING, revision: header!.revision - 1n });
        expect(old).toMatchObject({ code: StatusCode.OutOfRange });
      }
      for (const action of [ACTIVATE, DEACTIVATE]) {
        const alarm = messageBytes(maintenance.alarm.input, { action, alarm: rpcpb.AlarmType.NOSPACE });
        expect(await send(maintenance.alarm, alarm, random)).toBe(StatusCode.OK);
        for (const client of clients)
          expect((await client.must(maintenance.alarm, {})).alarms).toHaveLength(action === ACTIVATE ? 1 : 0);
      }
    }
  });

  test("for a user who may touch only some keys", async () => {
    const { READ, WRITE, READWRITE } = authpb.Permission_Type;
    await ours.must(auth.roleAdd, { name: "limited" });
    for (const name of ["root", "limited"]) {
      await ours.must(auth.userAdd, { name, password: name });
      await ours.must(auth.userGrantRole, { user: name, role: name });
    }
    for (const perm of [
      { permType: READWRITE, key: utf8("\0"), rangeEnd: utf8("e") },
      { permType: WRITE, key: utf8("e") },
      { permType: READ, key: utf8("f") },
    ])
      await ours.must(auth.roleGrantPermission, { name: "limited", perm });
    await ours.must(auth.authEnable, {});
    const logIn = async (name: string): Promise<TestCallOptions> => ({
      metadata: { token: (await ours.must(auth.authenticate, { name, password: name })).token },
    });
    root = await logIn("root");
    const limited = await logIn("limited");
    const readAndWrite = messageBytes(kv.txn.input, {
      success: [{ request: { case: "requestPut", value: { key: utf8("a") } } }],
      failure: [{ request: { case: "requestRange", value: { key: utf8("e") } } }],
    });
    expect(await send(kv.txn, readAndWrite, new SeededRandom(1), limited)).toBe(StatusCode.PermissionDenied);
    const results = await sendRandom([...WRITES, ...LEASES], seeds(3_000_000, 120), limited);
    const denials = WRITES.map(({ name }) => `${name} ${StatusCode.PermissionDenied}`);
    expect(results).toEqual(expect.arrayContaining([...successes(WRITES), ...denials]));

    // etcd's search for a permission on "x" ends at the grant of "m", if the range ends before that key.
    await ours.must(auth.roleAdd, { name: "late" }, root);
    await ours.must(auth.userAdd, { name: "late", password: "late" }, root);
    await ours.must(auth.userGrantRole, { user: "late", role: "late" }, root);
    for (const key of [utf8("m"), utf8("x")])
      await ours.must(auth.roleGrantPermission, { name: "late", perm: { permType: READWRITE, key } }, root);
    const late = await logIn("late");
    const reversed = { key: utf8("x"), rangeEnd: utf8("a") };
    const put = { request: { case: "requestPut", value: { key: utf8("m") } } } as const;
    const read = { request: { case: "requestRange", value: reversed } } as const;
    const remove = { request: { case: "requestDeleteRange", value: reversed } } as const;
    const nested = { request: { case: "requestTxn" as const, value: { failure: [read] } } };
    for (const txn of [
      { compare: [reversed], success: [put] },
      ...[read, remove, nested].map((op) => ({ success: [op, put] })),
    ])
      expect(await send(kv.txn, messageBytes(kv.txn.input, txn), new SeededRandom(1), late)).toBe(
        StatusCode.OK,
      );

    // Under this alarm, etcd 3.5 applies entries without checking permissions.
    const { ID } = await ours.must(lease.leaseGrant, { TTL: 600n }, root);
    await ours.must(kv.put, { key: utf8("f"), lease: ID }, root);
    const alarm = { memberID: 1n, alarm: rpcpb.AlarmType.NOSPACE };
    await ours.must(maintenance.alarm, { ...alarm, action: rpcpb.AlarmRequest_AlarmAction.ACTIVATE }, root);
    const deletion = { request: { case: "requestDeleteRange", value: { key: utf8("f") } } } as const;
    const denied: [Method, Uint8Array][] = [
      [kv.deleteRange, messageBytes(kv.deleteRange.input, deletion.request.value)],
      [kv.txn, messageBytes(kv.txn.input, { success: [deletion] })],
      [lease.leaseRevoke, messageBytes(lease.leaseRevoke.input, { ID })],
      [auth.userGrantRole, messageBytes(auth.userGrantRole.input, { user: "limited", role: "root" })],
    ];
    for (const [method, request] of denied)
      expect(await send(method, request, new SeededRandom(1), limited)).toBe(StatusCode.PermissionDenied);
    await ours.must(kv.deleteRange, { key: utf8("a") }, limited);
    await ours.must(maintenance.alarm, { ...alarm, action: rpcpb.AlarmRequest_AlarmAction.DEACTIVATE }, root);

    // The same applies to this alarm.
    await setAlarm("ACTIVATE", "CORRUPT");
    const [, grant] = denied[3];
    expect(await send(auth.userGrantRole, grant, new SeededRandom(1), limited)).toBe(
      StatusCode.PermissionDenied,
    );
    await setAlarm("DEACTIVATE", "CORRUPT");

    await ours.must(auth.authDisable, {}, root);
    root = {};
  });

  test("under a CORRUPT alarm that etcd 3.5 forgets at the next change of another alarm", async () => {
    const { ID } = await ours.must(lease.leaseGrant, { TTL: 600n });
    const { header } = await ours.must(kv.put, { key: utf8("a"), lease: ID });
    const before = await keysAndLeases(ours, root);
    await setAlarm("ACTIVATE", "CORRUPT");
    await setAlarm("ACTIVATE", "NOSPACE");
    await setAlarm("DEACTIVATE", "NOSPACE");
    const put = { key: utf8("b") };
    const outcomes = [
      await ours.unary(kv.put, put),
      await ours.unary(kv.txn, { success: [{ request: { case: "requestPut", value: put } }] }),
      await ours.unary(kv.deleteRange, { key: utf8("a") }),
      await ours.unary(kv.compact, { revision: header?.revision }),
      await ours.unary(lease.leaseGrant, { TTL: 600n }),
      await ours.unary(lease.leaseRevoke, { ID }),
    ];
    for (const outcome of outcomes) expect(outcome).toMatchObject({ code: StatusCode.DataLoss });
    await setAlarm("DEACTIVATE", "CORRUPT");
    for (const client of clients) {
      expect(await keysAndLeases(client, root)).toEqual(before);
      await client.must(kv.range, { ...EVERYTHING, revision: header!.revision - 1n });
    }
  });

  test("for requests that the Go member receives", async () => {
    receiver = clients[1];
    const methods = [...WRITES, ...LEASES];
    expect(await sendRandom(methods, seeds(4_000_000, 80))).toEqual(
      expect.arrayContaining(successes(methods)),
    );
    expect(await sendRandom(ADMINISTRATION, seeds(5_000_000, 20))).not.toEqual([]);
  });

  test("for a name in Latin-1, which etcd 3.5 and 3.6 accept", async () => {
    const name = Buffer.from("\n\x04caf\xe9", "latin1");
    for (const method of [auth.roleGet, auth.roleAdd, auth.roleAdd, auth.roleDelete]) {
      await clients[1].unaryBytes(methodPath(method), name);
      const [own, theirs] = await Promise.all(clients.map((client) => client.must(auth.authStatus, {})));
      expect(own.authRevision).toBe(theirs.authRevision);
    }
  });
});

/** A lease gets a long TTL, so that it cannot expire between the reads from the two members. */
function requestOf(method: Method, random: Random): Uint8Array {
  if (method !== lease.leaseGrant) return randomMessage(method.input, random);
  return messageBytes(lease.leaseGrant.input, { ID: BigInt(random.below(5) - 1), TTL: 3600n });
}

const EVERYTHING = { key: utf8("\0"), rangeEnd: utf8("\0") };

async function keysAndLeases(client: TestClient, caller: TestCallOptions): Promise<unknown> {
  // The range is linearizable, so the member has applied the request when it lists its leases.
  const { header, kvs } = await client.must(kv.range, EVERYTHING, caller);
  const { leases } = await client.must(lease.leaseLeases, {}, caller);
  return { revision: header?.revision, kvs, leases: leases.map(({ ID }) => ID).sort() };
}

async function usersAndRoles(client: TestClient, caller: TestCallOptions): Promise<unknown> {
  const [{ users }, { roles }, { authRevision }] = await Promise.all([
    client.must(auth.userList, {}, caller),
    client.must(auth.roleList, {}, caller),
    client.must(auth.authStatus, {}, caller),
  ]);
  return Promise.all([
    authRevision,
    ...users.map(async (name) => [name, (await client.must(auth.userGet, { name }, caller)).roles]),
    ...roles.map(async (role) => [role, (await client.must(auth.roleGet, { role }, caller)).perm]),
  ]);
}
