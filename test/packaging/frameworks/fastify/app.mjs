// A Fastify application with its default logger, which is pino. ../run.mjs describes its routes.

import { setTimeout as sleep } from "node:timers/promises";
import { Client, compare, EtcdError, op, utf8Text } from "etcd-ts-client";
import { ErrLeaseNotFound } from "etcd-ts-client/proto";
import Fastify from "fastify";

const app = Fastify({ logger: true });
const client = new Client({ endpoints: [process.env.ETCD] });
app.log.info({ client }, "connecting to etcd");
app.addHook("onClose", () => client.shutdown());
process.once("SIGTERM", () => app.close());

const config = await client.view("config/");
app.get("/api/state", () => ({ flag: config.get("config/flag") }));

app.post("/api/visit", async () => {
  for (;;) {
    const [before] = (await client.kv.get("visits")).kvs;
    const visits = before === undefined ? 1 : Number(utf8Text(before.value)) + 1;
    const { succeeded } = await client.kv.txn({
      compare: [compare.modRevision("visits", "=", before?.modRevision ?? 0)],
      success: [op.put("visits", String(visits))],
    });
    if (succeeded) return { visits };
  }
});

app.get("/api/fail", (request) =>
  client.kv.put("a", "b", { lease: 7n }).catch((err) => {
    request.log.error({ err }, "the call failed");
    return { isLeaseNotFound: err instanceof EtcdError && err.row === ErrLeaseNotFound };
  }),
);

await app.listen({ host: "127.0.0.1", port: Number(process.env.PORT) });
await client.lead("scheduler", process.env.NAME, async (leadership) => {
  while (!leadership.signal.aborted) {
    await leadership.whileLeader([op.put("active", process.env.NAME)]);
    await sleep(100);
  }
});
