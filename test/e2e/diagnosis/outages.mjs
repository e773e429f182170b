// The scenario of outages.test.ts, which runs in its own network namespace: `node outages.mjs DIRECTORY CHROMIUM`.
// It prints where an observer or an advised command has failed. Each member runs under its own group ID, by which
// the kernel recognizes the connections that it opens.

import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";

const ROOT = resolve(import.meta.dirname, "../../..");
const [VOTERS, STANDBY, LEARNER] = [[1, 2, 3], 4, 5];
const ALL = [...VOTERS, STANDBY, LEARNER];
const DEADLINE_MS = 90_000;
/** Faults that a busy machine really has, or that remain of an earlier outage. */
const IS_LOAD = /^Etcd(Slow|MemberLags|LeaderChanges|Proposals|CallsFail|Clock|OwnClock)/;

/** @type {(member: number) => string} */
const clientUrl = (member) => `http://127.0.0.1:${2000 + member}`;
/** @type {(member: number) => string} */
const peerUrl = (member) => `http://127.0.0.1:${3000 + member}`;
const env = {
  PATH: `${ROOT}/bin:${process.env.PATH}`,
  ETCDCTL_ENDPOINTS: ALL.map(clientUrl).join(),
  ETCDCTL_COMMAND_TIMEOUT: "2s",
};
/** @type {Map<number, import("node:child_process").ChildProcess>} */
const running = new Map();

/** @param {number} member */
function start(member) {
  const args = [
    `--name=m${member}`,
    `--listen-client-urls=${clientUrl(member)}`,
    `--advertise-client-urls=${clientUrl(member)}`,
    `--listen-peer-urls=${peerUrl(member)}`,
    `--initial-advertise-peer-urls=${peerUrl(member)}`,
    `--initial-cluster=${ALL.slice(0, Math.max(3, member)).map((one) => `m${one}=${peerUrl(one)}`)}`,
    `--initial-cluster-state=${VOTERS.includes(member) ? "new" : "existing"}`,
    "--max-learners=2",
    "--unsafe-no-fsync",
    "--log-level=error",
  ];
  running.set(member, spawn("etcd", args, { env, gid: member, stdio: ["ignore", "ignore", "inherit"] }));
}

/** @param {number} member */
async function kill(member) {
  const child = running.get(member);
  child.kill("SIGKILL");
  await once(child, "exit");
}

/** @type {(rules: string) => void} */
const drop = (rules) =>
  void execFileSync("nft", [`table ip t { chain c { type filter hook output priority 0; ${rules} }; }`]);
const heal = () => void execFileSync("nft", ["delete table ip t"]);

/** @type {(member: number) => void} */
const partition = (member) =>
  drop(
    `tcp dport ${3000 + member} drop; tcp sport ${3000 + member} drop; meta skgid ${member} tcp dport 3001-3005 drop;`,
  );

/** @param {number} member */
function powerOff(member) {
  running.get(member).kill("SIGSTOP");
  partition(member);
  drop(`tcp dport ${2000 + member} drop;`);
}

/** @type {(line: string) => Promise<{ isOk: boolean, stdout: string, stderr: string }>} */
const shell = (line) =>
  new Promise((done) =>
    execFile("sh", ["-c", line], { env }, (error, stdout, stderr) =>
      done({ isOk: error === null, stdout, stderr }),
    ),
  );

/**
 * Ends the scenario unless `observe` gives an accepted result in time.
 * @template T
 * @param {string} what
 * @param {() => Promise<T>} observe
 * @param {(seen: T) => boolean} accepts
 * @returns {Promise<T>}
 */
async function expectSoon(what, observe, accepts) {
  for (const endMs = Date.now() + DEADLINE_MS; ; await sleep(1000)) {
    const seen = await observe();
    if (accepts(seen)) return seen;
    if (Date.now() < endMs) continue;
    console.log(JSON.stringify([{ what, seen }]));
    process.exit();
  }
}

/** @type {(line: string) => Promise<unknown>} */
const succeed = (line) =>
  expectSoon(
    line,
    () => shell(line),
    ({ isOk }) => isOk,
  );

/** @typedef {{ alert: string, command?: string, text?: string }} Report */

