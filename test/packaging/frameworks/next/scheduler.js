// Enters the election, and hands it over on SIGTERM. That needs NEXT_MANUAL_SIG_HANDLE=true.

import { setTimeout as sleep } from "node:timers/promises";
import { op } from "etcd-ts";
import { client } from "./etcd.js";

process.once("SIGTERM", async () => {
  await client().shutdown();
  process.exit(0);
});

void client().lead("scheduler", process.env.NAME, async (leadership) => {
  while (!leadership.signal.aborted) {
    await leadership.whileLeader([op.put("active", process.env.NAME)]);
    await sleep(100);
  }
});
