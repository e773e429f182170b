// Live configuration: a change in etcd takes effect immediately, without a restart. An invalid value is
// reported, and the last valid one stays in effect.
//
//   ETCD=127.0.0.1:2379 node examples/live-configuration.ts
//   etcdctl put config/workers '{"size": 8}'

import { Client, json } from "etcd-ts";

interface Pool {
  readonly size: number;
}

function pool(value: unknown): Pool {
  if (typeof (value as Pool)?.size !== "number") throw new Error("size must be a number");
  return value as Pool;
}

const client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });
process.once("SIGTERM", () => client.close());

const config = await client.view("config/", { codec: json(pool) });
console.log(`${config.size} settings at revision ${config.revision}`);
for await (const change of config.changes()) {
  if (change.type === "invalid") console.log(`kept ${change.key}: ${change.error.message}`);
  else console.log(`${change.key} ${change.type === "put" ? change.value.size : "default"}`);
}
