// One run: a cluster, 8 clients that read and write, 8 that watch, and faults one after another. Afterwards
// the members are stopped and the history is checked with the simulation's checkers.
//
// The seed decides the cluster's settings, the operations and the faults. When something
// happens depends on the machine, so a seed that failed need not fail again.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { serialize } from "node:v8";
import { SeededRandom } from "#base";
import {
  ALL_CHECKERS,
  drawPlan,
  emptyHistory,
  type History,
  KEY_PREFIX,
  KEYS_END,
  Knowledge,
  PLAIN_RANGE,
  type Plan,
  pick,
  type Violation,
  withEarliestPoints,
} from "#sim";
import { countShortcuts, type Shortcuts, type TargetName } from "../../support/index.js";
import { readCommittedLog } from "./committed-log.js";
import { FaultCluster } from "./fault-cluster.js";
import { FAULTS, type Fault } from "./faults.js";
import { collectFinals } from "./final-states.js";
import { call, KvClient } from "./kv-client.js";
import { WatchClient } from "./watch-client.js";

const CLIENTS = 8;
const FAULTS_OF_A_RUN = 3;
const CALLS_BEFORE_FAULT = 300;
const CALLS_MS_MAX = 8000;
const COMPACTION_MS = 1500;
/**
 * Watchers get this long to receive the last events, and longer while events still come: the machine may be
 * busy. The watch checker looks at what was written 3 s before the end.
 */
const CALM_MS = 4000;
const CALM_MS_MAX = 60_000;
/** The others need times that only the simulation knows. */
const CHECKS: ReadonlySet<string> = new Set(["linearizability", "durability", "watch", "agreement"]);

interface FaultReport {
  readonly kind: string;
  readonly detail: string;
}

export interface RunReport {
  readonly members: number;
  readonly faults: readonly FaultReport[];
  readonly answered: number;
  readonly unknown: number;
  readonly events: number;
  readonly entries: number;
  readonly shortcuts: Shortcuts;
  /** From the moment when the first cluster served to the end of the faults. */
  readonly seconds: number;
  readonly violations: readonly Violation[];
}

/**
 * @param folder for the members' files, which are left there
 * @param canStall whether members may have disks that stall
 */
export async function runFaults(
  seed: number,
  kind: TargetName,
  folder: string,
  canStall: boolean,
  delayMs: number,
  members: number,
): Promise<RunReport> {
  const random = new SeededRandom(seed);
  const possible = FAULTS.filter(({ needsDisk }) => canStall || !needsDisk);
  const planned = Array.from({ length: FAULTS_OF_A_RUN }, () => pick(random, possible));
  return run(planOf(seed, members), kind, folder, random, planned, delayMs);
}

/** Kills a single member so many times. @param folder as for `runFaults` */
export function runCrashes(
  seed: number,
  kind: TargetName,
  folder: string,
  count: number,
): Promise<RunReport> {
  const kills = FAULTS.filter((fault) => fault.kind === "kill");
  const planned = Array.from({ length: count }, () => kills[0]);
  // Many defragmentations: one that is interrupted must leave one of two files.
  return run(planOf(seed, 1, 10), kind, folder, new SeededRandom(seed), planned);
}

async function run(
  plan: Plan,
  kind: TargetName,
  folder: string,
  random: SeededRandom,
  planned: readonly Fault[],
  delayMs = 0,
): Promise<RunReport> {
  const snapshotCount = pick(random, [50, 100, 1000, 10_000]);
  const hasDisks = planned.some(({ needsDisk }) => needsDisk);
  const cluster = new FaultCluster(kind, flagsOf(kind, snapshotCount), folder, hasDisks);
  const history = historyOf(plan);
  cluster.network.baseDelayMs = delayMs;
  const stopCounting = countShortcuts(() => cluster.running.map(({ process }) => process.clientUrl));
  try {
    await cluster.start(plan.members);
    const faults = await new Traffic(plan, cluster, history).during(() =>
      runPlan(cluster, planned, random, history),
    );
    await collectFinals(cluster, history);
    for (const member of cluster.present) await member.process.stop();
    return { shortcuts: stopCounting(), ...(await judge(history, cluster, faults, folder)) };
  } finally {
    stopCounting();
    await cluster.destroy();
  }
}

function planOf(seed: number, members: number, admin = 1): Plan {
  const plan = drawPlan(seed);
  return { ...plan, members, weights: { ...plan.weights, admin } };
}

function flagsOf(kind: TargetName, snapshotCount: number): string[] {
  const catchUp =
    kind === "reference" ? "--experimental-snapshot-catchup-entries" : "--snapshot-catchup-entries";
  return ["--snapshot-count", String(snapshotCount), catchUp, "20", "--log-level", "info"];
}