/** @type {Record<string, () => Promise<Report[]>>} */
const OBSERVERS = {
  async alerts() {
    const { data } = await (await fetch("http://127.0.0.1:9090/api/v1/alerts")).json();
    return data.alerts.map(({ labels, annotations: { command, remedy } }) => ({
      alert: labels.alertname,
      command,
      text: remedy,
    }));
  },
  async doctor() {
    const { stdout } = await shell("etcdctl doctor -w json --patience=0s --compare-data=false");
    return JSON.parse(stdout).findings;
  },
  async console() {
    // This skips the page's pause between two polls, and its grace period.
    const response = page.waitForResponse(/samples/, { timeout: DEADLINE_MS });
    await page.clock.fastForward(5000);
    await (await response).finished();
    return page.evaluate(
      '[...document.querySelectorAll("[data-alert]")].map((card) => ({ ...card.dataset }))',
    );
  },
};

/**
 * Waits until every observer reports exactly these faults, and returns the reports.
 * @type {(state: string, ...faults: string[]) => Promise<Report[]>}
 */
async function expectFaults(state, ...faults) {
  /** @type {(reports: Report[]) => Report[]} */
  const planted = (reports) => reports.filter(({ alert }) => !IS_LOAD.test(alert));
  /** @type {(reports: Report[]) => boolean} */
  const matches = (reports) =>
    String([...new Set(planted(reports).map(({ alert }) => alert))].sort()) === String(faults);
  const reports = [];
  for (const [name, observe] of Object.entries(OBSERVERS))
    reports.push(...(await expectSoon(`${name}: ${state}`, observe, matches)));
  return planted(reports);
}

/** @type {(reports: Report[], fault: string) => string} */
const commandFor = (reports, fault) =>
  reports.findLast(({ alert, command }) => alert === fault && command).command;

/** @type {(how: string, end: (member: number) => unknown) => Promise<void>} */
async function loseVoters(how, end) {
  await end(1);
  const reports = await expectFaults(`one voter ${how}`, "EtcdLearnerReady", "EtcdMemberDown");
  const check = commandFor(reports, "EtcdMemberDown");
  await expectSoon(
    check,
    () => shell(check),
    ({ stdout, stderr }) =>
      stdout.includes(`${clientUrl(2)} is healthy`) && stderr.includes(`${clientUrl(1)} is unhealthy`),
  );
  await end(2);
  await expectFaults(`two voters ${how}`, "EtcdNoQuorum");
  await end(3);
  await expectSoon(`the survivor when all voters ${how}`, OBSERVERS.alerts, (alerts) =>
    alerts.some(({ text }) => /recover from 127.0.0.1:200[45]/.test(text)),
  );
  await expectFaults(`all voters ${how}`, "EtcdNoQuorum");
}

process.chdir(process.argv[2]);
execFileSync("ip", ["link", "set", "lo", "up"]);
const prometheus = {
  global: { scrape_interval: "2s", evaluation_interval: "2s" },
  rule_files: [`${ROOT}/contrib/prometheus/alerts.yml`],
  scrape_configs: [
    { job_name: "etcd", static_configs: [{ targets: ALL.map((one) => new URL(clientUrl(one)).host) }] },
  ],
};
writeFileSync("prometheus.yml", JSON.stringify(prometheus));
spawn(
  "prometheus",
  ["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--web.listen-address=127.0.0.1:9090"],
  { stdio: "ignore" },
);
VOTERS.forEach(start);
for (const [member, role] of [
  [STANDBY, "standby"],
  [LEARNER, "learner"],
]) {
  // An attempt that has timed out may have added the member.
  await succeed(
    `etcdctl member add m${member} --${role} --peer-urls ${peerUrl(member)} 2>&1 | grep -E 'added|exists'`,
  );
  start(member);
  await succeed(`etcdctl member list | grep ${clientUrl(member)}`);
}
await succeed("etcdctl endpoint hashkv --cluster && etcdctl defrag --cluster");
const [printed] = await once(
  spawn("etcdctl", ["console"], { env, stdio: ["ignore", "pipe", "ignore"] }).stdout,
  "data",
);
const browser = await chromium.launch({ executablePath: process.argv[3], args: ["--no-sandbox"] });
const page = await browser.newPage();
await page.clock.install();
await page.goto(/http\S+/.exec(printed)[0], { timeout: DEADLINE_MS });
await expectFaults("no outage", "EtcdLearnerReady");

await loseVoters("killed", kill);
VOTERS.forEach(start);
await expectFaults("restarted", "EtcdLearnerReady");

[STANDBY, LEARNER].forEach(partition);
const partitioned = await expectFaults(
  "the learners are partitioned",
  "EtcdMemberCutOff",
  "EtcdStandbyBehind",
);
await succeed(commandFor(partitioned, "EtcdMemberCutOff"));
heal();
await expectFaults("healed", "EtcdLearnerReady");

await loseVoters("without power", powerOff);
await browser.close();
console.log("[]");
process.exit();
