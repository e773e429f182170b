// Tests a member with many users: they log in together, and they write while users and roles change.

import {
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { NODE_CLOCK, utf8 } from "#base";
import { defaultConfig } from "#config";
import { messageBytes, rpcpb } from "#proto";
import { Metadata } from "#rpc";
import { MemoryDisk } from "#storage";
import { JwtTokens } from "../auth/jwt.js";
import { createJwtSigner } from "../auth/jwt-keys.js";
import { Life, type LifeOptions } from "../testkit.js";
import type { Caller, UnaryCall } from "./call.js";
import { METHODS, type UnaryMethod } from "./methods.js";

const [AUTH, KV, LEASE] = [rpcpb.Auth.method, rpcpb.KV.method, rpcpb.Lease.method];
const ROOT = { commonName: "root" };
const key = utf8("key");

/** Starts a member on which the user "app" may write `key`. Calls enter the log in the order in which they are made. */
async function start(options: LifeOptions = {}) {
  const clientTls = { ...defaultConfig().clientTls, clientCertAuth: true };
  const { server } = await Life.begin(new MemoryDisk(), { ...options, config: { clientTls } });
  onTestFinished(() => server.stop());

  function call<I extends DescMessage, O extends DescMessage>(
    caller: Caller,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
  ): Promise<MessageShape<O>> {
    const handler = METHODS.find(({ name }) => name === method.name)!.handler(server.services) as UnaryMethod;
    return new Promise((resolve, reject) => {
      const responses: Pick<UnaryCall, "reply" | "fail"> = {
        reply: (message, from, to) => resolve(fromBinary(method.output, message.subarray(from, to))),
        fail: (_code, text) => reject(new Error(text)),
      };
      handler(Object.assign(Object.create(caller), responses), messageBytes(method.input, request));
    });
  }
  async function logIn(name: string): Promise<Caller> {
    const { token } = await call({}, AUTH.authenticate, { name, password: name });
    return { metadata: new Metadata([{ name: "token", value: token } as Metadata["fields"][number]]) };
  }
  let roles = 0;
  const addRole = () => call(ROOT, AUTH.roleAdd, { name: `role ${roles++}` });
  const stored = async () => (await call(ROOT, KV.range, { key })).kvs;

  for (const name of ["root", "app"]) {
    await call(ROOT, AUTH.userAdd, { name, password: name });
    await call(ROOT, AUTH.roleAdd, { name });
    await call(ROOT, AUTH.userGrantRole, { user: name, role: name });
  }
  await call(ROOT, AUTH.roleGrantPermission, { name: "app", perm: { permType: 2, key } });
  await call(ROOT, AUTH.authEnable, {});
  return { server, call, logIn, addRole, stored };
}

test("100 users log in together, each with one entry although a role is added meanwhile", async () => {
  const { server, call, logIn, addRole } = await start();
  const names = Array.from({ length: 100 }, (_, i) => `tenant ${i}`);
  await Promise.all(names.map((name) => call(ROOT, AUTH.userAdd, { name, password: name })));
  const before = server.replica.appliedIndex;
  await Promise.all([...names.map(logIn), addRole()]);
  expect(server.replica.appliedIndex - before).toBe(101);
});

test("a login fails if the password changes while it is verified", async () => {
  const { call, logIn } = await start();
  const change = call(ROOT, AUTH.userChangePassword, { name: "app" });
  await expect(logIn("app")).rejects.toThrow("authentication failed");
  await change;
});

test.each(["token", "certificate"])(
  "writes with a %s take effect once beside changes of other roles",
  async (kind) => {
    const { call, logIn, addRole, stored } = await start();
    const app = kind === "token" ? await logIn("app") : { commonName: "app" };
    const { ID } = await call(app, LEASE.leaseGrant, { TTL: 600n });
    // The large values fill the log's gate, so some writes still wait there when the roles change.
    const values = Array.from({ length: 24 }, (_, i) => new Uint8Array(i % 2 === 0 ? 10 : 1_000_000).fill(i));
    await Promise.all([addRole(), ...values.map((value) => call(app, KV.put, { key, value }))]);
    expect((await stored())[0].version).toBe(24n);

    const put = { request: { case: "requestPut", value: { key, value: utf8("v"), lease: ID } } } as const;
    // The second change also outdates the second proposal.
    await Promise.all([addRole(), call(app, KV.txn, { success: [put] }), addRole()]);
    const [{ version, value }] = await stored();
    expect([version, Buffer.from(value).toString()]).toEqual([25n, "v"]);
    await Promise.all([addRole(), call(app, LEASE.leaseRevoke, { ID })]);
    expect(await stored()).toEqual([]);
  },
);

test.each([
  ["token", "userRevokeRole", "permission denied"],
  ["token", "userChangePassword", "invalid auth token"],
  ["token", "userDelete", "invalid auth token"],
  ["certificate", "userRevokeRole", "permission denied"],
  ["certificate", "userDelete", "permission denied"],
] as const)("a write with a %s that follows %s in the log fails: %s", async (kind, name, error) => {
  const { call, logIn, stored } = await start();
  const app = kind === "token" ? await logIn("app") : { commonName: "app" };
  const change = call<DescMessage, DescMessage>(ROOT, AUTH[name], { name: "app", role: "app" });
  await expect(call(app, KV.put, { key })).rejects.toThrow(error);
  await change;
  expect(await stored()).toEqual([]);
});

test("every change revokes a JWT, and its write is not proposed again", async () => {
  const signer = createJwtSigner("HS256", { publicKey: undefined, privateKey: Buffer.from("secret") });
  const { server, call, logIn, addRole } = await start({
    tokens: new JwtTokens(signer, 600_000, NODE_CLOCK),
  });
  const app = await logIn("app");
  const before = server.replica.appliedIndex;
  await expect(Promise.all([addRole(), call(app, KV.put, { key })])).rejects.toThrow("auth store is old");
  expect(server.replica.appliedIndex - before).toBe(2);
  await call(await logIn("app"), KV.put, { key });
});

test("a write whose client has given up is not proposed again, where it could overwrite a later one", async () => {
  const { call, addRole, stored } = await start();
  const app = { commonName: "app", cancelled: false };
  const change = addRole();
  void call(app, KV.put, { key });
  app.cancelled = true;
  await change;
  await addRole();
  expect(await stored()).toEqual([]);
});

test("80 MB of puts wait at the log's gate when it opens, as it does without a leader", async () => {
  const { server, call } = await start();
  const value = new Uint8Array(1_000_000);
  // A missing lease keeps the values out of the database.
  const put = () => call(ROOT, KV.put, { key, value, lease: 1n }).catch(({ message }: Error) => message);
  const puts = Array.from({ length: 80 }, put);
  server.services.scheduler.writes.open();
  expect(new Set(await Promise.all(puts))).toEqual(new Set(["etcdserver: requested lease not found"]));
});