async function runPlan(
  cluster: FaultCluster,
  planned: readonly Fault[],
  random: SeededRandom,
  history: History,
): Promise<FaultReport[]> {
  const done: FaultReport[] = [];
  await untilBusy(history);
  for (const fault of planned) {
    done.push({ kind: fault.kind, detail: await fault.run(cluster, random) });
    // One time in three the next fault comes before the members have recovered from this one.
    if (random.below(3) > 0) {
      await cluster.ready();
      await untilBusy(history);
    }
    for (const member of cluster.present) cluster.checkAlive(member);
  }
  await cluster.ready();
  return done;
}

/** Gives the clients time for a number of calls, so that there is something that a fault could spoil. */
async function untilBusy({ operations }: History): Promise<void> {
  const enough = operations.length + CALLS_BEFORE_FAULT;
  for (const until = performance.now() + CALLS_MS_MAX; performance.now() < until;) {
    if (operations.length >= enough) return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** All clients of a run, and the compactions. */
class Traffic {
  private readonly knowledge = new Knowledge();
  private readonly writers: KvClient[] = [];
  private readonly watchers: WatchClient[] = [];

  constructor(
    plan: Plan,
    private readonly cluster: FaultCluster,
    private readonly history: History,
  ) {
    for (let id = 0; id < CLIENTS; id++) {
      this.writers.push(new KvClient(id, plan, cluster, history, this.knowledge));
      this.watchers.push(new WatchClient(100 + id, plan, cluster, history, this.knowledge));
    }
  }

  /** Runs all clients while `work` lasts, and then until the watchers have received the rest. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const writing = this.writers.map((client) => client.run());
    const watching = this.watchers.map((client) => client.run());
    const compactions = setInterval(() => void this.compact(), COMPACTION_MS);
    try {
      return await work();
    } finally {
      clearInterval(compactions);
      for (const client of this.writers) client.stop();
      for (const client of this.watchers) client.calm();
      await Promise.all(writing);
      this.history.quietFrom = performance.now();
      await this.untilCalm();
      await this.read();
      for (const client of this.watchers) client.stop();
      await Promise.all(watching);
      this.history.endedAt = performance.now();
    }
  }

  private async untilCalm(): Promise<void> {
    const until = performance.now() + CALM_MS_MAX;
    for (let count = -1; count !== this.responses && performance.now() < until;) {
      count = this.responses;
      await new Promise((resolve) => setTimeout(resolve, CALM_MS));
    }
  }

  private get responses(): number {
    return this.history.watches.reduce((sum, { responses }) => sum + responses.length, 0);
  }

  /**
   * Shows the checkers what was written by now. Leases that end later, or are revoked at the end, delete keys
   * that no watcher sees.
   */
  private async read(): Promise<void> {
    const [member] = this.cluster.running;
    if (member === undefined) return;
    await call(this.history, -1, member, { ...PLAIN_RANGE, key: KEY_PREFIX, rangeEnd: KEYS_END });
  }

  private async compact(): Promise<void> {
    const revision = this.knowledge.revision - 100;
    const [member] = this.cluster.running;
    if (member === undefined || revision <= this.knowledge.compacted) return;
    this.knowledge.compacted = revision;
    await call(this.history, -2, member, { type: "compact", revision, physical: false });
  }
}

async function judge(
  history: History,
  cluster: FaultCluster,
  faults: readonly FaultReport[],
  folder: string,
): Promise<Omit<RunReport, "shortcuts">> {
  history.memberEvents.push(...cluster.events);
  const upTo = Math.max(...history.finals.map((state) => state.appliedIndex));
  const stopped = cluster.members.map(({ process, state }) => ({
    dataDir: process.dataDir,
    isRemoved: state === "removed",
  }));
  const log = await readCommittedLog(stopped, upTo);
  const complete = withEarliestPoints({ ...history, log });
  const checkers = ALL_CHECKERS.filter(({ name }) => CHECKS.has(name));
  const violations = checkers.flatMap((checker) => checker.check(complete));
  // A run cannot be repeated, and the members' files do not say what the clients saw. `deserialize` of
  // node:v8 reads this.
  if (violations.length > 0) writeFileSync(join(folder, "history.v8"), serialize(complete));
  const { operations } = history;
  const first = operations[0]?.calledAt ?? 0;
  return {
    members: history.members,
    faults,
    answered: operations.filter(({ outcome }) => outcome.kind === "ok").length,
    unknown: operations.filter(({ outcome }) => outcome.kind === "unknown").length,
    events: history.watches.reduce(
      (sum, stream) => sum + stream.responses.reduce((count, response) => count + response.events.length, 0),
      0,
    ),
    entries: log.size,
    seconds: Math.round((history.quietFrom - first) / 1000),
    violations,
  };
}

function historyOf(plan: Plan): History {
  return emptyHistory({
    seed: plan.seed,
    members: plan.members,
    electionTimeoutMs: 1000,
    latencyMaxMs: 0,
    heartbeatIntervalMs: 100,
    leaseTtlMin: 2,
    watchProgressIntervalMs: 600_000,
    clockDriftMax: 0,
  });
}
