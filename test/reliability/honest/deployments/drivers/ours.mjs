// The driver for the client of etcd-ts. Its argument is the checkout that has the client.

import { join } from "node:path";
import { ca, cert, key, login, serve, urls } from "./serve.mjs";

const { Client } = await import(join(process.argv[2], "dist/client/index.js"));
let client;

await serve({
  async connect(reply) {
    client = new Client({ endpoints: urls, tls: ca && { ca, cert, key }, ...login });
    reply("ok");
  },
  async put(reply, name, size) {
    reply(`ok ${(await client.kv.put(name, Buffer.alloc(size, "x"))).header.revision}`);
  },
  async list(reply, prefix) {
    const { kvs } = await client.kv.get(prefix, { prefix: true });
    reply(`ok ${kvs.reduce((sum, { value }) => sum + value.length, 0)}`);
  },
  async watch(reply, prefix, startRevision) {
    const watcher = client.watch.create(prefix, { prefix: true, startRevision, createdNotify: true });
    for await (const { created, events } of watcher) {
      if (created) reply("ok");
      for (const { kv } of events) reply(`item ${kv.modRevision} ${kv.value.length}`);
    }
    reply("error the watch was closed");
  },
  async lease(reply, name, ttl) {
    const { id } = await client.lease.grant(ttl);
    await client.kv.put(name, "", { lease: id });
    reply("ok");
    const renewals = client.lease.keepAlive(id);
    for await (const renewal of renewals) reply(`item ${renewal.ttl}`);
    reply(`error ${await renewals.ended}`);
  },
});
