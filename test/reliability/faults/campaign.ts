// Runs many fault-injection runs, several in parallel, each in its own process. It prints a line for each
// run, and a summary at the end or after SIGINT or SIGTERM.

import { type ChildProcess, fork } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeShortcuts, type TargetName } from "../../support/index.js";
import type { RunReport } from "./run.js";
import { StallableDisk } from "./stallable-disk.js";

const RUN_MS_MAX = 240_000;
const VIOLATIONS_SHOWN = 10;
/** An end that nobody can catch, as by SIGKILL, loses no more than these. */
const RUNS_BETWEEN_SUMS = 10;

type Outcome = { readonly report: RunReport } | { readonly error: string };

export interface CampaignOptions {
  readonly seed: number;
  readonly runs: number;
  readonly kind: TargetName;
  readonly parallel: number;
  readonly delayMs: number;
  /** Undefined if the seed decides. */
  readonly members: number | undefined;
}

export class Campaign {
  private readonly root = mkdtempSync(join(tmpdir(), "etcd-faults-"));
  private readonly canStall = StallableDisk.isPossible();
  private readonly running = new Set<ChildProcess>();
  private readonly startedAt = performance.now();
  private readonly faults = new Map<string, number>();
  private readonly shortcuts = { reads: 0, commits: 0 };
  private next = 0;
  private ended = 0;
  private failed = 0;
  private answered = 0;
  private unknown = 0;
  private events = 0;
  private violations = 0;
  private isStopping = false;

  constructor(
    private readonly options: CampaignOptions,
    /** Compiled run-worker.ts. */
    private readonly worker: string,
  ) {}

  /** @returns whether all runs were done and none failed */
  async run(): Promise<boolean> {
    if (!this.canStall) print("Left out: disk stalls, which need root, loop devices and fsfreeze");
    const { runs, parallel } = this.options;
    await Promise.all(Array.from({ length: parallel }, () => this.work()));
    print(this.sum());
    if (this.failed === 0) rmSync(this.root, { recursive: true, force: true });
    return this.ended === runs && this.failed === 0;
  }

  /** Ends the runs that are under way. They do not count. */
  stop(): void {
    this.isStopping = true;
    for (const child of this.running) killAll(child);
  }

  private async work(): Promise<void> {
    while (this.next < this.options.runs && !this.isStopping) {
      const seed = this.options.seed + this.next++;
      const folder = join(this.root, `seed-${seed}`);
      mkdirSync(folder);
      const outcome = await this.runOne(seed, folder);
      if (this.isStopping) return;
      const hasFailed = this.count(seed, outcome, folder);
      if (!hasFailed) rmSync(folder, { recursive: true, force: true });
      if (this.ended % RUNS_BETWEEN_SUMS === 0 && this.ended < this.options.runs) print(this.sum());
    }
  }

  private async runOne(seed: number, folder: string): Promise<Outcome> {
    const args = [
      String(seed),
      this.options.kind,
      folder,
      this.canStall ? "yes" : "no",
      String(this.options.delayMs),
      String(this.options.members ?? (seed % 3 === 0 ? 5 : 3)),
    ];
    const child = fork(this.worker, args, {
      serialization: "advanced", // a violation has ids, which are bigints
      detached: true, // a process group, so that its members end with it
      ...(this.canStall ? { execPath: "unshare", execArgv: ["--mount", process.execPath] } : {}),
    });
    this.running.add(child);
    let outcome: Outcome = { error: "the process of the run has ended" };
    const timer = setTimeout(() => {
      outcome = { error: `not done after ${RUN_MS_MAX / 1000} s` };
      killAll(child);
    }, RUN_MS_MAX);
    child.once("message", (message) => {
      outcome = message as Outcome;
      killAll(child);
    });
    await new Promise((resolve) => child.once("close", resolve));
    clearTimeout(timer);
    this.running.delete(child);
    return outcome;
  }

  /** @returns whether it failed */
  private count(seed: number, outcome: Outcome, folder: string): boolean {
    this.ended++;
    if ("error" in outcome) {
      this.failed++;
      print(`seed ${seed}: ${outcome.error}\n  its files: ${folder}`);
      return true;
    }
    const { violations, faults, ...figures } = outcome.report;
    this.answered += figures.answered;
    this.unknown += figures.unknown;
    this.events += figures.events;
    this.shortcuts.reads += figures.shortcuts.reads;
    this.shortcuts.commits += figures.shortcuts.commits;
    this.violations += violations.length;
    for (const { kind } of faults) this.faults.set(kind, 1 + (this.faults.get(kind) ?? 0));
    const texts = faults.map(({ kind, detail }) => `${kind} (${detail})`);
    print(`seed ${seed}: ${texts.join(", ")}; ${JSON.stringify(figures)}`);
    if (violations.length === 0) return false;
    this.failed++;
    for (const { checker, message } of violations.slice(0, VIOLATIONS_SHOWN))
      print(`  ${checker}: ${message}`);
    print(`  its files: ${folder}`);
    return true;
  }

  private sum(): string {
    const faults = [...this.faults].sort().map(([kind, count]) => `${kind} ${count}`);
    const minutes = (performance.now() - this.startedAt) / 60_000;
    return [
      `${this.ended} of ${this.options.runs} runs in ${minutes.toFixed(1)} min, ${this.failed} failed`,
      `violations: ${this.violations}`,
      `operations: ${this.answered} answered, ${this.unknown} unknown; ${this.events} events of watches`,
      describeShortcuts(this.shortcuts),
      `faults: ${faults.join(", ")}`,
    ].join("; ");
  }
}

/** Ends a run with all members that it has started. */
function killAll({ pid }: ChildProcess): void {
  try {
    process.kill(-pid!, "SIGKILL");
  } catch {
    // it has ended already
  }
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
