// Adds up and prints the results of a campaign, which is a series of cluster simulations with consecutive
// random seeds. Reports are counted in the order of their seeds, so an interrupted campaign has counted
// exactly the seeds before `next`, and can be resumed there.

import type { SeedReport } from "./seed-worker.js";

/** Conditions of a fully useful seed, in the order of the summary. */
const DEMANDS: readonly (readonly [name: string, isMet: (report: SeedReport) => boolean])[] = [
  [">= 3 members", ({ members }) => members >= 3],
  [">= 60 simulated s", ({ simulatedMs }) => simulatedMs >= 60_000],
  [">= 500 client operations", ({ operations }) => operations >= 500],
  [">= 3 kinds of fault", ({ faultKinds }) => faultKinds >= 3],
  ["all checkers", ({ isChecked }) => isChecked],
];

const HOUR_MS = 3_600_000;

/** The totals as plain data, for the progress file. */
export interface TotalsRecord {
  readonly first: number;
  readonly next: number;
  readonly seeds: number;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly faults: number;
  readonly shortcuts: SeedReport["shortcuts"];
  readonly cpuMs: number;
  readonly coreMs: number;
  readonly met: readonly number[];
  readonly metAll: number;
  readonly failures: readonly SeedReport[];
}

export class CampaignTotals {
  /** The lowest seed that is not counted yet. */
  next: number;
  seeds = 0;
  simulatedMs = 0;
  operations = 0;
  faults = 0;
  readonly shortcuts = { reads: 0, commits: 0, witnessed: 0 };
  /** CPU time of the processes that ran the seeds. */
  cpuMs = 0;
  /** Elapsed time multiplied by the number of cores in use. */
  coreMs = 0;
  readonly failures: SeedReport[] = [];
  private met: number[] = DEMANDS.map(() => 0);
  private metAll = 0;
  /** Reports that wait for an earlier seed. */
  private readonly early = new Map<number, SeedReport>();

  constructor(readonly first: number) {
    this.next = first;
  }

  /** Restores totals from `record`. */
  static restore(record: TotalsRecord): CampaignTotals {
    const totals = new CampaignTotals(record.first);
    const { next, seeds, simulatedMs, operations, faults, cpuMs, coreMs, metAll } = record;
    Object.assign(totals, { next, seeds, simulatedMs, operations, faults, cpuMs, coreMs, metAll });
    Object.assign(totals.shortcuts, record.shortcuts);
    totals.met = [...record.met];
    totals.failures.push(...record.failures);
    return totals;
  }

  record(): TotalsRecord {
    const { first, next, seeds, simulatedMs, operations, faults, cpuMs, coreMs, met, metAll, failures } =
      this;
    const shortcuts = { ...this.shortcuts };
    return {
      first,
      next,
      seeds,
      simulatedMs,
      operations,
      faults,
      shortcuts,
      cpuMs,
      coreMs,
      met,
      metAll,
      failures,
    };
  }

  add(report: SeedReport): void {
    this.early.set(report.seed, report);
    for (let due = this.early.get(this.next); due !== undefined; due = this.early.get(this.next)) {
      this.early.delete(this.next);
      this.next++;
      this.count(due);
    }
  }

  private count(report: SeedReport): void {
    this.seeds++;
    this.simulatedMs += report.simulatedMs;
    this.operations += report.operations;
    this.faults += report.faults;
    this.shortcuts.reads += report.shortcuts.reads;
    this.shortcuts.witnessed += report.shortcuts.witnessed;
    this.shortcuts.commits += report.shortcuts.commits;
    this.cpuMs += report.cpuMs;
    let isAll = true;
    DEMANDS.forEach(([, isMet], i) => {
      if (isMet(report)) this.met[i]++;
      else isAll = false;
    });
    if (isAll) this.metAll++;
    if (report.violations.length > 0) this.failures.push(report);
  }

  /** One line for a running campaign. @param end the last seed; Infinity if the time decides */
  describeProgress(end: number): string {
    const to = Number.isFinite(end) ? ` of ${this.first}-${end}, next ${this.next}` : `, next ${this.next}`;
    return (
      `${this.seeds} seeds${to}: ${(this.simulatedMs / HOUR_MS).toFixed(2)} simulated h, ` +
      `${this.operations} operations, ${this.faults} faults, ${this.failures.length} failed`
    );
  }

  /** Several lines for a finished campaign. */
  describe(): string {
    const { seeds, coreMs, cpuMs, simulatedMs } = this;
    const rate = (ms: number): string => (ms === 0 ? "-" : String(Math.round((seeds / ms) * HOUR_MS)));
    const ratio = (ms: number): string => (ms === 0 ? "-" : `${(simulatedMs / ms).toFixed(1)}:1`);
    const met = DEMANDS.map(([name], i) => `${name} ${this.met[i]}`).join(", ");
    return [
      `${seeds} seeds (${this.first}-${this.next - 1}), ${this.failures.length} failed; ` +
        `${(simulatedMs / HOUR_MS).toFixed(2)} simulated h, ${this.operations} operations, ${this.faults} faults`,
      `per core: ${rate(coreMs)} seeds/h by the clock, ${rate(cpuMs)} seeds/h by CPU time; ` +
        `simulated : real ${ratio(coreMs)} by the clock, ${ratio(cpuMs)} by CPU time`,
      `seeds with ${met}; with all of it ${this.metAll}`,
      `shortcuts: ${this.shortcuts.reads} immediate read indexes (${this.shortcuts.witnessed} by witnesses), ${this.shortcuts.commits} early commits`,
    ].join("\n");
  }
}
