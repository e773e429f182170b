// A trial beside three members of the Go etcd with TLS and RBAC, for TRIAL_ENTRIES entries of every kind
// (default: a million), while members are restarted, killed and defragmented and the leader changes.
//
//   REFERENCE_ETCD_BIN=$(scripts/reference-etcd-3.7) TRIAL_SEED=7 npm run suite trial -- million

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { writeTlsFiles } from "../../ecosystem/applications/tls-files.js";
import { eventually, referenceRelease } from "../../support/index.js";
import { startCluster, TrialProcess, temporaryDirectory, tlsFlags } from "./command.js";
import { Load } from "./load.js";

const ENTRIES = Number(process.env.TRIAL_ENTRIES ?? 1_000_000);
const SEED = Number(process.env.TRIAL_SEED ?? 1);
const FAULTS = 24;
const HOUR_MS = 3_600_000;

test.runIf(process.platform === "linux")(
  `${ENTRIES} entries under faults show no difference, seed ${SEED}`,
  {
    timeout: 3 * HOUR_MS,
  },
  async () => {
    const tls = await writeTlsFiles(temporaryDirectory());
    const checkpoints =
      referenceRelease() === "3.5"
        ? "--experimental-enable-lease-checkpoint"
        : "--feature-gates=LeaseCheckpoint=true";
    const flags = ["--bcrypt-cost=4", "--snapshot-count=20000", "--strict-reconfig-check=false", checkpoints];
    const { cluster, connect } = await startCluster(3, flags, tls);
    const { auth } = connect();
    await auth.addUser("root", "password");
    await auth.grantRole("root", "root");
    await auth.enable();
    const root = { username: "root", password: "password" };
    const client = connect(root);
    const own = cluster.members.map(({ endpoint }) => connect({ ...root, endpoints: [endpoint] }));
    const trial = new TrialProcess(cluster.members[0], {
      flags: [...tlsFlags(tls), "--user=root:password", "--for=3h", "--hash-interval=20s"],
    });
    await trial.untilFollowing();

    const random = new SeededRandom(SEED);
    const load = new Load(client, SEED, 20_000);
    const status = (i: number) => own[i].maintenance.status({ timeoutMs: 5000 });
    const faults = [
      async (i: number) => {
        await cluster.members[i].stop();
        await cluster.members[i].start();
      },
      async (i: number) => {
        await cluster.members[i].kill();
        await cluster.members[i].start();
      },
      (i: number) => eventually("a defragmentation", () => own[i].maintenance.defragment().then(() => true)),
      (i: number) =>
        eventually("a new leader", async () => {
          const { header, leader } = await status(i);
          if (leader === header.memberId) return true;
          await Promise.any(
            own.map(({ maintenance }) => maintenance.moveLeader(header.memberId, { timeoutMs: 5000 })),
          );
          return false;
        }),
    ];
    let isLoading = true;
    const loading = load.run(128, () => isLoading && !trial.hasExited);
    try {
      for (let n = 1; !trial.hasExited; n++) {
        const index = Math.ceil((n * ENTRIES) / FAULTS);
        await eventually(
          "entries",
          async () => trial.hasExited || (await status(0)).raftIndex > index,
          HOUR_MS,
        );
        if (n >= FAULTS) break;
        await load.rareRequests();
        // Every other series of faults hits the member that the trial follows.
        await faults[n % faults.length](Math.floor(n / faults.length) % 2 === 0 ? 0 : random.below(3));
      }
      // Entries for which the member received a snapshot were not applied, and do not count.
      const applied = (): number => Number([...trial.output.matchAll(/(\d+) entries applied/g)].at(-1)?.[1]);
      await eventually("applied entries", async () => trial.hasExited || applied() >= ENTRIES, HOUR_MS);
    } finally {
      isLoading = false;
      await loading;
    }
    const peak = trial.hasExited
      ? ""
      : /^VmHWM.*/m.exec(readFileSync(`/proc/${trial.pid}/status`, "utf8"))?.[0];
    const report = await trial.finish();
    console.log(`${trial.output}\n${peak}`);
    expect(report).toMatchObject({ difference: null, failure: null });
    expect(report.entries.total).toBeGreaterThanOrEqual(ENTRIES);
    for (const { notCompared } of Object.values(report.comparisons)) expect(notCompared).toBeNull();
  },
);
