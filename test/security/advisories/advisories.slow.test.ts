// Tests etcd's security advisories about authentication. Each has a check that this server must pass, and
// that a copy with the same bug must fail, because a check that misses the bug proves nothing. One copy has
// all the bugs, since each check triggers only its own.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, test } from "vitest";
import { rpcpb } from "#proto";
import { ownBin } from "../../support/index.js";
import { type Advisory, type MistakenCopy, mistakenCopy } from "./mistaken-copy.js";
import { Victim } from "./victim.js";

const KV = rpcpb.KV.method;
const LEASE = rpcpb.Lease.method;
const AUTH = rpcpb.Auth.method;
const m = Buffer.from("m");

const DENIED = "etcdserver: permission denied";
const put = { request: { case: "requestPut", value: { key: m } } } as const;
const putWithPrev = { request: { case: "requestPut", value: { key: m, prevKv: true } } } as const;

const ADVISORIES: readonly Advisory<Victim>[] = [
  {
    id: "GHSA-xg4h-6gfc-h4m8",
    mistake: "a watch of everything from a key on is checked as one of that key",
    patch: {
      file: "server/api/watch.js",
      find: "return authorizer.rangeRejection(identity, key, rangeEnd);",
      replace:
        "return authorizer.rangeRejection(identity, key, rangeEnd.length === 1 ? new Uint8Array(0) : rangeEnd);",
    },
    mistaken: ["permitted", "permitted"],
    expected: ["permitted", `rpc error: code = PermissionDenied desc = ${DENIED}`],
    check: async (victim) => [
      await victim.watch("reader", "m", "p"),
      await victim.watch("reader", "m", "\0"),
    ],
  },
  {
    id: "CVE-2026-44283, prev_kv",
    mistake: "a put returns the value before it to a user who may not read it",
    patch: {
      file: "auth/access.js",
      find: "to.push(new Access(request.key, EMPTY_BYTES, false));",
      replace: "{}",
    },
    mistaken: ["permitted", "permitted", "permitted"],
    expected: ["permitted", DENIED, DENIED],
    check: async (victim) => [
      await victim.ask("writer", KV.put, { key: m }),
      await victim.ask("writer", KV.put, { key: m, prevKv: true }),
      await victim.ask("writer", KV.txn, { success: [putWithPrev] }),
    ],
  },
  {
    id: "CVE-2026-44283, leases",
    mistake: "a key is attached to a lease with keys of other users, who then lose theirs when it is revoked",
    patch: {
      file: "auth/access.js",
      find: "for (const key of keysOfLease(request.lease))",
      replace: "for (const key of [])",
    },
    mistaken: ["permitted"],
    expected: [DENIED],
    check: async (victim) => [await victim.ask("writer", KV.put, { key: m, lease: 1n })],
  },
  {
    id: "CVE-2026-33343",
    mistake: "transactions inside transactions are not checked",
    patch: {
      file: "auth/access.js",
      find: "for (const op of [...request.success,",
      replace: "for (const op of [...request.success.filter((op) => op?.success === undefined),",
    },
    mistaken: [DENIED, "permitted"],
    expected: [DENIED, DENIED],
    check: async (victim) => {
      const success = [create(rpcpb.RequestOpSchema, put)];
      const nested = { request: { case: "requestTxn", value: { success } } } as const;
      return [
        await victim.ask("reader", KV.txn, { success: [put] }),
        await victim.ask("reader", KV.txn, { success: [nested] }),
      ];
    },
  },
  {
    id: "CVE-2026-33413",
    mistake: "some methods may be called without a user",
    patch: {
      file: "server/api/admission.js",
      find: "return this.authorizer.rejection(call, method.access);",
      replace: "return undefined;",
    },
    mistaken: ["permitted", "permitted", "permitted", "permitted"],
    expected: ["etcdserver: user name is empty", "etcdserver: user name is empty", DENIED, DENIED],
    check: async (victim) => [
      await victim.ask("", rpcpb.Cluster.method.memberList, {}),
      await victim.ask("", LEASE.leaseGrant, { TTL: 60n }),
      await victim.ask("reader", KV.compact, { revision: 1n }),
      await victim.ask("reader", rpcpb.Maintenance.method.hash, {}),
    ],
  },
  {
    id: "CVE-2023-32082",
    mistake: "the keys of a lease are listed to users who may not read them",
    patch: {
      file: "server/api/lease.js",
      find: "authorizer.authorizeKeys(asked, () => lease.keys.slice(at, at + STEP_KEYS))",
      replace: "authorizer.authorizeKeys(asked, () => [])",
    },
    mistaken: ["permitted", "permitted"],
    expected: ["permitted", DENIED],
    check: async (victim) => [
      await victim.ask("reader", LEASE.leaseTimeToLive, { ID: 1n }),
      await victim.ask("reader", LEASE.leaseTimeToLive, { ID: 1n, keys: true }),
    ],
  },
  {
    id: "etcd issue 15676",
    mistake: "a signed token may lack its user",
    patch: { file: "server/auth/jwt.js", find: 'typeof username !== "string" || ', replace: "" },
    mistaken: [DENIED, DENIED],
    expected: ["etcdserver: invalid auth token", "etcdserver: invalid auth token"],
    check: async (victim) => [
      await victim.askWith({ token: victim.sign({}) }, KV.range, { key: m }),
      await victim.askWith({ token: victim.sign({ username: 7 }) }, KV.range, { key: m }),
    ],
  },
  {
    id: "etcd issue 15619",
    mistake: "permissions are granted for ranges without a key",
    patch: { file: "auth/auth.js", find: "if (!isGrantable(permission))", replace: "if (false)" },
    mistaken: ["permitted"],
    expected: ["etcdserver: invalid auth management"],
    check: async (victim) => {
      const perm = { permType: 0, key: Buffer.from("d"), rangeEnd: Buffer.from("a") };
      return [await victim.ask("root", AUTH.roleGrantPermission, { name: "reader", perm })];
    },
  },
  {
    id: "etcd issue 14227",
    mistake: "rights that were worked out outlive a change of them",
    patch: {
      file: "auth/auth.js",
      find: "if (this.rightsRevision !== this.revision) {",
      replace: "if (false) {",
    },
    mistaken: ["permitted", "permitted", "permitted"],
    expected: ["permitted", "permitted", DENIED],
    check: async (victim) => {
      await victim.refreshRevision();
      const before = await victim.ask("both", KV.range, { key: m });
      const revoked = await victim.ask("root", AUTH.userRevokeRole, { name: "both", role: "both" });
      await victim.refreshRevision();
      return [before, revoked, await victim.ask("both", KV.range, { key: m })];
    },
  },
  {
    id: "etcd issue 21929",
    mistake: "the token of a request that came by HTTP is not understood",
    patch: { file: "auth/auth.js", find: 'token.startsWith("Bearer ")', replace: "false" },
    mistaken: ["etcdserver: invalid auth token"],
    expected: ["permitted"],
    check: async (victim) => [
      await victim.askWith({ authorization: `Bearer ${victim.tokenOf("reader")}` }, KV.range, { key: m }),
    ],
  },
  {
    id: "CVE-2020-15115",
    mistake: "an empty password logs in",
    patch: {
      file: "server/auth/password-hash.js",
      find: 'if (password.reveal() === "" || passwordHash.reveal() === "")',
      replace: "if (false)",
    },
    mistaken: ["permitted", "permitted"],
    expected: ["permitted", "etcdserver: authentication failed, invalid user ID or password"],
    check: async (victim) => [
      await victim.ask("root", AUTH.userAdd, { name: "careless", password: "" }),
      await victim.ask("", AUTH.authenticate, { name: "careless", password: "" }),
    ],
  },
];

const SECRET = "0123456789abcdef0123456789abcdef";
const folder = mkdtempSync(join(tmpdir(), "etcd-advisories-"));
const keyFile = join(folder, "secret");
let sound: Victim;
let planted: Victim;
let copy: MistakenCopy;

beforeAll(async () => {
  writeFileSync(keyFile, SECRET);
  copy = mistakenCopy(ADVISORIES.map(({ patch }) => patch));
  sound = await Victim.start(join(ownBin(), "etcd"), keyFile, SECRET);
  planted = await Victim.start(copy.launcher, keyFile, SECRET);
});
afterAll(async () => {
  await sound?.stop();
  await planted?.stop();
  copy?.remove();
  rmSync(folder, { recursive: true });
});

test.each(ADVISORIES)("prevents $id ($mistake)", async ({ check, expected, mistaken }) => {
  expect(await check(sound)).toEqual(expected);
  expect(await check(planted)).toEqual(mistaken);
});
