// The driver for the npm package etcd3.

import { Etcd3 } from "etcd3";
import { ca, cert, key, login, serve, urls } from "./serve.mjs";

// grpc-js would send an IP address as the TLS server name, which Node rejects. ../programs.mjs defines the names.
const hosts = urls.map((url) => url.replace(/10\.0\.0\.(\d+)/, "host$1.etcd.test"));
let client;

await serve({
  async connect(reply) {
    const credentials = ca && { rootCertificate: ca, certChain: cert, privateKey: key };
    client = new Etcd3({ hosts, auth: login, credentials });
    reply("ok");
  },
  async put(reply, name, size) {
    reply(`ok ${(await client.put(name).value(Buffer.alloc(size, "x"))).header.revision}`);
  },
  async list(reply, prefix) {
    const { kvs } = await client.getAll().prefix(prefix).exec();
    reply(`ok ${kvs.reduce((sum, { value }) => sum + value.length, 0)}`);
  },
  async watch(reply, prefix, revision) {
    const watcher = client.watch().prefix(prefix).startRevision(String(revision)).watcher();
    watcher.on("connected", () => reply("ok"));
    watcher.on("put", (kv) => reply(`item ${kv.mod_revision} ${kv.value.length}`));
    watcher.on("disconnected", (error) => console.error(`the watch was disconnected: ${error}`));
    watcher.on("error", (error) => reply(`error ${error}`));
  },
  async lease(reply, name, ttl) {
    const lease = client.lease(ttl);
    lease.on("keepaliveSucceeded", ({ TTL }) => reply(`item ${TTL}`));
    lease.on("keepaliveFailed", (error) => console.error(`a renewal failed: ${error}`));
    lease.on("lost", (error) => reply(`error ${error}`));
    await lease.put(name).value("");
    reply("ok");
  },
});
