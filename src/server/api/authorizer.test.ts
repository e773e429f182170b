// Tests permissions that change while a request is being served.

import { type DescMessage, fromBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Identity } from "#auth";
import { utf8 } from "#base";
import { defaultConfig } from "#config";
import {
  ErrPermissionDenied,
  type LogOperation,
  messageBytes,
  Operation,
  type RpcError,
  rpcpb,
} from "#proto";
import { OutcomeCallbacks } from "#replica";
import { Metadata } from "#rpc";
import { MemoryDisk } from "#storage";
import { Life } from "../testkit.js";
import { METHODS, pathOf } from "./methods.js";

/** More than a range returns in one turn of the event loop. */
const KEYS = 5000;
const everything = { key: utf8("\0"), rangeEnd: utf8("\0") };
let life: Life;
let token = "";

/** `permitted`, or the words of the rejection. Sends the token once there is one. */
function call<Desc extends DescMessage>(
  path: string,
  schema: Desc,
  request: MessageInitShape<Desc>,
  onReply: (message: Uint8Array) => void = () => {},
): Promise<string> {
  const row = METHODS.find((method) => pathOf(method) === path);
  if (row?.kind !== "unary") throw new Error(`no unary method ${path}`);
  const fields = token === "" ? [] : [{ name: "token", value: token } as Metadata["fields"][number]];
  return new Promise((resolve) => {
    const unary = {
      cancelled: false,
      metadata: new Metadata(fields),
      reply: (message: Uint8Array, start = 0, end = message.length): void => {
        onReply(message.subarray(start, end));
        resolve("permitted");
      },
      replyLent: (): void => resolve("permitted"),
      beginReply: (): void => resolve("permitted"),
      writePiece: (): boolean => true,
      fail: (_code: number, text: string): void => resolve(text),
    };
    row.handler(life.server.services)(unary, messageBytes(schema, request));
  });
}

beforeAll(async () => {
  const { clientTls } = defaultConfig();
  life = await Life.begin(new MemoryDisk(), {
    config: { clientTls: { ...clientTls, clientCertAuth: true } },
  });
  const auth = "/etcdserverpb.Auth";
  await Promise.all(Array.from({ length: KEYS }, (_, i) => life.put(`k${i}`)));
  expect(
    await call(`${auth}/UserAdd`, rpcpb.AuthUserAddRequestSchema, { name: "root", password: "pw" }),
  ).toBe("permitted");
  expect(
    await call(`${auth}/UserGrantRole`, rpcpb.AuthUserGrantRoleRequestSchema, { user: "root", role: "root" }),
  ).toBe("permitted");
  expect(await call(`${auth}/AuthEnable`, rpcpb.AuthEnableRequestSchema, {})).toBe("permitted");
  const login = { name: "root", password: "pw" };
  const outcome = await call(`${auth}/Authenticate`, rpcpb.AuthenticateRequestSchema, login, (message) => {
    token = fromBinary(rpcpb.AuthenticateResponseSchema, message).token;
  });
  expect(outcome).toBe("permitted");
});
afterAll(() => life?.server.stop());

test("a long range is returned if nothing has changed", async () => {
  expect(await call("/etcdserverpb.KV/Range", rpcpb.RangeRequestSchema, everything)).toBe("permitted");
});

test("a long range is returned after a change of other users", async () => {
  const { auth } = life.server.state;
  const { revision } = auth;
  const changed = call("/etcdserverpb.Auth/RoleAdd", rpcpb.AuthRoleAddRequestSchema, { name: "r" });
  // One range follows the other, so that one of them is under way when the change is applied.
  let outcome = "";
  while (auth.revision === revision)
    outcome = await call("/etcdserverpb.KV/Range", rpcpb.RangeRequestSchema, everything);
  expect(await changed).toBe("permitted");
  expect(outcome).toBe("permitted");
});

test("a long range is not returned after the loss of its permission", async () => {
  const { auth } = life.server.state;
  const outcome = call("/etcdserverpb.KV/Range", rpcpb.RangeRequestSchema, everything);
  const root = auth.users.get("root")!;
  auth.users.put({ ...root, roles: [] });
  auth.addRole("lost");
  onTestFinished(() => void auth.grantRole("root", "root"));
  expect(await outcome).toBe("etcdserver: permission denied");
});

test.each([
  ["3.4.0", 0],
  ["3.6.0", 0],
  ["3.7.0", 1],
])("at cluster version %s, a denied transaction leaves %i entries in the log", async (version, entries) => {
  const { replica, state } = life.server;
  const put = { request: { case: "requestPut", value: { key: utf8("k") } } } as const;
  const txn = { success: [put] };
  const [before, rootToken] = [replica.appliedIndex, token];
  state.members.setVersion(version);
  token = "";
  const outcome = call("/etcdserverpb.KV/Txn", rpcpb.TxnRequestSchema, txn);
  token = rootToken;
  expect(await outcome).toBe("etcdserver: user name is empty");
  expect(replica.appliedIndex - before).toBe(entries);
  expect(await call("/etcdserverpb.KV/Txn", rpcpb.TxnRequestSchema, txn)).toBe("permitted");
});

