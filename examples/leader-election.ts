// Leader election: only one of several schedulers is active at a time. Another one takes over when the leader
// exits or is partitioned from the cluster.
//
//   ETCD=127.0.0.1:2379 node examples/leader-election.ts host-7

import { setTimeout as sleep } from "node:timers/promises";
import { Client, type Leadership, op } from "etcd-ts";

const name = process.argv[2] ?? "host-1";
const client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });
process.once("SIGTERM", () => client.shutdown());

async function schedule(leadership: Leadership): Promise<void> {
  console.log(`${leadership.revision} ${name} leads`);
  for (let turn = 1; !leadership.signal.aborted; turn++) {
    const ran = op.put("runs/last", `${leadership.revision} ${name} ${turn}`);
    if (!(await leadership.whileLeader([ran], { repeatable: true }))) return;
    await sleep(100);
  }
}

await client.lead("scheduler", name, schedule, { ttl: 5 });
await client.shutdown();
