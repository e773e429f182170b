import { expect, onTestFinished, test, vi } from "vitest";
import { Client } from "#client";
import { freePort } from "../../test/support/index.js";
import { liveMember } from "./live-member.js";
import { MemberError } from "./ports.js";

test("a hash ends when the member is down, without waiting for its own long timeout", async () => {
  const client = new Client({ endpoints: [`127.0.0.1:${await freePort()}`] });
  onTestFinished(() => client.close());
  const member = liveMember(client, { clusterId: 1n, localId: 1n }, { timeoutMs: 10 });
  await expect(member.hash()).rejects.toThrow(MemberError);
});

test("the watch asks for no fragments, which cost the Go etcd minutes of CPU time for a large delete", async () => {
  const client = new Client({ endpoints: [`127.0.0.1:${await freePort()}`] });
  onTestFinished(() => client.close());
  const create = vi.spyOn(client.watch, "create");
  const close = liveMember(client, { clusterId: 1n, localId: 1n }, {}).watch(5, vi.fn(), vi.fn());
  close();
  expect(create.mock.calls).toEqual([[Uint8Array.of(0), { fromKey: true, startRevision: 5 }]]);
});
