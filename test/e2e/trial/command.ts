// Runs `etcdctl trial` as a process beside a test member, with a work directory and a report of its own.

import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { Client, type ClientConfig } from "#client";
import type { Report } from "#trial";
import {
  ownBin,
  type ProcessMember,
  type TargetName,
  TestCluster,
  type TlsFiles,
} from "../../support/index.js";
import { SECRET } from "./load.js";

export const ETCDCTL = [process.execPath, join(ownBin(), "etcdctl")];

export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "etcd-test-trial-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Starts members of the Go etcd, and a client of all of them. */
export async function startCluster(
  size: number,
  flags: readonly string[] = [],
  tls?: TlsFiles,
): Promise<{ cluster: TestCluster; connect(config?: Partial<ClientConfig>): Client }> {
  const cluster = await TestCluster.start(Array<TargetName>(size).fill("reference"), flags, tls);
  onTestFinished(() => cluster.destroy());
  const connect = (config = {}): Client => {
    const client = new Client({ endpoints: cluster.endpoints, tls: cluster.tls, ...config });
    onTestFinished(() => client.close());
    return client;
  };
  return { cluster, connect };
}

export function tlsFlags({ ca, cert, key }: TlsFiles): string[] {
  return ["--cacert", ca, "--cert", cert, "--key", key];
}

interface TrialOptions {
  readonly flags?: readonly string[];
  /** The program and the arguments before `trial`. */
  readonly command?: readonly string[];
  readonly workDir?: string;
}

export class TrialProcess {
  readonly workDir: string;
  /** Resolves with the exit code, or with the signal that killed the process. */
  readonly exited: Promise<number | string>;
  output = "";
  hasExited = false;
  private readonly reportPath: string;
  private readonly child: ChildProcess;

  constructor(member: ProcessMember, { flags = [], command = ETCDCTL, workDir }: TrialOptions = {}) {
    const directory = temporaryDirectory();
    this.reportPath = join(directory, "report.json");
    this.workDir = workDir ?? join(directory, "work");
    mkdirSync(this.workDir, { recursive: true });
    const paths = ["--data-dir", member.dataDir, "--work-dir", this.workDir, "--report", this.reportPath];
    const args = [...command.slice(1), "trial", "--endpoints", member.endpoint, ...paths, ...flags];
    this.child = spawn(command[0], args, { stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [this.child.stdout!, this.child.stderr!])
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.output += text;
      });
    this.exited = new Promise((resolve) =>
      this.child.once("close", (code, signal) => {
        this.hasExited = true;
        resolve(code ?? signal!);
      }),
    );
    onTestFinished(async () => void (await this.signal("SIGKILL")));
  }

  get pid(): number {
    return this.child.pid!;
  }

  async untilSaid(text: string): Promise<void> {
    await expect.poll(() => this.hasExited || this.output.includes(text)).toBe(true);
    expect(this.output).toContain(text);
  }

  untilFollowing(): Promise<void> {
    return this.untilSaid("following the log");
  }

  signal(signal: NodeJS.Signals): Promise<number | string> {
    this.child.kill(signal);
    return this.exited;
  }

  reportSoFar(): Report {
    return JSON.parse(readFileSync(this.reportPath, "utf8"));
  }

  /** Waits for the end, and checks that neither a value was printed nor the copy was left. */
  async report(): Promise<Report> {
    await this.exited;
    expect(this.output).toContain("Next step:");
    const text = readFileSync(this.reportPath, "utf8");
    expect(text + this.output).not.toContain(SECRET);
    expect(readdirSync(this.workDir)).toEqual([]);
    return JSON.parse(text);
  }

  /** Ends the trial as Ctrl-C does. */
  async finish(): Promise<Report> {
    await this.signal("SIGINT");
    return this.report();
  }
}
