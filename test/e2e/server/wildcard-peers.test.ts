// Members that share a wildcard peer certificate form a cluster when their names are only in /etc/hosts.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Program } from "../../ecosystem/applications/support.js";
import { eventually, have, ownBin } from "../../support/index.js";
import { runOurs } from "../cli/in-process.js";

/** The members get their own network and their own /etc/hosts, and exit together with `unshare`. */
const UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
const HOSTS = "127.0.0.1 localhost\n10.9.0.1 m1.etcd.example m1\n10.9.0.2 m2.etcd.example\n";
const SCRIPT = `cd "$1"; mount --bind hosts /etc/hosts; ip link set lo up
for n in 1 2; do ip addr add 10.9.0.$n/32 dev lo; done
for n in 1 2; do
  "$2/etcd" --name m$n --listen-client-urls http://10.9.0.$n:2379 --advertise-client-urls http://10.9.0.$n:2379 \\
    --listen-peer-urls https://10.9.0.$n:2380 --initial-advertise-peer-urls https://m$n.etcd.example:2380 \\
    --initial-cluster m1=https://m1.etcd.example:2380,m2=https://m2.etcd.example:2380 \\
    --peer-cert-file all.peer.pem --peer-key-file all.peer.key --peer-trusted-ca-file ca.peer.pem &
done
wait`;

test.skipIf(!have("network") || !have("mount"))(
  "a wildcard peer certificate matches names in /etc/hosts",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "etcd-wildcard-"));
    writeFileSync(join(directory, "hosts"), HOSTS);
    for (const args of [["authority"], ["member", "all", "*.etcd.example"]])
      expect((await runOurs({ args: ["certificates", ...args, "--dir", directory] })).code).toBe(0);
    const members = new Program([...UNSHARE, "sh", "-ec", SCRIPT, "sh", directory, ownBin()]);
    onTestFinished(async () => {
      await members.end("SIGKILL");
      rmSync(directory, { recursive: true, force: true });
    });
    const outcome = await eventually(
      "the members serve, or reject each other",
      async () =>
        /ready to serve client requests|does not match any of DNSNames/.exec(members.log)?.[0] ?? false,
    );
    expect(outcome).toBe("ready to serve client requests");
  },
  120_000,
);
