// Runs a bundled server in memory. What a bundle cannot do must fail with the advice to leave the package out.

import { Etcd } from "etcd-ts/embed";

export async function GET() {
  const cluster = await Etcd.cluster(1, { memory: true });
  const greetings = cluster.client().namespace("greetings/");
  await greetings.put("first", "hello");
  const greeting = await greetings.get("first");
  await cluster.stop();
  const settings = { listenClientUrls: [], listenPeerUrls: [], backupDir: "." };
  const error = await Etcd.start(settings, { memory: true }).catch((error) => error);
  return Response.json({ greeting, isAdvised: /out of the bundle/.test(error.message) });
}
