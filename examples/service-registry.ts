// Service registry: each instance is listed for as long as it runs, and keeps a live list of all instances.
//
//   ETCD=127.0.0.1:2379 node examples/service-registry.ts 10.0.0.7:8080

import { Client } from "etcd-ts";

const address = process.argv[2] ?? "localhost:8080";
const client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });
const registration = await client.register(`services/web/${address}`, address, { ttl: 5 });
process.once("SIGTERM", async () => {
  await registration.close();
  client.close();
});

const instances = await client.view("services/web/");
console.log(`${instances.size} instances: ${[...instances.values()].join(" ")}`);
for await (const { type, key } of instances.changes()) {
  console.log(`${instances.size} instances: ${[...instances.values()].join(" ")} (${type} ${key})`);
}
