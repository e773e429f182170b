// One run of one model from one seed. It has three phases: faults; recovery, in which the model must make
// progress again; and shutdown, after which the model checks what is left in the store.

import { errorStack } from "#base";
import { Client } from "#client";
import { type Fate, type Faults, Network } from "./network.js";
import { Process, Scheduler } from "./scheduler.js";
import { Server } from "./server.js";

const FAULTS_MS = 10_000;
const RECOVERY_MS_MAX = 200_000;
/** After its stop signal and its own grace period, a recipe must return within this time. */
const SHUTDOWN_MS_MAX = 5000;
/** Time for late requests to arrive and for leases to expire. */
const SETTLE_MS = 5000;
/** More calls than this in one run mean that a recipe retries without a backoff. */
const CALLS_MAX = 30_000;

/** TTL of all leases, in seconds. */
export const TTL = 2;

/** What a model checks after the faults. It checks everything else as it happens, with `Run.check`. */
export interface Expectations {
  /** Describes what has not recovered yet. Returns undefined once everything has. */
  pending(): string | undefined;
  /** Called after all processes have stopped. */
  atEnd?(): void;
}

export type Model = (run: Run) => Expectations;

/** What the code of a simulated process gets. */
export interface Program {
  readonly client: Client;
  readonly process: Process;
  /** Aborted when the process is asked to shut down. */
  readonly stop: AbortSignal;
}

interface Instance {
  readonly process: Process;
  shutDown(): void;
}

export class Run implements Faults {
  readonly scheduler: Scheduler;
  readonly server: Server;
  /** The first broken promise. */
  violation: string | undefined;
  /** How often each notable situation occurred. It shows that the checks had something to check. */
  readonly counts = new Map<string, number>();
  /** Faults that the model adds to the general ones. */
  readonly extraFaults: (() => void)[] = [];
  private phase: "faults" | "recovery" | "shutdown" | "over" = "faults";
  private readonly instances = new Set<Instance>();
  private readonly lossRate: number;
  private readonly latencyMsMax: number;
  private processes = 0;
  private calls = 0;

  constructor(seed: number, isVerbose: boolean) {
    this.scheduler = new Scheduler(seed, isVerbose);
    this.server = new Server(this.scheduler);
    this.lossRate = this.scheduler.pick([0, 0.02, 0.1, 0.3]);
    this.latencyMsMax = this.scheduler.pick([2, 20, 150]);
  }

  get hasFaults(): boolean {
    return this.phase === "faults";
  }

  check(isKept: boolean, violation: string): void {
    if (isKept || this.violation !== undefined) return;
    this.violation = violation;
    this.scheduler.say(() => `VIOLATION: ${violation}`);
  }

  count(situation: string): void {
    this.counts.set(situation, (this.counts.get(situation) ?? 0) + 1);
    this.scheduler.say(() => situation);
  }

  /**
   * Starts a process, and a new one whenever it dies or is replaced. `main` must run until `stop` is aborted.
   * @param graceMs how long `main` may take by design after that
   */
  supervise(role: string, main: (program: Program) => Promise<void>, graceMs = 0): void {
    if (this.phase === "shutdown") return;
    const { scheduler } = this;
    const process = new Process(`${role} ${++this.processes}`, this.processes);
    const stop = new AbortController();
    const askToStop = (): void => {
      if (stop.signal.aborted) return;
      stop.abort();
      this.expectExit(process, graceMs + SHUTDOWN_MS_MAX);
    };
    const instance = { process, shutDown: () => void scheduler.after(0, process, askToStop) };
    this.instances.add(instance);
    process.onOver.push(() => {
      this.instances.delete(instance);
      for (const breakStream of process.streams) breakStream();
      scheduler.after(scheduler.duration(1000), undefined, () => this.supervise(role, main, graceMs));
    });
    scheduler.after(0, process, async () => {
      const connector = new Network(scheduler, this.server, this, process);
      const client = new Client({ endpoints: ["127.0.0.1:1"], connector });
      try {
        await main({ client, process, stop: stop.signal });
        this.check(stop.signal.aborted, `a ${role} ended although nobody had stopped it`);
      } catch (error) {
        this.check(process.isOver, `a ${role} failed: ${errorStack(error) ?? error}`);
      }
      process.end();
    });
  }

