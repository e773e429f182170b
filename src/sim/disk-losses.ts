// The disk of a machine is lost, or an old copy of it is put back, as after the restoration of a virtual machine. Alone either is
// harmless: the other members have everything. So another member first misses what is written, and then all of them restart: the
// two that lack entries are a majority, and must not elect a leader.
//
// Only what the product promises is asked of it (server/voting/DESIGN.md). A lost disk may come back in any order of starts. With an old
// copy the member that has everything starts about as early as the others. No other fault of members or links runs beside these.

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

  /** @returns what happens, or undefined if the cluster is not whole */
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
