#!/usr/bin/env node
// npm run suite backups -- --minutes 60 [--interval SECONDS] [--rate N] [--seed N] [--dir FOLDER] [--keep]
//
// Three members save scheduled backups into one directory while clients write. The members are killed in
// turn, every second time while a backup is being written. The run fails on any of these:
//
//   missing     there was no backup for five intervals, or one that a member has logged does not exist
//   damaged     `etcdutl snapshot verify` rejects a file
//   old         a backup lacks a write that was acknowledged ten seconds before its time
//   metric      a member reports a time that no backup has, or at the end not that of the newest one

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { backupsIn } from "../../../dist/backup/backup-files.js";
import { SeededRandom } from "../../../dist/base/index.js";
import { Client } from "../../../dist/client/index.js";
import { newPlaces } from "../../support/harness.mjs";
import { BackupMember, verify } from "./backup-member.mjs";

const KEYS = 20_000;
const VALUE = "v".repeat(1000);
const DOWN_MS_MAX = 20_000;
const KILL_PAUSE_MS = 20_000;
/** A backup of a follower may lack what the follower had not applied yet. */
const LAG_MS = 10_000;
/**
 * One until it is due, one for a look, two while another member seems to write it, and one for the busy
 * machine.
 */
const GAP_INTERVALS_MAX = 5;

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "60" },
    interval: { type: "string", default: "60" },
    rate: { type: "string", default: "100" },
    seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
    dir: { type: "string", default: resolve(import.meta.dirname, "../../../.cache") },
    keep: { type: "boolean", default: false },
  },
});
const intervalMs = Number(values.interval) * 1000;
const random = new SeededRandom(Number(values.seed));
const problems = [];
/** What was acknowledged: [time, revision], one a second. */
const acknowledged = [];

async function main() {
  console.log(`seed ${values.seed}, ${values.minutes} minutes, a backup every ${values.interval} s`);
  mkdirSync(values.dir, { recursive: true });
  const folder = mkdtempSync(join(values.dir, "backups-"));
  const backups = join(folder, "backups");
  mkdirSync(backups);
  const members = await startMembers(folder, backups);
  process.once("exit", () => {
    for (const member of members) {
      member.process.kill();
      writeFileSync(join(folder, `${member.name}.log`), member.log);
    }
    if (!values.keep) rmSync(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  });
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
  const until = Date.now() + Number(values.minutes) * 60_000;
  const isOver = () => Date.now() >= until;
  const [writes, kills] = await Promise.all([
    write(members, isOver),
    killMembers(members, backups, isOver),
    watchMetrics(members, backups, isOver),
  ]);
  const made = await judge(members, backups);
  console.log(`${writes} writes, ${kills} kills, ${made} backups`);
  for (const problem of problems) console.log(`FAIL  ${problem}`);
  if (problems.length === 0) console.log("PASS");
  process.exit(problems.length === 0 ? 0 : 1);
}

async function startMembers(folder, backups) {
  const flags = [
    `--backup-dir=${backups}`,
    `--backup-interval=${values.interval}s`,
    "--backup-keep=100000",
    "--auto-compaction-mode=periodic",
    "--auto-compaction-retention=1m",
  ];
  const members = (await newPlaces(["m1", "m2", "m3"])).map(
    (place) => new BackupMember(folder, flags, place),
  );
  await Promise.all(members.map((member) => member.start()));
  return members;
}

/** @returns how many writes were acknowledged. Those that fail while a leader is missing are not repeated. */
async function write(members, isOver) {
  const client = new Client({ endpoints: members.map((member) => member.process.clientUrl) });
  let writes = 0;
  const pending = new Set();
  const started = Date.now();
  for (let i = 0; !isOver(); i++) {
    const put = client.kv.put(`key/${i % KEYS}`, `${i} ${VALUE}`).then(
      ({ header }) => {
        writes++;
        note(Number(header.revision));
      },
      () => {}, // without a leader for a while
    );
    pending.add(put);
    put.finally(() => pending.delete(put));
    await sleep(Math.max(0, started + (i * 1000) / Number(values.rate) - Date.now()));
  }
  await Promise.all(pending);
  client.close();
  return writes;
}

function note(revision) {
  const now = Date.now();
  if (now - (acknowledged.at(-1)?.[0] ?? 0) >= 1000) acknowledged.push([now, revision]);
}

/** @returns how many members were killed */
async function killMembers(members, backups, isOver) {
  for (let kills = 0; ; kills++) {
    await sleep(random.below(KILL_PAUSE_MS));
    let victim = members[random.below(members.length)];
    if (kills % 2 === 1) victim = (await writerOfBackup(members, backups, isOver)) ?? victim;
    if (isOver()) return kills;
    console.log(`${new Date().toISOString()} kills ${victim.name}`);
    await victim.process.kill();
    await sleep(random.below(DOWN_MS_MAX));
    await victim.start();
  }
}

/** Waits for a whole backup, and then until a member is writing the next one. */
async function writerOfBackup(members, backups, isOver) {
  const count = (await backupsIn(backups)).length;
  while (!isOver()) {
    const names = readdirSync(backups);
    const isNext = names.filter((name) => name.endsWith(".db")).length > count;
    const partial = isNext ? names.find((name) => name.endsWith(".partial")) : undefined;
    const id = partial?.match(/-([0-9a-f]+)\.partial$/)?.[1];
    if (id !== undefined) return members.find((member) => member.id === id);
    await sleep(5);
  }
}

/** Each time that a member tells must be that of a backup. 0: it has just started. */
async function watchMetrics(members, backups, isOver) {
  while (!isOver()) {
    await sleep(5000);
    for (const member of members) {
      const told = await member.newestBackup();
      if (told === undefined || told === 0) continue;
      const times = (await backupsIn(backups)).map(({ madeAt }) => madeAt / 1000);
      if (!times.includes(told))
        problems.push(`${member.name} tells of a backup of ${told}, which is not there`);
    }
  }
}

async function judge(members, backups) {
  const all = (await backupsIn(backups)).reverse();
  const newest = all.at(-1)?.madeAt ?? 0;
  for (const member of members) {
    const isRight = async () => ((await member.newestBackup()) ?? 0) * 1000 >= newest;
    const until = Date.now() + GAP_INTERVALS_MAX * intervalMs;
    while (!(await isRight()) && Date.now() < until) await sleep(1000);
    if (!(await isRight())) problems.push(`${member.name} does not tell of the newest backup`);
  }
  await Promise.all(members.map((member) => member.process.stop()));
  const names = new Set(readdirSync(backups));
  for (const { log } of members)
    for (const [, name] of log.matchAll(/"msg":"saved a backup".*"name":"([^"]+)"/g))
      if (!names.has(name)) problems.push(`${name} was saved and is not there`);
  let before = acknowledged[0]?.[0] ?? 0;
  for (const { name, madeAt } of all) {
    const gap = (madeAt - before) / 1000;
    if (gap * 1000 > GAP_INTERVALS_MAX * intervalMs)
      problems.push(`no backup in the ${gap} s before ${name}`);
    before = madeAt;
    const expected = acknowledged.findLast(([time]) => time <= madeAt - LAG_MS)?.[1] ?? 0;
    const { revision, error } = await verify(join(backups, name));
    console.log(`${name}  after ${gap.toFixed(0)} s, revision ${revision}, acknowledged before ${expected}`);
    if (error !== undefined) problems.push(`${name}: ${error}`);
    else if (revision < expected)
      problems.push(`${name} ends at revision ${revision}, ${expected} was acknowledged`);
  }
  if (all.length === 0) problems.push("there is no backup");
  return all.length;
}

await main();
