// Tests a member under a memory limit, through real connections.

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Client, op } from "#client";
import type { RpcServer } from "#rpc";
import type { MemoryLimit } from "#server";
import { Etcd } from "./etcd.js";

const MIB = 1024 * 1024;

async function startLimited(probes: Partial<MemoryLimit> = {}): Promise<Etcd> {
  const memoryLimit = { bytes: 256 * MIB, used: () => 0, collect: () => {}, ...probes };
  const settings = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] };
  const etcd = await Etcd.start(settings, { memory: true, memoryLimit });
  onTestFinished(() => etcd.stop());
  return etcd;
}

test("at the lowest limit, a burst of large writes needs no retry", async () => {
  const etcd = await startLimited();
  const failures: unknown[] = [];
  const put = async (): Promise<void> => {
    const onAttemptFailed = (failure: unknown): void => void failures.push(failure);
    const client = new Client({
      endpoints: [`127.0.0.1:${etcd.clientPort()}`],
      callTimeoutMs: 60_000,
      onAttemptFailed,
    });
    onTestFinished(() => client.close());
    await Promise.all(Array.from({ length: 20 }, () => client.kv.put("large", new Uint8Array(500_000))));
  };
  await Promise.all([put(), put(), put()]);
  expect(failures).toEqual([]);
});

test("resets the JSON watcher whose output fills the kernel's socket buffers", async () => {
  let bytes = 0;
  const etcd = await startLimited({
    sockets: () => bytes,
    socketQueues: () => (socket) => (socket.remotePort === watcher.localPort ? bytes : 0),
  });
  const watcher: Socket = connect(etcd.clientPort(), "127.0.0.1");
  const body = '{"create_request":{"key":"aw=="}}';
  watcher.write(
    `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  await once(watcher, "data");
  bytes = 150 * MIB;
  await expect(once(watcher, "close")).rejects.toMatchObject({ code: "ECONNRESET" });
});

test("samples in between the responses of one batch of entries", async () => {
  let sentBytes = (): number => 0;
  const samples = [0];
  const used = (): number => {
    samples.push(sentBytes());
    return 0;
  };
  const etcd = await startLimited({ used });
  const { rpc } = etcd as unknown as { rpc: RpcServer };
  sentBytes = () => rpc.group.counters.messageBytesSent;
  const client = new Client({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  onTestFinished(() => client.close());
  await client.kv.put("large", new Uint8Array(MIB));
  const txn = { success: [op.put("small", ""), op.get("large")] };
  await Promise.all(Array.from({ length: 40 }, () => client.kv.txn(txn)));
  used();
  const gaps = samples.slice(1).map((bytes, i) => bytes - samples[i]);
  expect(Math.max(...gaps)).toBeLessThan(12 * MIB);
});

test.each([
  { memoryLimitBytes: 256, fault: "in bytes" },
  { memoryLimitBytes: 256 * MIB, fault: "the option memoryLimit" },
])(
  "a stated limit of $memoryLimitBytes bytes that would have no use is rejected",
  async ({ memoryLimitBytes, fault }) => {
    await expect(Etcd.start({ memoryLimitBytes }, { memory: true })).rejects.toMatchObject({
      name: "ConfigError",
      message: expect.stringContaining(fault),
    });
  },
);
