// npm run suite walkthrough: types the commands of docs/production.md on Debian machines with real systemd and
// the package of release/, and compares their output with the page. It then tries what the page only describes.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { eventually } from "../../support/harness.mjs";
import { countCommands, isAsPrinted, readSections } from "./page.mjs";
import { Site } from "./site.mjs";

const RELEASE = resolve(import.meta.dirname, "../../../release");
const COMMANDS_MAX = 3;
/** An operator would repeat these until the members have joined. Every other command gets one attempt. */
const CHECK = /^etcdctl (doctor|get|backup list)/;
const VOTERS = ["m1", "m2", "m3"];
const SETUP = "etcdutl setup m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3";

const debianPackage = readdirSync(RELEASE).find((file) => file.endsWith("_amd64.deb"));
const site = new Site(process.argv[2], process.argv[3], join(RELEASE, debianPackage));
/** What the administrator's shell has loaded. */
let profile = "";
/** The keys that must survive. */
const written = [];

/**
 * Runs a command that must succeed, and returns its output.
 * @type {(machine: string, command: string) => string}
 */
function run(machine, command) {
  const { status, output } = site.run(machine, machine === "admin" ? `${profile}\n${command}` : command);
  assert.equal(status, 0, `${command} failed on ${machine}:\n${output}`);
  if (machine === "admin" && command.startsWith(". ")) profile = command;
  return output;
}

/** @type {(section: import("./page.mjs").Section) => Promise<void>} */
async function follow({ title, destroyed, steps }) {
  const counts = countCommands(steps);
  console.log(`\n## ${title}, commands: ${JSON.stringify(counts)}`);
  assert.ok(Math.max(...Object.values(counts)) <= COMMANDS_MAX, "too many commands");
  if (destroyed.length > 0) await writeKey(title);
  await site.destroy(destroyed);
  for (const { machine, command, output } of steps) {
    await site.boot(machine);
    const attempt = () => {
      const actual = run(machine, command);
      assert.ok(isAsPrinted(actual, output), `${command} printed:\n${actual}\nThe page says:\n${output}`);
      return actual;
    };
    const actual = CHECK.test(command) ? await eventually(command, attempt) : attempt();
    process.stdout.write(`${machine}# ${command}\n${command.startsWith("apt") ? "" : actual}`);
  }
  await expectCluster(VOTERS);
}

/**
 * Writes a key, and waits until the backups have it.
 * @type {(name: string) => Promise<void>}
 */
async function writeKey(name) {
  const { header } = JSON.parse(run("admin", `etcdctl put 'kept/${name}' '${name}' -w json`));
  written.push(name);
  await eventually("the write is archived", () =>
    run("m1", "sleep 1; etcdctl backup list /mnt/backups/etcd --spans")
      .split(/[\s,]+/)
      .includes(String(header.revision)),
  );
}

/**
 * Checks that exactly these voters form one cluster with RBAC and all keys, in which doctor finds nothing.
 * @type {(voters: readonly string[]) => Promise<void>}
 */
async function expectCluster(voters) {
  await eventually(`the voters are ${voters}`, () => {
    const { members } = JSON.parse(run("admin", "sleep 1; etcdctl member list -w json"));
    assert.deepEqual(members.flatMap(({ name, isLearner }) => (isLearner ? [] : name)).sort(), voters);
    assert.equal(run("admin", "etcdctl doctor --quiet"), "");
  });
  for (const name of voters) {
    await eventually(`${name} has notified systemd`, () => run(name, "systemctl is-active etcd"));
    const endpoint = run(name, '. /etc/default/etcd; echo "$ETCD_ADVERTISE_CLIENT_URLS"').trim();
    const output = run(
      "admin",
      `ETCDCTL_ENDPOINTS='${endpoint}'; etcdctl get --prefix kept/ --print-value-only`,
    );
    assert.deepEqual(output.split("\n").filter(Boolean), written.toSorted());
  }
  assert.match(run("admin", "etcdctl auth status"), /Status: true/);
}

/**
 * Runs `etcdutl setup` and the commands that it prints.
 * @type {(command: string) => Promise<void>}
 */
