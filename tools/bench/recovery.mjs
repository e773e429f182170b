// The benchmark's restore and undo sections, which measure reading a continuous backup: how long it takes to
// restore archived changes, and how much memory `etcdctl undo` needs for a small prefix of a large backup. The Go
// etcd has neither, so only our member runs.

import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { numberedKey, numberedPut, putMany, shuffled } from "./keys.mjs";
import { atMost } from "./targets.mjs";

const POLL_MS = 1000;
const ARCHIVE_TIMEOUT_MS = 600_000;
const UNDO_VALUE_BYTES = 1024;
const UNDO_MEGABYTES_MAX = 300;
/** Makes a tool print its peak resident memory in KiB when it exits. */
const REPORT_PEAK = `data:text/javascript,process.on("exit",()=>console.error("peak",process.resourceUsage().maxRSS))`;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureRestore({ ours, other }, report, { keys }) {
  report.begin(`Restore: ${keys} archived puts of 256 bytes`);
  if (other.owned) await other.stop();
  const location = await startArchiving(ours);
  const writing = await putMany(ours, keys, (i) => numberedPut(shuffled(i, keys), 0));
  await untilArchived(ours, location, keys + 1);
  await ours.stop();
  const dataDir = `${ours.dataDir}.restored`;
  const restore = await runTool(ours, "etcdutl", ["snapshot", "restore", location, `--data-dir=${dataDir}`]);
  if (!restore.stdout.startsWith(`Restored revision ${keys + 1},`)) throw new Error(restore.stdout);
  for (const directory of [dataDir, location]) rmSync(directory, { recursive: true });
  const row = { better: "lower", isShown: true };
  report.add({ ...row, name: "writing them", unit: "s", ours: writing });
  report.add({
    ...row,
    name: "restoring them",
    unit: "s",
    ours: restore.seconds,
    target: atMost(writing, "s"),
  });
  report.add({ ...row, name: "peak memory of the restore", unit: "MB", ours: restore.megabytes });
}

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureUndo({ ours, other }, report, { keys }) {
  const [count, changes] = [Math.ceil(keys * 1.6), Math.ceil(keys / 5)];
  report.begin(`Undo: 1000 of ${count} keys of 1 KB, with ${changes} archived puts after the backup`);
  if (other.owned) await other.stop();
  const put = (round) => (i) => numberedPut(shuffled(i, count), round, UNDO_VALUE_BYTES);
  await putMany(ours, count, put(0));
  const location = await startArchiving(ours);
  await putMany(ours, changes, put(1));
  const revision = 1 + count + changes;
  const prefix = numberedKey(0).toString().slice(0, "bench/00000".length);
  const etcdctl = (...args) =>
    runTool(ours, "etcdctl", [`--endpoints=${ours.host}:${ours.port}`, "--command-timeout=5m", ...args]);
  await etcdctl("del", "--prefix", prefix);
  await etcdctl("compact", "--physical", String(revision + 1));
  await untilArchived(ours, location, revision + 1);
  const undo = await etcdctl("undo", prefix, `--to-revision=${revision}`, `--from=${location}`, "--yes");
  const { stdout } = await etcdctl("get", "--prefix", "--count-only", "--write-out=fields", prefix);
  if (!stdout.includes('"Count" : 1000\n')) throw new Error(`undo did not bring the keys back:\n${stdout}`);
  await ours.stop();
  const backup = readdirSync(location).find((name) => name.endsWith(".db"));
  const row = { better: "lower", isShown: true };
  report.add({ ...row, name: "full backup", unit: "GB", ours: statSync(join(location, backup)).size / 1e9 });
  report.add({ ...row, name: "undo", unit: "s", ours: undo.seconds });
  report.add({
    ...row,
    name: "peak memory of undo",
    unit: "MB",
    ours: undo.megabytes,
    target: atMost(UNDO_MEGABYTES_MAX, "MB"),
  });
  rmSync(location, { recursive: true });
}

/** Restarts the member with a continuous backup, and waits for its full backup. Returns the location. */
async function startArchiving(endpoint) {
  const location = `${endpoint.dataDir}.backups`;
  mkdirSync(location);
  await endpoint.stop();
  endpoint.flags.push(`--backup-dir=${location}`, "--backup-continuous");
  await endpoint.start();
  await untilArchived(endpoint, location, 1);
  return location;
}

async function untilArchived(endpoint, location, revision) {
  for (
    const began = performance.now();
    performance.now() - began < ARCHIVE_TIMEOUT_MS;
    await sleep(POLL_MS)
  ) {
    const { stdout } = await runTool(endpoint, "etcdctl", [
      "backup",
      "list",
      location,
      "--spans",
      "--write-out=json",
    ]);
    const periods = JSON.parse(stdout);
    // After a gap, a new full backup would hold the changes, and nothing would have to be replayed.
    if (periods.filter(({ kind }) => kind === "span").length > 1)
      throw new Error(`the archive has a gap: ${stdout}`);
    if (periods.some(({ kind, toRevision }) => kind === "span" && toRevision >= revision)) return;
  }
  throw new Error(`revision ${revision} was not archived; the member's log ends\n${endpoint.logEnd()}`);
}

/** Runs the etcdctl or etcdutl that is installed beside the member's program. */
async function runTool({ command }, name, args) {
  const began = performance.now();
  const node = ["--import", REPORT_PEAK, join(dirname(command.at(-1)), name)];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [...node, ...args]);
  const megabytes = (Number(/^peak (\d+)$/m.exec(stderr)[1]) * 1024) / 1e6;
  return { stdout, megabytes, seconds: (performance.now() - began) / 1000 };
}
