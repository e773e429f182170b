// A member of a cluster that saves backups, and the check of what it saved.

import { join } from "node:path";
import { newMember } from "../../support/harness.mjs";
import { runTool } from "./tool.mjs";

export class BackupMember {
  constructor(folder, flags, place) {
    this.name = place.name;
    this.process = newMember("process", flags, join(folder, place.name), place);
    /** In hex, as in the names of files. */
    this.id = "";
  }

  async start() {
    await this.process.start();
    this.id ||= this.process.runs[0].lines.find(({ msg }) => msg === "starting local member")[
      "local-member-id"
    ];
  }

  /** Everything that it has logged since its first start. */
  get log() {
    return this.process.runs.map(({ stderr }) => stderr).join("");
  }

  /** When the newest backup that the member knows of was made, in seconds; undefined while it is down. */
  async newestBackup() {
    const metrics = await this.fetch("/metrics");
    const told = metrics?.match(/^etcd_backup_last_success_timestamp_seconds (.+)$/m)?.[1];
    return told === undefined ? undefined : Number(told);
  }

  async fetch(path) {
    try {
      return await (await fetch(`${this.process.clientUrl}${path}`)).text();
    } catch {
      return undefined; // killed
    }
  }
}

/** @returns the revision of the backup, or why it cannot be restored */
export async function verify(file) {
  try {
    return JSON.parse(await runTool("etcdutl", ["snapshot", "verify", file, "-w", "json"]));
  } catch (error) {
    return { error: error.stderr || error.message };
  }
}
