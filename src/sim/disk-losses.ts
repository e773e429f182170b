// Simulates the loss of a machine's disk, or its replacement by an old copy, as after restoring a virtual
// machine. Either is harmless on its own, because the other members have everything. So a second member first
// misses some writes, and then all members restart. The two that lack entries form a majority, and must not
// elect a leader.
//
// Only what the product promises is tested (server/voting/DESIGN.md). After a lost disk, members may start in
// any order. After an old copy, the member that has everything starts at about the same time as the others.
// No other member or link fails meanwhile.

import type { SeededRandom } from "#base";
import type { SimCluster } from "./cluster.js";
import { EventKind } from "./event-queue.js";
import type { Host } from "./host.js";
import type { Network } from "./network.js";
import { around, type Plan, pick } from "./plan.js";
import type { World } from "./world.js";

const START_MS_MAX = 5000;

export class DiskLosses {
  private isBusy = false;

  constructor(
    private readonly world: World,
    private readonly plan: Plan,
    private readonly cluster: SimCluster,
    private readonly network: Network,
  ) {}

  /** Returns a description of the fault, or undefined if the cluster is not healthy enough for it. */
  begin(random: SeededRandom, kind: "lost disk" | "old disk"): string | undefined {
    const hosts = this.cluster.active;
    const configuration = this.cluster.leader?.server?.replica.node.configuration;
    if (this.isBusy || hosts.length !== 3 || hosts.some((host) => !host.isServing)) return undefined;
    if (configuration?.voters.incoming.size !== 3 || configuration.isJoint) return undefined;
    this.isBusy = true;
    const loser = pick(random, hosts);
    const lagging = pick(
      random,
      hosts.filter((host) => host !== loser),
    );
    const copy = loser.disk.pages.clone();
    this.cut(lagging, true);
    this.world.after(500 + around(random, 1000), EventKind.Fault, () => {
      this.cut(lagging, false);
      const latestMs = kind === "lost disk" ? START_MS_MAX : this.plan.electionTimeoutMs / 4;
      for (const host of hosts)
        host.crash("crash", `all restart, m${loser.place} with a ${kind}`, random.float() * latestMs);
      if (kind === "lost disk") loser.disk.wipe();
      else loser.disk.pages = copy;
      this.cluster.recorder.diskLost(loser);
      this.isBusy = false;
    });
    return `m${loser.place}, m${lagging.place} lags`;
  }

  private cut(host: Host, isCut: boolean): void {
    for (const other of this.cluster.hosts) {
      if (other === host) continue;
      for (const [from, to] of [
        [host, other],
        [other, host],
      ]) {
        if (isCut) this.network.block(from, to, true);
        else this.network.unblock(from, to);
      }
    }
  }
}
