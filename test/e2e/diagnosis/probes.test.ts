// `etcdctl doctor` against members that accept connections but do not work: frozen, waiting for a quorum, on
// a hung disk, or behind a network that drops packets. It must end, and it must name the member. All clusters
// use TLS and users.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Finding } from "#diagnosis";
import { eventually, have } from "../../support/index.js";
import { runOurs } from "../cli/in-process.js";
import { Authority } from "../client/certificates.js";
import { DiagnosedCluster } from "./diagnosed-cluster.js";
import { environmentOf } from "./observers.js";
import { IS_LOAD } from "./plant-in-turn.js";

const IMPATIENT = ["--patience=0s", "--command-timeout=2s", "--compare-data=false"];
/**
 * A process that waits for a frozen file system cannot be killed, so the shell thaws it even if the test
 * dies.
 */
const FREEZE =
  'trap "" HUP INT TERM; fsfreeze --freeze "$1" && { echo frozen; read -r _; fsfreeze --unfreeze "$1"; }';
const DISK_SIZE = "400M";

/** The findings as "alert member", without those that a busy machine causes. */
async function found(cluster: DiagnosedCluster, env: Record<string, string> = {}): Promise<string[]> {
  const args = ["doctor", "-w", "json", ...IMPATIENT];
  const { stdout, stderr } = await runOurs({ args, env: { ...environmentOf(cluster), ...env } });
  expect(stderr).toBe("");
  const { findings } = JSON.parse(stdout) as { findings: Finding[] };
  return findings
    .filter(({ alert }) => !IS_LOAD.test(`${alert}:`))
    .map(({ alert, member }) => `${alert} ${member.replace(/ \(.*/, "")}`.trim());
}

/** Puts the data of member m2 on a file system of its own, which can be frozen. */
function mountDisk(cluster: DiagnosedCluster): void {
  if (!have("freeze")) return;
  const image = cluster.file("disk.img");
  execFileSync("mkfs.ext4", ["-q", image, DISK_SIZE], { stdio: "ignore" });
  execFileSync("mount", ["-o", "loop", image, cluster.diskOf(2)]);
  cluster.onEnd(() => execFileSync("umount", ["--lazy", cluster.diskOf(2)]));
}

/** Runs `check` while the disk of member m2 is frozen under a write. */
async function withHungDisk(cluster: DiagnosedCluster, check: () => Promise<void>): Promise<void> {
  const client = cluster.client();
  const shell = spawn("sh", ["-c", FREEZE, "sh", cluster.diskOf(2)], { detached: true });
  const thawed = once(shell, "close");
  try {
    await once(shell.stdout, "data");
    await eventually("the other members accept a write", () =>
      client.kv.put("k", "v", { endpoint: cluster.endpoints[0], timeoutMs: 2000 }),
    );
    await check();
  } finally {
    shell.stdin.end();
    await thawed;
    client.close();
  }
}

describe("our members", () => {
  let cluster: DiagnosedCluster;

  beforeAll(async () => {
    cluster = await DiagnosedCluster.start({ prepare: mountDisk });
  });
  afterAll(() => cluster?.destroy());

  test("a client that is identified only by its certificate is told what needs root, without any log lines", async () => {
    const { cert, key } = await cluster.authority.issue({ commonName: "client" });
    writeFileSync(cluster.file("client.pem"), cert);
    writeFileSync(cluster.file("client.key"), key);
    const flags = { "client-cert-auth": "true", "trusted-ca-file": cluster.file("ca.pem") };
    await Promise.all([0, 1, 2].map((place) => cluster.run(place, { flags })));
    onTestFinished(async () => void (await Promise.all([0, 1, 2].map((place) => cluster.run(place)))));
    const { ETCDCTL_USER: _, ...anonymous } = environmentOf(cluster);
    const env = {
      ...anonymous,
      ETCDCTL_CERT: cluster.file("client.pem"),
      ETCDCTL_KEY: cluster.file("client.key"),
    };
    const doctor = (...more: string[]) => runOurs({ args: ["doctor", "--quiet", ...more], env });
    const outcome = await doctor();
    expect(outcome).toMatchObject({ code: 1, stderr: "" });
    expect(outcome.stdout.match(/^not examined: .*/gm)).toEqual([
      expect.stringContaining("pass --user root"),
    ]);
    expect((await doctor("--compare-data=false")).stdout).not.toMatch(/not examined|^critical/m);
    // Without the certificate every member rejects the client. That is not a lost quorum.
    expect(await found(cluster)).toEqual(["EtcdWrongCA every member"]);
  });

  test("a wrong --cacert is not mistaken for a lost quorum", async () => {
    writeFileSync(cluster.file("other.pem"), (await Authority.create("other")).cert);
    const env = { ETCDCTL_CACERT: cluster.file("other.pem") };
    expect(await found(cluster, env)).toEqual(["EtcdWrongCA every member"]);
  });

  test("a frozen process is diagnosed", async () => {
    process.kill(cluster.pidOf(1), "SIGSTOP");
    try {
      await expect
        .poll(() => found(cluster))
        .toEqual([expect.stringMatching(/^EtcdMember(Down|Unreachable) m1$/)]);
    } finally {
      process.kill(cluster.pidOf(1), "SIGCONT");
    }
  });

  test.runIf(have("freeze"))("a hung disk is diagnosed", async () => {
    await withHungDisk(cluster, () => expect.poll(() => found(cluster)).toEqual(["EtcdDiskHung m2"]));
    await expect.poll(() => found(cluster)).toEqual([]);
  });

  test("a member that starts with the wrong peer CA, and therefore never serves clients, is diagnosed", async () => {
    await cluster.launch(1, { flags: { "peer-trusted-ca-file": cluster.file("other.pem") } });
    await expect.poll(() => found(cluster)).toEqual(["EtcdWrongCA m1"]);
  });

  test("the last member accepts connections, but waits for a quorum", async () => {
    await Promise.all([0, 1, 2].map((place) => cluster.stop(place, "SIGKILL")));
    await cluster.launch(0);
    const doctor = () => runOurs({ args: ["doctor", ...IMPATIENT], env: environmentOf(cluster) });
    const lost = /^critical: the cluster has lost quorum.*no response within 2 s/;
    await expect.poll(doctor).toEqual({ code: 2, stdout: expect.stringMatching(lost), stderr: "" });
  });
});

describe.runIf(have("reference"))("Go members", () => {
  let cluster: DiagnosedCluster;

  beforeAll(async () => {
    cluster = await DiagnosedCluster.start({ prepare: mountDisk, target: "reference" });
  });
  afterAll(() => cluster?.destroy());

  test.runIf(have("freeze"))("a hung disk is diagnosed although the metrics look healthy", async () => {
    await withHungDisk(cluster, () => expect.poll(() => found(cluster)).toEqual(["EtcdMemberStalled m2"]));
  });

  test("a member whose packets are dropped is diagnosed", async () => {
    cluster.cutOff(1);
    await expect.poll(() => found(cluster)).toEqual(["EtcdMemberCutOff m1"]);
  });
});
