// Runs the commands of the operator's manual as they are printed. Code blocks marked `sh` are run. Those
// marked `shell` are not, because they need packages, third-party services or a person. The machines 10.0.0.1
// to 10.0.0.5 become loopback addresses. /var/lib/etcd becomes one directory per machine, and /backup a
// shared one.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { Program } from "../../ecosystem/applications/support.js";
import { scriptsOf } from "../../ecosystem/kubernetes/guide.js";
import { eventually, have, ownBin, referenceBin } from "../../support/index.js";
import { runOurs, runOurUtl } from "../cli/in-process.js";

const PAGES = [
  "installing",
  "migrating-from-etcd",
  "security",
  "backups",
  "recovery",
  "s3",
  "overload",
  "sharing",
  "cluster-operations",
  "by-hand",
  "monitoring",
  "troubleshooting",
  "tuning",
];
const TEXT = PAGES.map((page) =>
  readFileSync(resolve(import.meta.dirname, `../../../docs/${page}.md`), "utf8"),
).join("\n");
const READY = "ready to serve client requests";
const FIRST = "export ETCDCTL_ENDPOINTS=10.0.0.1:2379";
/** The test stops and starts the members itself. */
const NO_SYSTEMD = "systemctl() { :; }";

interface Scrapes {
  readonly scrape_configs: readonly {
    readonly scheme: string;
    readonly tls_config: Readonly<Record<string, string>>;
    readonly static_configs: readonly { readonly targets: readonly string[] }[];
  }[];
}

interface Block {
  readonly heading: string;
  readonly commands: string;
}

const BLOCKS: readonly Block[] = TEXT.split(/^## /m).flatMap((section) =>
  [...section.matchAll(/^( *)```sh\n([\s\S]*?)^ *```$/gm)].map(([, indent, text]) => ({
    heading: section.slice(0, section.indexOf("\n")),
    commands: text.replaceAll(new RegExp(`^${indent}`, "gm"), "").trimEnd(),
  })),
);
/** The blocks that any test has run, and those that the current test has run. */
const taken = new Set<Block>();
const takenByTest = new Set<Block>();

/** Returns the first block under a heading that the current test has not run yet. */
function next(heading: string): string {
  const found = BLOCKS.find((block) => block.heading === heading && !takenByTest.has(block));
  if (found === undefined) throw new Error(`no other block of commands below "${heading}"`);
  taken.add(found);
  takenByTest.add(found);
  return found.commands;
}

/** The flags of a line such as `etcd --flag value ...`, which are given to a member beside its others. */
const flagsIn = (line: string): string => line.replace(/^etcd| \.\.\.$/g, "");