async function followSetup(command) {
  for (const [, line] of run("admin", command).matchAll(/^ {2}(.*)/gm)) {
    if (line.includes("member add")) await eventually(line, () => run("admin", line));
    else run("admin", line);
  }
}

/** @type {(name: string) => Promise<void>} */
async function bootWithPackage(name) {
  await site.boot(name);
  run(name, "apt-get install -y ./etcd-ts_*.deb");
}

/** @type {Record<string, () => Promise<void>>} */
const SAFEGUARDS = {
  async "the script rejects a wrong machine, a local edit, unmounted backups and a restore of a serving member"() {
    run("admin", "scp -r etcd-cluster/m2 root@10.0.0.1:other");
    const files = () => run("m1", "sha256sum /etc/etcd/* /etc/default/etcd; systemctl show -p MainPID etcd");
    const before = files();
    assert.match(run("m1", "! sh other/install.sh"), /another member's machine/);
    assert.match(run("m1", "! sh m1/install.sh --restore"), /is running with data/);
    assert.match(run("m1", "! unshare -m sh -c 'umount /mnt/backups; sh m1/install.sh'"), /does not exist/);
    assert.match(run("m1", "echo A=b >>/etc/default/etcd; ! sh m1/install.sh"), /edited on this machine/);
    run("m1", "sed -i /^A=b/d /etc/default/etcd; sh m1/install.sh");
    assert.equal(files(), before);
  },

  async "machines that all boot with empty disks serve nothing until one is restored"() {
    await writeKey("restored twice");
    for (const name of VOTERS)
      run(name, "systemctl stop etcd; rm -r /var/lib/etcd; journalctl --rotate --vacuum-time=1us");
    for (const name of VOTERS) await site.powerOff(name);
    for (const name of VOTERS) await site.boot(name);
    await eventually("a member advises a restore", () =>
      VOTERS.some((name) => run(name, "journalctl -u etcd").includes("snapshot restore")),
    );
    // This covers several restarts by systemd.
    await pause(15_000);
    for (const name of VOTERS)
      run(name, "! systemctl is-active etcd && ! test -e /var/lib/etcd/default/member/wal");
    run("m3", "sh m3/install.sh --restore");
    await expectCluster(VOTERS);
  },
};

/** @type {Record<string, () => Promise<void>>} */
const OTHER_DEPLOYMENTS = {
  async "a member and a standby with host names are added, and the member is removed"() {
    for (const name of ["m4", "s1"]) await bootWithPackage(name);
    await followSetup(`${SETUP} m4=m4.example`);
    await eventually("m4 serves", () => run("m4", "systemctl is-active etcd"));
    run("admin", "rm -r etcd-cluster/m4 etcd-cluster/admin/m4.*");
    await followSetup(SETUP);
    await site.destroy(["m4"]);
    await expectCluster(VOTERS);
    await followSetup(`${SETUP} --standby s1=s1.example`);
    await eventually("s1 serves", () => run("s1", "systemctl is-active etcd"));
    await expectCluster(VOTERS);
  },

  async "one member and a standby run on IPv6"() {
    await site.destroy([...VOTERS, "s1"]);
    for (const name of ["m1", "s1"]) await bootWithPackage(name);
    run("m1", "mkdir /mnt/backups/six");
    written.length = 0;
    await followSetup("etcdutl setup m1=fd00::1 --standby s1=fd00::5 --backups /mnt/backups/six --dir six");
    await eventually("s1 serves", () => run("s1", "systemctl is-active etcd"));
    await expectCluster(["m1"]);
  },
};

try {
  await bootWithPackage("admin");
  const sections = readSections();
  assert.deepEqual(
    sections.map(({ destroyed }) => destroyed.length),
    [0, 0, 1, 2, 3],
  );
  for (const section of sections) await follow(section);
  const checks = Object.entries({
    ...SAFEGUARDS,
    ...(process.argv.includes("--short") ? {} : OTHER_DEPLOYMENTS),
  });
  for (const [title, check] of checks) {
    await check();
    console.log(`ok ${title}`);
  }
  console.log(`${sections.length + checks.length} passed, 0 failed`);
} catch (error) {
  for (const name of site.names)
    console.log(`--- ${name}\n${site.run(name, "journalctl -u etcd -o cat -n 20").output}`);
  throw error;
} finally {
  await site.close();
}