  kill(process: Process): void {
    this.count("process killed");
    this.scheduler.say(() => `${process.name} is dead`);
    process.end();
  }

  fateOfCall(process: Process): Fate {
    const { scheduler } = this;
    this.check(++this.calls < CALLS_MAX, "the cluster is called without a pause");
    if (!this.hasFaults || !scheduler.chance(this.lossRate)) return "served";
    if (scheduler.chance(0.2)) {
      if (scheduler.chance(0.5)) this.kill(process);
      else this.pause(process);
      return scheduler.pick(["served", "request lost"]);
    }
    const fate = scheduler.chance(0.03)
      ? "unanswered"
      : scheduler.pick<Fate>(["request lost", "response lost", "applied late"]);
    this.count(fate);
    return fate;
  }

  latencyMs(): number {
    return 0.1 + this.scheduler.duration(this.hasFaults ? this.latencyMsMax : 2);
  }

  async execute(model: Model): Promise<void> {
    void this.direct(model(this));
    await this.scheduler.world.run(() => this.phase === "over" || this.violation !== undefined);
  }

  private async direct({ pending, atEnd }: Expectations): Promise<void> {
    const { scheduler, server } = this;
    // Each seed leaves out about half of the kinds of faults, so that the others come together more often.
    const faults = [...this.generalFaults(), ...this.extraFaults].filter(() => scheduler.chance(0.5));
    while (scheduler.now < FAULTS_MS) {
      await scheduler.sleep(1500 * scheduler.random.float());
      if (faults.length > 0 && this.instances.size > 0) scheduler.pick(faults)();
    }
    this.phase = "recovery";
    server.hasNoSpace = false;
    await scheduler.sleep(Math.max(0, server.frozenUntil - scheduler.now) + SETTLE_MS);
    const deadline = scheduler.now + RECOVERY_MS_MAX;
    while (pending() !== undefined && scheduler.now < deadline) await scheduler.sleep(250);
    this.check(pending() === undefined, `no recovery: ${pending()}`);
    this.phase = "shutdown";
    for (const instance of this.instances) instance.shutDown();
    while (this.instances.size > 0) await scheduler.sleep(250);
    await scheduler.sleep(SETTLE_MS);
    atEnd?.();
    this.phase = "over";
  }

  private generalFaults(): (() => void)[] {
    const { scheduler, server } = this;
    const any = (): Instance => scheduler.pick([...this.instances]);
    const breakStreams = ({ streams }: Process): void => {
      for (const breakStream of streams) breakStream();
    };
    return [
      () => this.kill(any().process),
      () => this.pause(any().process),
      () => any().shutDown(),
      () => breakStreams(any().process),
      () => server.compact(),
      () => {
        this.count("partition");
        const { process } = any();
        process.partitionedUntil = scheduler.now + scheduler.duration(5000);
        breakStreams(process);
      },
      () => {
        this.count("cluster frozen");
        server.frozenUntil = Math.max(server.frozenUntil, scheduler.now + scheduler.duration(10_000));
        if (scheduler.chance(0.5)) any().shutDown();
      },
    ];
  }

  private pause(process: Process): void {
    const { scheduler } = this;
    if (process.busyUntil > scheduler.now) return;
    this.count("process paused");
    const ms = 4000 * scheduler.random.float();
    process.busyUntil = scheduler.now + ms;
    process.pausedMs += ms;
  }

  /** Time for which the process is paused does not count, and it gets the whole time again after a pause. */
  private expectExit(process: Process, withinMs: number): void {
    const { pausedMs } = process;
    this.scheduler.after(withinMs, process, () => {
      if (process.pausedMs > pausedMs) this.expectExit(process, withinMs);
      else this.check(false, `the shutdown of ${process.name.split(" ")[0]} takes too long`);
    });
  }
}

/** Makes the NOSPACE alarm one of the faults of a run. */
export function addNoSpaceFault({ extraFaults, server, scheduler }: Run): void {
  extraFaults.push(() => {
    server.hasNoSpace = true;
    scheduler.after(scheduler.duration(6000), undefined, () => {
      server.hasNoSpace = false;
    });
  });
}
