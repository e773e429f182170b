// An application that consumers.mjs bundles with esbuild and webpack. It prints "hello" if a cluster in memory
// works, and if everything that a bundle cannot do fails with the option that leaves the package external.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { get } from "node:http";
import { text } from "node:stream/consumers";
import { Etcd } from "etcd-ts/embed";

const ADVICE = /--external:etcd-ts/;
const ALONE = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] };

async function greetAfterFailover() {
  const cluster = await Etcd.cluster(3, { memory: true });
  await cluster.client().kv.put("greeting", "hello");
  await cluster.kill(await cluster.leader());
  await cluster.leader();
  const greeting = await cluster.client().namespace("greet").get("ing");
  await cluster.stop();
  return greeting;
}

/** The database grows beyond the size at which a server that is not bundled starts a worker thread. */
async function checkDataDirectory() {
  const settings = { ...ALONE, dataDir: "data" };
  for (const count of [0, 3, 6]) {
    const etcd = await Etcd.start(settings);
    const { kv } = etcd.client();
    assert.equal((await kv.get("", { prefix: true, countOnly: true })).count, count);
    for (let i = 0; i < 3; i++) await kv.put(`${count + i}`, new Uint8Array(1_000_000));
    await etcd.stop();
  }
  rmSync("data", { recursive: true });
}

async function checkLimits() {
  for (const backups of [{ backupDir: "." }, { backupUrl: "s3://bucket/prefix" }]) {
    const start = Etcd.start({ ...ALONE, ...backups }, { memory: true });
    await assert.rejects(start, /with backups needs worker threads.*--external:etcd-ts/);
  }

  const etcd = await Etcd.start({ ...ALONE, enableConsole: true, logLevel: "info" }, { memory: true });
  const bodyOf = async (path, headers) => {
    const [response] = await once(
      get({ host: "127.0.0.1", port: etcd.clientPort(), path, headers }),
      "response",
    );
    return text(response);
  };
  assert.match(await bodyOf("/health"), /"true"/);
  assert.match(await bodyOf("/console/"), ADVICE);
  assert.match(await bodyOf("/v3/watch", { connection: "upgrade", upgrade: "websocket" }), ADVICE);
  await assert.rejects(etcd.client().auth.addUser("ada", "secret"), ADVICE);
  await etcd.stop();
}

/** The library that issues certificates is the largest dependency that a bundle contains. */
async function checkAutoTls() {
  const settings = { listenClientUrls: ["https://127.0.0.1:0"], clientTls: { autoTls: true } };
  const etcd = await Etcd.start({ ...ALONE, ...settings }, { memory: true });
  await etcd.stop();
}

checkLimits().then(checkDataDirectory).then(checkAutoTls).then(greetAfterFailover).then(console.log);
