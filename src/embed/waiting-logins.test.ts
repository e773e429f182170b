// Tests that logins which wait for their password check do not delay the other calls on their connection.

import { expect, onTestFinished, test, vi } from "vitest";
import { rpcpb } from "#proto";
import { PasswordHasher } from "#server";
import { TestClient } from "../../test/support/client.js";
import { Etcd } from "./etcd.js";

const AUTH = rpcpb.Auth.method;

test("3000 logins wait at the lowest memory limit, and a put behind them is handled", async () => {
  const memoryLimit = { bytes: 2 ** 28, used: () => 0, collect: () => {} };
  const settings = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [], bcryptCost: 4 };
  const etcd = await Etcd.start(settings, { memory: true, memoryLimit });
  onTestFinished(() => etcd.stop());
  const client = new TestClient(`127.0.0.1:${etcd.clientPort()}`);
  onTestFinished(() => client.close());
  const root = { name: "root", password: "secret" };
  await client.must(AUTH.userAdd, root);
  await client.must(AUTH.userGrantRole, { user: "root", role: "root" });
  await client.must(AUTH.authEnable, {});
  using verify = vi.spyOn(PasswordHasher.prototype, "verify").mockReturnValue(new Promise(() => {}));
  for (let i = 0; i < 3000; i++) void client.unary(AUTH.authenticate, root);
  await expect.poll(() => verify.mock.calls.length).toBe(3000);
  await expect(client.must(rpcpb.KV.method.put, { key: Uint8Array.of(1) })).rejects.toThrow(
    "user name is empty",
  );
});
