// Puts simulated members at unequal distances from each other, and changes those during a run. Distances decide
// which witnesses a follower chooses, and whether a leader lets its followers commit early (raft/DESIGN.md).

import type { SimCluster } from "./cluster.js";
import { EventKind } from "./event-queue.js";
import type { Host } from "./host.js";
import type { Network } from "./network.js";
import { around, type Plan, pick } from "./plan.js";
import type { World } from "./world.js";

const MOVE_EVERY_MS = 5000;
/** Members learn their distances about as late as from the real transport's probes. */
const PROBE_EVERY_MS = 3300;

export function varyDistances(world: World, plan: Plan, cluster: SimCluster, network: Network): void {
  if (plan.distanceMsMax === 0) return;
  const random = world.fork("distances");
  const othersOf = (host: Host): Host[] => cluster.active.filter((other) => other !== host);
  const move = (host: Host): void => {
    for (const other of othersOf(host)) {
      const ms = plan.distanceMsMax * pick(random, [0, random.float(), 1]);
      world.say(() => `m${host.place} and m${other.place} are ${ms.toFixed(1)} ms apart`);
      network.setDistance(host, other, ms);
    }
  };
  const keepMoving = (): void => {
    if (world.now >= plan.safetyMs) return;
    move(pick(random, cluster.hosts));
    world.after(around(random, MOVE_EVERY_MS), EventKind.Fault, keepMoving);
  };
  const keepProbing = (): void => {
    for (const host of cluster.active) for (const other of othersOf(host)) network.probe(host, other);
    world.after(PROBE_EVERY_MS, EventKind.Timer, keepProbing);
  };
  for (const host of cluster.active) move(host);
  keepMoving();
  keepProbing();
}
