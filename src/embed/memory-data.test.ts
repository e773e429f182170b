import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Client } from "#client";
import type { EtcdSettings } from "#config";
import type { EmbedOptions } from "./embed-options.js";
import { Etcd } from "./etcd.js";

let dataDir: string;

beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), "etcd-memory-"));
  rmSync(dataDir, { recursive: true });
});
afterEach(() => rmSync(dataDir, { recursive: true, force: true }));

/** Runs a server on `dataDir` for one piece of work. */
async function withServer<T>(work: (client: Client) => Promise<T>, options: EmbedOptions = {}): Promise<T> {
  const listenClientUrls = ["http://127.0.0.1:0"];
  const settings: EtcdSettings = { dataDir, listenClientUrls, listenPeerUrls: [], logLevel: "error" };
  await using etcd = await Etcd.start(settings, options);
  await using client = new Client({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  return await work(client);
}

test("a server in memory refuses to start empty beside data", async () => {
  await withServer((client) => client.kv.put("k", "v"));
  const start = withServer(async () => undefined, { memory: true });
  await expect(start).rejects.toThrow(/holds data, and a server with { memory: true } would start empty/);
});
