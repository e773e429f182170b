// Settings with schemas: each key under config/ has its own type, which a zod schema validates. Any library
// that implements Standard Schema works too, such as valibot or arktype.
//
//   ETCD=127.0.0.1:2379 node examples/settings.ts
//   etcdctl put config/pool '{"size": 8}'
//   etcdctl put config/flags/beta true

import { byKey, Client } from "etcd-ts";
import { z } from "zod";

const Pool = z.object({ size: z.number().int().min(0) });

const client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });
process.once("SIGTERM", () => client.close());

const config = await client.view("config/", { codec: byKey({ pool: Pool, "flags/*": z.boolean() }) });

const show = (): void => {
  const size = config.get("config/pool")?.size ?? 4;
  const isBeta = config.get("config/flags/beta") ?? false;
  console.log(`${size} connections, beta is ${isBeta ? "on" : "off"}`);
};
show();
for await (const change of config.changes()) {
  if (change.type === "invalid") console.log(`kept ${change.key}: ${change.error.message}`);
  else show();
}
