// Tests that a stopped server frees its memory, because test suites start and stop many of them.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { turns } from "#testing";
import { Etcd } from "./etcd.js";

async function startAndStop(): Promise<WeakRef<object>> {
  const etcd = await Etcd.start({ listenClientUrls: ["http://127.0.0.1:0"] }, { memory: true });
  await etcd.client().kv.put("k", "v");
  const { status } = await fetch(`http://127.0.0.1:${etcd.clientPort()}/health`);
  expect(status).toBe(200);
  await etcd.stop();
  return new WeakRef(etcd["server"]);
}

async function expectCollected(reference: WeakRef<object>): Promise<void> {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  await expect
    .poll(async () => {
      await turns(1); // a WeakRef holds its object until the end of the turn
      collect();
      return reference.deref() === undefined; // a failed comparison would keep the object
    })
    .toBe(true);
}

test("a stopped server and its database are garbage-collected", async () => {
  await expectCollected(await startAndStop());
});

test.each([
  [
    "server",
    () => Etcd.start({ listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] }, { memory: true }),
  ],
  ["cluster", () => Etcd.cluster(1, { memory: true })],
])("a running %s forgets a closed client, and closes the others when it stops", async (_name, start) => {
  await using owner = await start();
  const useOnce = async (): Promise<WeakRef<object>> => {
    await using client = owner.client();
    await client.kv.put("k", "v");
    return new WeakRef(client);
  };
  const closed = await useOnce();
  // Creating the next client drops the closed ones.
  const open = owner.client();
  await expectCollected(closed);
  await owner.stop();
  expect(open.isClosed).toBe(true);
});
