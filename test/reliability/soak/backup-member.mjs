// A member of a cluster that saves backups, and the check of what it saved.

import { execFile, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

const bin = resolve(import.meta.dirname, "../../../bin");

export class BackupMember {
  constructor(folder, name, clientPort, peerPort) {
    this.name = name;
    this.clientUrl = `http://127.0.0.1:${clientPort}`;
    this.peerUrl = `http://127.0.0.1:${peerPort}`;
    this.dataDir = join(folder, name);
    this.logFile = join(folder, `${name}.log`);
    /** In hex, as in the names of files. */
    this.id = "";
    this.flags = [];
    this.child = undefined;
  }

  /** Resolves once the member answers. Without flags it starts with those of the last time. */
  async start(flags = this.flags) {
    this.flags = flags;
    const { name, dataDir, clientUrl, peerUrl } = this;
    const own = [
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    const log = openSync(this.logFile, "a");
    const child = spawn(process.execPath, [join(bin, "etcd"), ...own, ...flags], {
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    this.child = child;
    this.ended = new Promise((done) => child.once("exit", done));
    while (!(await this.identify())) {
      if (child.exitCode !== null) throw new Error(`${name} has ended; see ${this.logFile}`);
      await sleep(50);
    }
  }

  async identify() {
    const answer = await this.fetch("/v3/maintenance/status", { method: "POST", body: "{}" });
    if (answer === undefined) return false;
    const id = JSON.parse(answer).header?.member_id;
    if (id !== undefined) this.id = BigInt(id).toString(16);
    return id !== undefined;
  }

  /** When the newest backup that the member knows of was made, in seconds; undefined while it is down. */
  async newestBackup() {
    const metrics = await this.fetch("/metrics");
    const told = metrics?.match(/^etcd_backup_last_success_timestamp_seconds (.+)$/m)?.[1];
    return told === undefined ? undefined : Number(told);
  }

  async fetch(path, options) {
    try {
      return await (await fetch(`${this.clientUrl}${path}`, options)).text();
    } catch {
      return undefined; // killed
    }
  }

  kill(signal = "SIGKILL") {
    this.child?.kill(signal);
    return this.ended;
  }

  stop() {
    return this.kill("SIGTERM");
  }
}

/** @returns the revision of the backup, or why it cannot be restored */
export async function verify(file) {
  try {
    const args = [join(bin, "etcdutl"), "snapshot", "verify", file, "-w", "json"];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    return JSON.parse(stdout);
  } catch (error) {
    return { error: error.stderr || error.message };
  }
}