test("a request that is denied reads no keys to be measured", async () => {
  const { state, replica } = life.server;
  const measure = vi.spyOn(state.store, "estimate");
  onTestFinished(() => measure.mockRestore());
  const read = (serializable: boolean) =>
    ({ request: { case: "requestRange", value: { ...everything, serializable } } }) as const;
  const put = { request: { case: "requestPut", value: { key: utf8("k") } } } as const;
  const txn = (...success: MessageInitShape<typeof rpcpb.RequestOpSchema>[]) =>
    call("/etcdserverpb.KV/Txn", rpcpb.TxnRequestSchema, { success });
  const [before, rootToken] = [replica.appliedIndex, token];
  token = "";
  const outcomes = [
    txn(read(true)),
    txn(read(false)),
    txn(read(false), put),
    call("/etcdserverpb.KV/DeleteRange", rpcpb.DeleteRangeRequestSchema, { ...everything, prevKv: true }),
  ];
  token = rootToken;
  expect(await Promise.all(outcomes)).toEqual(outcomes.map(() => "etcdserver: user name is empty"));
  expect([measure.mock.calls.length, replica.appliedIndex]).toEqual([0, before]);
});

test("a write that only outdated permissions deny is measured and applied", async () => {
  const { auth, store } = life.server.state;
  const check = vi.spyOn(auth, "checkRequest").mockReturnValueOnce(ErrPermissionDenied);
  const measure = vi.spyOn(store, "estimate");
  onTestFinished(() => check.mockRestore());
  onTestFinished(() => measure.mockRestore());
  const request = { key: utf8("x"), rangeEnd: utf8("y"), prevKv: true };
  expect(await call("/etcdserverpb.KV/DeleteRange", rpcpb.DeleteRangeRequestSchema, request)).toBe(
    "permitted",
  );
  expect(measure).toHaveBeenCalledOnce();
});

test("an entry without a user is rejected when it is applied", async () => {
  const request = messageBytes(rpcpb.PutRequestSchema, { key: utf8("k") });
  expect(await life.propose(Operation.Put, request)).toHaveProperty("name", "UserEmpty");
});

test("a watcher gets no event from after the loss of its permission, however large the batch", async () => {
  const { auth } = life.server.state;
  const own = (ahead = 0): Uint8Array => new Identity("root", auth.revision + ahead).caller;
  const change = (operation: LogOperation, body: Uint8Array, caller = own()): Promise<RpcError | undefined> =>
    new Promise((resolve) => {
      const waiter = new OutcomeCallbacks(({ error }) => resolve(error), resolve);
      life.server.replica.propose(operation, body, waiter, caller);
    });
  const range = { key: utf8("secret/"), rangeEnd: utf8("secret0") };
  const perm = { permType: 0, ...range };
  await change(Operation.AuthRoleAdd, Operation.AuthRoleAdd.encode({ name: "reader" }));
  const grant = Operation.AuthRoleGrantPermission.encode({ name: "reader", perm });
  await change(Operation.AuthRoleGrantPermission, grant);
  const alice = { name: "alice", options: { noPassword: true } };
  await change(Operation.AuthUserAdd, Operation.AuthUserAdd.encode(alice));
  const toRole = Operation.AuthUserGrantRole.encode({ user: "alice", role: "reader" });
  await change(Operation.AuthUserGrantRole, toRole);

  const value = new Uint8Array(1_300_000);
  for (let i = 0; i < 4; i++)
    await change(Operation.Put, Operation.Put.encode({ key: utf8(`secret/${i}`), value }));

  const responses: rpcpb.WatchResponse[] = [];
  const client = {
    cancelled: false,
    commonName: "alice",
    sendWithBody: (head: Uint8Array, start: number, end: number, body: Uint8Array): boolean => {
      const bytes = Buffer.concat([head.subarray(start, end), body]);
      responses.push(fromBinary(rpcpb.WatchResponseSchema, bytes));
      return true;
    },
    fail: () => {},
  };
  const watch = life.server.services.watch.open(client)!;
  const request = { requestUnion: { case: "createRequest", value: { ...range, prevKv: true } } } as const;
  watch.onMessage?.(messageBytes(rpcpb.WatchRequestSchema, request));
  expect(responses).toMatchObject([{ created: true, canceled: false }]);

  // As a member gets them that was cut off: another one proposed the deletion after it had applied the
  // change.
  const revoke = Operation.AuthUserRevokeRole.encode({ name: "alice", role: "reader" });
  const remove = Operation.DeleteRange.encode(range);
  const outcomes = [
    change(Operation.AuthUserRevokeRole, revoke),
    change(Operation.DeleteRange, remove, own(1)),
  ];
  expect(await Promise.all(outcomes)).toEqual([undefined, undefined]);
  await expect.poll(() => responses.length).toBeGreaterThan(1);
  expect(responses.slice(1).map(({ canceled, events }) => [canceled, events.length])).toEqual([[true, 0]]);
});