// The loopback network is on Linux alone.
describe.runIf(process.platform === "linux")("the operator's manual", () => {
  let root: string;
  let network: string;
  const members = new Map<number, Program>();

  beforeEach(() => {
    takenByTest.clear();
    root = mkdtempSync(join(tmpdir(), "etcd-operating-"));
    mkdirSync(join(root, "backup"));
    network = `127.${1 + Math.floor(Math.random() * 250)}.${1 + Math.floor(Math.random() * 250)}`;
  });
  afterEach(async () => {
    await Promise.all([...members.values()].map((member) => member.end("SIGKILL")));
    members.clear();
    rmSync(root, { recursive: true, force: true });
  });

  /** Commands as the n-th machine runs them: with its own name and addresses. */
  function on(n: number, commands: string): string {
    return commands
      .replace("--name m1 ", `--name m${n} `)
      .replaceAll(/(?<=-file )m1\./g, `m${n}.`)
      .replaceAll(/--(listen|advertise|initial-advertise)\S* \S+/g, (flag) =>
        flag.replaceAll("10.0.0.1", `10.0.0.${n}`),
      )
      .replaceAll("127.0.0.1:2379", `10.0.0.10${n}:2379`)
      .replaceAll("127.0.0.1:123", "10.0.0.9:123")
      .replaceAll("10.0.0.", `${network}.`)
      .replaceAll("/etc/default/etcd", join(root, `m${n}.env`))
      .replaceAll("/var/lib/etcd", join(root, `m${n}`))
      .replaceAll("/backup", join(root, "backup"));
  }

  const env = (): NodeJS.ProcessEnv => ({ ...process.env, PATH: `${ownBin()}:${process.env.PATH}` });

  async function runOn(n: number, ...commands: string[]): Promise<string> {
    const script = on(n, commands.join("\n"));
    const { stdout } = await promisify(execFile)("sh", ["-euc", script], { cwd: root, env: env() });
    return stdout;
  }

  const run = (...commands: string[]): Promise<string> => runOn(1, ...commands);

  function saveSettings(n: number, command: string): void {
    const flags = flagsIn(on(n, command)).replaceAll("-file ", `-file ${root}/`);
    writeFileSync(join(root, `m${n}.env`), `DAEMON_ARGS="${flags}"\n`);
  }

  /** Starts `etcd ...` on the given machines, in place of what runs there, and waits until all serve. */
  async function start(machines: readonly number[], command: string): Promise<void> {
    await Promise.all(machines.map((n) => members.get(n)?.end()));
    for (const n of machines) saveSettings(n, command);
    for (const n of machines)
      members.set(
        n,
        new Program(["sh", "-c", `cd ${root}; exec ${on(n, command)}`], {
          env: env() as Record<string, string>,
        }),
      );
    await eventually("the members serve", async () =>
      machines.every((n) => {
        const { hasEnded, log } = members.get(n)!;
        if (hasEnded) throw new Error(log);
        return log.includes(READY);
      }),
    );
  }

  /** The id of the member of that name. */
  async function idOf(name: string): Promise<string> {
    const list = await run(FIRST, "etcdctl member list");
    return new RegExp(`^(\\w+), started, ${name},`, "m").exec(list)![1];
  }

  test("the commands for a cluster, its backups and its membership work", async () => {
    const cluster = next("A three-member cluster");
    const settings = next("A three-member cluster");
    await start([1, 2, 3], cluster);
    expect((await run(settings)).match(/is healthy/g)).toHaveLength(3);
    await run(settings, "etcdctl put greeting hello");
    expect(await run(settings, next("etcdctl doctor"))).toContain("othing");

    expect(await run(settings, next("Saving a snapshot"))).toContain("Snapshot saved at backup.db");
    const [scheduled, listBackups, fetched] = next("Scheduled backups").split("\n");
    const continuous = next("Continuous backup").replace(/ +#.*/, "");
    await start([1, 2, 3], cluster + flagsIn(scheduled) + flagsIn(continuous));
    const name = await eventually(
      "a backup",
      async () => /^etcd-\S+\.db/.exec(await run(listBackups))?.[0] ?? false,
    );
    expect(await run(fetched.replace("NAME", name))).toBe(`Backup saved at ${name}\n`);
    await eventually("a span", async () => (await run(`${listBackups} --spans`)).includes("-new-"));

    await run(settings, "etcdctl put greeting late");
    await Promise.all([...members.values()].map((member) => member.end()));
    const restored = await run(next("Restoring by hand").replace(/--at \S+/, "backup.db"));
    const [printed] = /etcdutl snapshot restore .* --config-file/.exec(restored)!;
    for (const n of [2, 3]) await runOn(n, `${printed} /etc/default/etcd`);
    await start([1, 2, 3], cluster);
    expect(await run(settings, "etcdctl get greeting --print-value-only")).toContain("hello\n");
    const [again, ...drill] = next("Testing a restore").split("\n");
    await run(again);
    await start([9], drill.join("\n"));
    const count = "ETCDCTL_ENDPOINTS=http://127.0.0.1:12379 etcdctl get --prefix --count-only -w fields ''";
    expect(TEXT).toContain(count);
    expect(await run(count)).toContain('"Count" : 1\n');
    await members.get(9)!.end();

    await members.get(3)!.end("SIGKILL");
    const lost = await idOf("m3");
    const replace = next("Replacing by hand").replace(/(?<=member remove )\w+/, lost);
    const [list, remove, add] = replace.split("\n").slice(-3);
    await run(FIRST, list, remove);
    // Members count as healthy once they have been connected for five seconds.
    const added = await eventually("the other members are healthy", () => run(FIRST, add));
    const variables = added.match(/^ETCD_.*$/gm)!.join(" ");
    const own = cluster.replace("--name m1 ", "").replaceAll(/--initial\S+ \S+( \\\n)?/g, "");
    await start([4], own.replace("etcd ", `env ${variables} etcd `));
    const id = await idOf("m4");

    await run(FIRST, next("Changing the address by hand").replace(/(?<=member update )\w+/, id));
    await members.get(4)!.end();
    renameSync(join(root, "m4"), join(root, "m5"));
    await start([5], own.replace("etcd ", "etcd --name m4 "));
    const fifth = `ETCDCTL_ENDPOINTS=10.0.0.5:2379 etcdctl`;
    expect(await run(`${fifth} put greeting again`, `${fifth} member list`)).toContain(
      on(1, `${id}, started, m4, http://10.0.0.5:2380, http://10.0.0.5:2379,`),
    );

    await Promise.all([2, 5].map((n) => members.get(n)!.end("SIGKILL")));
    for (const flag of [" --force-new-cluster", ""]) await start([1], cluster + flag);
    expect(await run(FIRST, next("Network partitions"))).toMatch(/^(.*\n){3}.* m1 .*\n.*\n$/);
    expect(await run(FIRST, next("Data corruption"))).toMatch(/^http\S+, \d+/);

    expect(await run(FIRST, next("Downgrading to the Go etcd"))).toContain("Downgrade enable success");
    await members.get(1)!.end();
    await run(next("Downgrading to the Go etcd"));
    await start([1], cluster + flagsIn(next("Compaction and defragmentation")));
    expect(await run(FIRST, next("Database space exceeded"))).toMatch(
      /^compacted revision \d+\nFinished defragmenting/,
    );
    expect(await run(FIRST, "etcdctl get greeting --print-value-only")).toBe("again\n");
  }, 600_000);

  /** Whether the n-th member responds at its peer port to a connection with the certificate of that name. */
  async function acceptsAsPeer(n: number, name: string): Promise<boolean> {
    const [cert, key] = ["pem", "key"].map((kind) => readFileSync(join(root, `${name}.${kind}`)));
    const url = on(1, `https://10.0.0.${n}:2380/members`);
    const request = get(url, { cert, key, rejectUnauthorized: false, agent: false });
    try {
      const [response] = (await once(request, "response")) as [IncomingMessage];
      return response.resume().statusCode === 200;
    } catch (error) {
      // Go etcd rejects a certificate with a TLS alert.
      if (/alert|ECONNRESET|EPIPE|socket hang up/.test(String(error))) return false;
      throw error;
    }
  }

  test("a peer CA can be added to a running cluster, with a Go member if there is one", async () => {
    const cluster = next("A three-member cluster").replaceAll("http://", "https://");
    // Earlier releases wrote the same directory, without the files of the peer CA.
    await run(next("TLS and mTLS"), "rm ./*.peer.*");
    const flags = next("TLS and mTLS");
    const settings = next("TLS and mTLS");
    const command = (n: number, tls: string): string =>
      `${n === 3 && have("reference") ? `${referenceBin()}/` : ""}${cluster} \\\n${tls}`;
    const restart = async (n: number): Promise<void> => {
      await start([n], command(n, flags));
      await eventually(`all members serve after the restart of m${n}`, () =>
        run(settings, "etcdctl endpoint health"),
      );
    };
    const accepted = (name: string) => Promise.all([1, 2, 3].map((n) => acceptsAsPeer(n, name)));
    await Promise.all([1, 2, 3].map((n) => start([n], command(n, flags.replaceAll(".peer.", ".")))));
    expect(await accepted("m1")).toEqual([true, true, true]);
    // Only the Go member ignores that this certificate is marked as a client's.
    expect(await accepted("client")).toEqual([false, false, have("reference")]);
    const doctor = () => run(settings, "etcdctl doctor --patience 0s -w json || true");
    expect(await doctor()).toContain('"EtcdSharedCA"');

    await run(next("Adding a peer CA"));
    for (const n of [1, 3, 2]) await restart(n);
    await run(next("Adding a peer CA"));
    await run(next("Adding a peer CA"));
    await restart(3);
    await eventually("the peer ports reject the old CA", async () => !(await accepted("m1")).includes(true));
    expect(await accepted("client")).toEqual([false, false, false]);
    expect(await accepted("m1.peer")).toEqual([true, true, true]);
    const { findings } = JSON.parse(await doctor()) as { findings: { alert: string }[] };
    expect(findings.map(({ alert }) => alert)).not.toContain("EtcdSharedCA");
  }, 600_000);

  test("the commands for a CA rotation, a renewal, a backup and the metrics work with mTLS and RBAC", async () => {
    const cluster = next("A three-member cluster").replaceAll("http://", "https://");
    await run(next("TLS and mTLS"));
    await start([1, 2, 3], `${cluster} \\\n${next("TLS and mTLS")}`);
    const settings = next("TLS and mTLS");
    expect([await acceptsAsPeer(1, "client"), await acceptsAsPeer(1, "m2.peer")]).toEqual([false, true]);

    expect(await run(settings, next("Authentication and RBAC"))).toContain("Snapshot saved at backup.db");
    // The certificate names the user `client`, who has no permissions yet.
    await expect(run(settings, "etcdctl get /app/a")).rejects.toThrow("etcdserver: permission denied");
    await run(settings, next("Authentication and RBAC"));
    expect(await run(settings, "etcdctl put /app/a 1")).toBe("OK\n");

    for (const step of [...next("Rotating by hand").split("\n"), next("Renewing by hand")]) {
      await run(step);
      await eventually(`the members trust each other after ${step}`, () =>
        run(settings, "etcdctl --user root:PASSWORD endpoint health"),
      );
    }

    const [scrape] = (parse(/```yaml\n([^`]*tls_config[^`]*)```/.exec(TEXT)![1]) as Scrapes).scrape_configs;
    const [ca, cert, key] = ["ca_file", "cert_file", "key_file"].map((name) =>
      readFileSync(join(root, scrape.tls_config[name])),
    );
    const [target] = scrape.static_configs[0].targets;
    const page = get(`${scrape.scheme}://${on(1, target)}/metrics`, { ca, cert, key, agent: false });
    const [response] = (await once(page, "response")) as [IncomingMessage];
    response.resume();
    expect(response.statusCode).toBe(200);
  }, 600_000);

  test("the commands for a lost quorum work with mTLS, and with the files of kubeadm", async () => {
    await run(next("TLS and mTLS"));
    const plain = next("A three-member cluster").replaceAll("http://", "https://");
    const cluster = `${plain} --backup-dir /backup --backup-continuous \\\n${next("TLS and mTLS")}`;
    const settings = next("TLS and mTLS");
    const recover = `(${NO_SYSTEMD}; ${next("Lost quorum")})`;
    const check = `ETCDCTL_ENDPOINTS=https://10.0.0.1:2379; ${next("Lost quorum")}`;
    await start([1, 2, 3], cluster);
    await eventually("a span", async () =>
      (await run("etcdctl backup list /backup --spans")).includes("-new-"),
    );
    // The archive continues only a copy that knows its beginning to be committed. A member records commits late,
    // so m1 first applies all of them, and saves them in a graceful restart.
    await eventually("m1 is current", () =>
      run(settings, "ETCDCTL_ENDPOINTS=https://10.0.0.1:2379 etcdctl get greeting"),
    );
    await start([1], cluster);
    await members.get(1)!.end("SIGKILL");
    await eventually("a write", () => run(settings, "etcdctl put greeting late"));
    expect(await run(`! ${recover}`)).toContain("Start this member as it is");
    expect(await run("! etcdutl recover --data-dir /var/lib/etcd")).toContain("m2 may be running");
    await eventually("the write is archived", async () => (await run(`! ${recover}`)).includes("(keys: 1,"));
    await Promise.all([2, 3].map((n) => members.get(n)!.end("SIGKILL")));
    const [add] = /etcdctl member add m2 .*/.exec(await run(recover))!;
    await start([1], cluster);
    expect(await run(settings, check, "etcdctl get greeting")).toMatch(
      /healthy.*\n.* m1, .*\ngreeting\nlate\n$/,
    );
    expect(await run(settings, check, add)).toContain('ETCD_NAME="m2"');

    // The test stops and starts the member in place of the kubelet.
    const guide = resolve(import.meta.dirname, "../../../docs/kubernetes.md");
    const [stop, resume] = scriptsOf(guide, "Lost quorum", 2).map(
      (script) => `bash -ec '${script.replaceAll("/etc/kubernetes", ".")}'`,
    );
    await run(
      "mkdir -p pki/etcd manifests",
      "cp ca.peer.pem pki/etcd/ca.crt; cp m1.peer.pem pki/etcd/peer.crt; cp m1.peer.key pki/etcd/peer.key",
      "cd manifests; touch etcd.yaml kube-apiserver.yaml kube-controller-manager.yaml kube-scheduler.yaml",
    );
    await members.get(1)!.end();
    expect(await run(stop)).toMatch(/m1 is now a cluster of one at revision \d{13}/);
    await start([1], cluster);
    expect(await run(settings, resume, "ls manifests")).toMatch(/is healthy.*\netcd.yaml/);
  }, 600_000);

  test("the commands for an upgrade, a restore and a regrowth work with mTLS, RBAC and --auto-join", async () => {
    await run(next("TLS and mTLS"), "etcdctl certificates client root");
    const plain = next("A three-member cluster")
      .replaceAll("http://", "https://")
      .replace("/var/lib/etcd", "$&/default --auto-join");
    const cluster = `${plain} --backup-dir /backup --backup-continuous \\\n${next("TLS and mTLS")}`;
    const settings = next("TLS and mTLS").replaceAll("=client.", "=root.");
    const [prepare, upgrade] = [next("Rolling upgrade"), next("Upgrading by hand")];
    const hasArchived = async (timeMs: number): Promise<boolean> => {
      await run(settings, "etcdctl put tick tock");
      const times = (await run("etcdctl backup list /backup --spans")).match(/[\d-]{10}T[\d:.]+Z/g) ?? [];
      return times.some((time) => Date.parse(time) > timeMs);
    };
    await start([1, 2, 3], cluster);
    await eventually("a span", () => hasArchived(0));
    await run(
      settings,
      "etcdctl user add root:PASSWORD",
      "etcdctl auth enable",
      "etcdctl put greeting hello",
    );
    const writtenMs = Date.now();
    expect(await eventually("no findings", () => run(settings, prepare))).toContain("Snapshot saved");
    await eventually("the write is archived", () => hasArchived(writtenMs + 1000));
    const beforeMistake = new Date();
    await run(settings, "etcdctl del greeting");
    await eventually("the mistake is archived", () => hasArchived(beforeMistake.getTime() + 1000));

    // The test acts as systemd, which responds through a FIFO. The package is the same build.
    const host = 'PACKAGE=new.deb; dpkg() { echo "dpkg $*"; }; systemctl() { mkfifo "$1"; cat "$1"; }';
    const serve = async (verb: string, act: () => Promise<unknown>): Promise<void> => {
      await eventually(`systemctl ${verb}`, async () => existsSync(join(root, verb)));
      await act();
      await run(`echo ${verb} > ${verb}`, `rm ${verb}`);
    };
    const [output] = await Promise.all([
      run(settings, host, upgrade),
      serve("stop", () => members.get(1)!.end()).then(() => serve("start", () => start([1], cluster))),
    ]);
    expect(output).toMatch(/\nstop\ndpkg -i new.deb\nstart\n(.* is healthy.*\n){3}/);
    await members.get(3)!.end();
    await expect(run(settings, "systemctl() { exit 0; }", upgrade)).rejects.toThrow("unhealthy cluster");

    await Promise.all([...members.values()].map((member) => member.end()));
    await run(`TIME=${beforeMistake.toISOString()}`, next("Restoring by hand"));
    const [moveAway, check] = [next("Restoring by hand"), next("Restoring by hand")];
    for (const n of [2, 3]) await runOn(n, moveAway);
    await start([1, 2, 3], cluster);
    const isWhole = /^(.* is healthy.*\n){3}greeting\nhello\n$/;
    await expect.poll(() => run(settings, "KEY=greeting", check)).toMatch(isWhole);

    // One of the lost machines comes back empty, and the other with its old disk.
    const restoredMs = Date.now();
    await eventually("the restored cluster is archived", () => hasArchived(restoredMs));
    await Promise.all([...members.values()].map((member) => member.end("SIGKILL")));
    await runOn(1, moveAway);
    expect(await runOn(2, NO_SYSTEMD, next("Lost quorum"))).toContain("systemctl restart etcd");
    await start([1, 2, 3], cluster);
    await expect.poll(() => run(settings, "KEY=greeting", check)).toMatch(isWhole);
    expect(await run(settings, "etcdctl auth status")).toContain("Status: true");
  }, 600_000);

  test("the commands for a takeover at the standby and for a full database work with mTLS", async () => {
    const [add, standby] = [next("Adding a standby by hand"), next("Adding a standby by hand")];
    const [recover, check] = [next("Taking over by hand"), next("Taking over by hand")];
    await run(next("TLS and mTLS"), "etcdctl certificates member s1 10.0.0.2");
    const flags = `--quota-backend-bytes 2000000 \\\n${next("TLS and mTLS")}`;
    const settings = next("TLS and mTLS");
    const at = (n: number): string => `${settings}\nETCDCTL_ENDPOINTS=https://10.0.0.${n}:2379`;
    const main = next("A three-member cluster")
      .replaceAll("http://", "https://")
      .replace(/,m2=\S+/, "");
    const site =
      "NAME=s1 DATA_DIR=standby BACKUPS=/backup PEER_URL=https://10.0.0.2:2380 CLIENT_URL=https://10.0.0.2:2379";
    await start([1], `${main} --max-learners=2 --backup-dir /backup --backup-continuous ${flags}`);
    await run(at(1), "etcdctl put greeting hello");
    const variables = (await run(at(1), site, add)).match(/^ETCD_.*$/gm)!.join(" ");
    const command = `env ${site} ${variables} sh -c 'exec ${standby.trim()} ${flags.replaceAll("m1.", "s1.")}'`;
    await start([2], command);
    await eventually("a span", async () =>
      (await run("etcdctl backup list /backup --spans")).includes("-new-"),
    );
    await members.get(1)!.end("SIGKILL");
    await members.get(2)!.end();
    expect(await run(site, recover)).toContain("s1 is now a cluster of one");
    await start([2], command);
    expect(await run(at(2), check, "etcdctl get greeting")).toMatch(/is healthy.*\ngreeting\nhello\n$/);

    // A value is below a fifth of the quota, so the alarm does not clear by itself.
    const put = "head -c 300000 /dev/zero | etcdctl put large";
    await expect(run(at(2), `for i in $(seq 50); do ${put}; done`)).rejects.toThrow("space exceeded");
    expect(await run(at(2), "etcdctl alarm list")).toContain("NOSPACE");
    await run(at(2), next("Database space exceeded"));
    expect(await run(at(2), put, "etcdctl alarm list")).toBe("OK\n");
  }, 600_000);

  test("a tenant is added, moved out and removed", async () => {
    const alone = next("A three-member cluster").replace(/,m2=\S+/, "");
    await start([1], alone + flagsIn(next("Protecting Kubernetes from a runaway resource")));
    expect(await run(FIRST, "etcdctl put /registry/pods/neighbor x", "etcdctl quota list")).toMatch(
      /pods.*500 MB/,
    );
    await start([1], `${alone} --bcrypt-cost 4 ${flagsIn(next("Setting quotas"))}`);
    const admin = `${FIRST} ETCDCTL_USER=root:pw ETCDCTL_DIAL_TIMEOUT=60s PASSWORD=pw`;
    await run(
      FIRST,
      "etcdctl put /z/neighbor x",
      String.raw`printf '\n%s\n\n\n' 'put "\x00neighbor" x' | etcdctl txn`,
      "etcdctl user add neighbor:pw",
      "etcdctl user add root:pw",
      "etcdctl auth enable",
    );
    await run(
      admin,
      "etcdctl role add shop",
      "etcdctl role grant-permission shop --prefix readwrite /shop/",
      "etcdctl user add shop:pw",
      "etcdctl user grant-role shop shop",
      "ETCDCTL_USER=shop:pw etcdctl put /shop/1 goods",
    );
    expect(await run(admin, next("When a prefix is full"))).toMatch(/400 MB.*may now use 1.0 GB/s);

    const [save, restore, ...member] = next("Moving a tenant out").split("\n");
    await run(admin, save, restore);
    await start([9], member.join("\n"));
    await run(admin, next("Moving a tenant out"));
    expect(
      ["shared.db", "shop.db"].map((name) => readFileSync(join(root, name)).includes("neighbor")),
    ).toEqual([true, false]);
    await run("etcdutl snapshot restore shop.db --data-dir shop");
    await start([9], member.join("\n").replace("moving", "shop"));
    const moved = "ETCDCTL_ENDPOINTS=127.0.0.1:12379 ETCDCTL_USER=shop:pw etcdctl get /shop/1 -w fields";
    expect(await run(admin, moved)).toMatch(/"ModRevision" : 5\n.*goods/s);
    const left = await run(
      admin,
      next("Removing a tenant"),
      "etcdctl get --prefix --count-only -w fields ''",
    );
    expect(left).toContain('"Count" : 3\n');
  });

  test("every block of commands was run", () => {
    // standby.slow.test.ts runs the switch between two sites.
    expect(BLOCKS.filter((block) => !taken.has(block) && block.heading !== "Switching by hand")).toEqual([]);
  });

  test("the inline commands exist, with their flags", async () => {
    const found = [...TEXT.matchAll(/`(etcdctl|etcdutl) ([^`]+)`/g)];
    expect(found.length).toBeGreaterThan(10);
    for (const [command, tool, text] of found) {
      const args = [...text.split(/\s+/).filter((arg) => arg !== "..."), "--help"];
      const { code, stderr } = tool === "etcdctl" ? await runOurs({ args }) : await runOurUtl(...args);
      expect({ command, code, stderr }).toEqual({ command, code: 0, stderr: "" });
    }
  });
});
