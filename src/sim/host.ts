// The simulated machine of one member. It has a disk and clocks that outlive the process, and runs the real
// server on them, one process (life.ts) after the other. Like a supervisor, it restarts a process that exits.
// An exit without an injected cause is a violation.

import { SimpleTokens } from "#auth";
import { Failure, type Logger, Panic, type SeededRandom, SILENT } from "#base";
import type { EtcdConfig } from "#config";
import type { MemberId } from "#proto";
import {
  BCRYPT_COST_DEFAULT,
  type Booted,
  type BootOptions,
  boot,
  type FirstCluster,
  LostDataError,
  openServer,
  PasswordHasher,
  type PeerLinks,
  type Questions,
  RemovedError,
  type Server,
  type ServerEnvironment,
} from "#server";
import { BboltBackend } from "#storage";
import { EventKind } from "./event-queue.js";
import { Life } from "./life.js";
import { around, type Plan } from "./plan.js";
import { checkPrefixCounters } from "./prefix-recount.js";
import type { Recorder } from "./recorder.js";
import { SimDisk } from "./sim-disk.js";
import { slicingBounds } from "./slicing.js";
import { TraceLogger } from "./trace-logger.js";
import { VirtualClock } from "./virtual-clock.js";
import type { World } from "./world.js";

/** The wall-clock time at which every simulation begins. */
const EPOCH_MS = Date.UTC(2026, 0, 1);
const RESTART_MS = 1000;
/** Committed entries are applied in one batch, even when messages are small. */
const APPLYING_BYTES_MAX = 1024 * 1024;
/** This is so small that most members use the `keys.heads` file when they start. */
const LEAF_CACHE_BYTES = 32 * 1024;

export interface HostParts {
  readonly world: World;
  readonly plan: Plan;
  readonly recorder: Recorder;
  readonly place: number;
  readonly memberId: MemberId;
  readonly config: EtcdConfig;
  /** The cluster that the member joins; undefined for one of the first members. */
  readonly firstCluster: (() => Promise<FirstCluster>) | undefined;
  /** How a life reaches the other members. */
  readonly linksOf: (life: Life) => PeerLinks;
  readonly questionsOf: (life: Life) => Questions;
}

export type HostBootOptions = BootOptions & ServerEnvironment & { readonly ask: Questions };

export class Host {
  readonly place: number;
  memberId: MemberId;
  /** The configuration of the next process. */
  protected config: EtcdConfig;
  readonly disk: SimDisk;
  private readonly clockOffsetMs: number;
  private readonly clockRate: number;
  wallOffsetMs: number;
  /** The present life. Undefined while the process is down. */
  life: Life | undefined;
  /** The member was removed from the cluster, and the machine stays off. */
  isRetired = false;
  /** The member has lost data. It is still in the configuration, until the operator replaces it. */
  isRejected = false;
  /** The machine stays off until this is reset. */
  isHeldDown = false;
  /** The machine receives no messages. */
  isDeaf = false;
  private lives = 0;
  private readonly random: SeededRandom;

  constructor(protected readonly parts: HostParts) {
    const { world, plan } = parts;
    this.place = parts.place;
    this.memberId = parts.memberId;
    this.config = parts.config;
    this.random = world.fork(`host ${parts.place}`);
    this.disk = new SimDisk(
      world,
      { writeMs: plan.diskWriteMs, syncMs: plan.diskSyncMs },
      world.fork(`disk ${parts.place}`),
      (kind, detail) => this.crash(kind, detail),
    );
    this.clockOffsetMs = 1000 + Math.floor(this.random.float() * 1e7);
    this.clockRate = 1 + (this.random.float() * 2 - 1) * plan.clockDrift;
    this.wallOffsetMs = EPOCH_MS + this.random.below(5000);
  }

  get peerUrl(): string {
    return this.parts.config.initialAdvertisePeerUrls[0];
  }

  get server(): Server | undefined {
    return this.life?.server;
  }

  get isServing(): boolean {
    return this.life?.services !== undefined;
  }

  start(): void {
    const { world, plan, recorder, firstCluster, place } = this.parts;
    const { config, memberId } = this;
    if (this.life !== undefined || this.isRetired || this.isHeldDown) return;
    const life: Life = new Life(
      place,
      memberId,
      ++this.lives,
      (self) => new VirtualClock(world, self, this.clockOffsetMs, this.clockRate, () => this.wallOffsetMs),
      (panic) => this.onEnded(life, "fatal", panic),
    );
    this.life = life;
    recorder.memberEvent(life, "start");
    const disk = this.disk.open(life);
    const random = world.fork(`member ${place} ${life.number} ${this.random.uint32()}`);
    const logger = this.loggerOf(life);
    const failure = new Failure();
    const environment: ServerEnvironment = {
      config,
      clock: life.clock,
      random,
      logger,
      failure,
      bounds: {
        walSegmentBytes: plan.walSegmentBytes,
        diskBacklogBytes: plan.diskBacklogBytes,
        watchQueueResponses: plan.watchQueueResponses,
        watchFragmentBytes: plan.watchFragmentBytes,
        leaseCheckpointIntervalMs: plan.leaseCheckpointIntervalMs,
        // A worker thread writes that file. The simulation has none, so the write would block the member.
        leafCacheBytes: plan.latencyMaxMs > 0 ? undefined : LEAF_CACHE_BYTES,
        keptIndexKeys: 1,
        // In these runs requests queue at the fair gates all the time.
        ...(plan.seed % 3 === 0 ? { windowMax: 4096 } : {}),
        // In the other runs, every member that lags needs a snapshot.
        ...(plan.seed % 2 === 1 ? { spillFromBytes: 0 } : {}),
        // In these runs applying often pauses for a commit. The profiles expect progress during a hung disk.
        ...(plan.seed % 5 === 0 && plan.profile === "" ? { overfullBytes: 6000 } : {}),
        ...slicingBounds(plan, world, life),
        raft: {
          messageBytesMax: plan.raftMessageBytes,
          inflightMessagesMax: plan.raftInflightMessages,
          applyingBytesMax: APPLYING_BYTES_MAX,
          // Skipped terms would hide a vote that is cast twice. Only these runs roll back a majority.
          ...(plan.recovery === undefined ? { termsSkippedMax: 0 } : {}),
        },
      },
      applyObserver: {
        wantsBodies: plan.comparesBodies,
        onApplied: (entry, outcome) => recorder.applied(life, entry, outcome),
        onSnapshotInstalled: (index) => {
          recorder.installed(life, index);
          checkPrefixCounters(life, recorder, "after a snapshot");
        },
      },
    };
    const ask = this.parts.questionsOf(life);
    const booting = this.boot(life, {
      ...environment,
      ask,
      disk,
      openBackend: (directory) => BboltBackend.open({ disk, path: `${directory}/db`, inProcess: true }),
      firstCluster,
    });
    const opening = booting.then((booted) => {
      const tokens = new SimpleTokens((below) => random.below(below), 0);
      const passwords = new PasswordHasher(BCRYPT_COST_DEFAULT);
      return openServer(booted, { links: this.parts.linksOf(life), ask }, { tokens, passwords }, environment);
    });
    opening.then(
      (server) => {
        failure.listen((error) => this.onEnded(life, "fatal", error));
        this.onStarted(life, server);
      },
      (error: unknown) => this.onEnded(life, "start failed", error),
    );
  }

  /** Kills the process or cuts the machine's power now. The process starts again after `restartMs`. */
  crash(kind: "crash" | "power loss", detail = "", restartMs = 100 + around(this.random, 1500)): void {
    const { life } = this;
    if (life === undefined) {
      if (kind === "power loss") this.disk.losePower();
      return;
    }
    this.parts.recorder.memberEvent(life, kind, detail);
    this.end(life);
    if (kind === "crash") this.disk.kill();
    else this.disk.losePower();
    this.restartAfter(restartMs);
  }

  /** Stops the process in an orderly way. Resolves when it has ended. */
  async stop(): Promise<void> {
    const { life } = this;
    if (life?.server === undefined || life.isOver) return;
    this.parts.recorder.memberEvent(life, "stop");
    checkPrefixCounters(life, this.parts.recorder, "before a stop");
    life.services = undefined;
    const { server } = life;
    life.server = undefined;
    try {
      await server.stop();
    } catch (error) {
      this.onEnded(life, "fatal", error);
    }
    if (life.isOver) return;
    this.end(life);
    this.disk.kill();
    this.restartAfter(around(this.random, 1000));
  }

  pause(ms: number): void {
    const { life } = this;
    if (life === undefined) return;
    const { world, recorder } = this.parts;
    recorder.memberEvent(life, "pause", `${Math.round(ms)} ms`);
    life.busyUntil = Math.max(life.busyUntil, world.now + ms);
  }

  restartAfter(ms: number): void {
    this.parts.world.after(ms, EventKind.Host, () => this.start());
  }

  retire(): void {
    this.isRetired = true;
    if (this.life !== undefined) this.crash("crash", "removed");
  }

  describe(): string {
    const { life } = this;
    if (life === undefined) return `m${this.place} down`;
    return `m${this.place} ${life.server?.replica.node.describe() ?? "starting"}`;
  }

  /** Returns what the peer port serves at `/members/auto-join`, or undefined if it does not respond. */
  autoJoinReport(): string | undefined {
    return this.server?.peerHost.autoJoinReport?.();
  }

  protected loggerOf(life: Life): Logger {
    const { world } = this.parts;
    return world.trace.isVerbose ? new TraceLogger(world, life) : SILENT;
  }

  protected boot(_life: Life, options: HostBootOptions): Promise<Booted> {
    return boot(options);
  }

  protected onReady(life: Life): void {
    this.parts.recorder.memberEvent(life, "ready");
  }

  private onStarted(life: Life, server: Server): void {
    if (life.isOver) return;
    const { recorder } = this.parts;
    life.server = server;
    life.startedMs = this.parts.world.now;
    life.appliedIndex = server.replica.appliedIndex;
    recorder.started(life);
    checkPrefixCounters(life, recorder, "after a start");
    recorder.countShortcuts(life);
    server.start({ flush: () => {} });
    server.ready().then(
      () => {
        if (life.isOver || life.server === undefined) return;
        life.services = server.services;
        server.services.health.setServing(true);
        this.onReady(life);
      },
      (error: unknown) => {
        // The member stopped before it was ready. `onEnded` or `stop` has recorded that.
        this.parts.world.say(() => `m${this.place} never became ready: ${String(error)}`);
      },
    );
  }

  protected onEnded(life: Life, kind: "fatal" | "start failed", error: unknown): void {
    if (life.isOver) return;
    const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    const fields = error instanceof Panic ? ` ${describeFields(error.fields)}` : "";
    const { recorder } = this.parts;
    if (error instanceof RemovedError) {
      recorder.memberEvent(life, "removed");
      this.end(life);
      this.isRetired = true;
      return;
    }
    if (error instanceof LostDataError) {
      recorder.memberEvent(life, "refused", text);
      this.end(life);
      this.isRetired = true;
      this.isRejected = true;
      return;
    }
    recorder.memberEvent(life, kind, text + fields);
    if (!life.diskFailed) {
      const stack = error instanceof Error ? error.stack : undefined;
      recorder.violate("unexpected end", `m${this.place} ${kind}: ${text}${fields}`, stack);
    }
    this.end(life);
    // After a disk failure the whole machine may restart.
    if (life.diskFailed && this.random.below(2) === 0) this.disk.losePower();
    else this.disk.kill();
    this.restartAfter(RESTART_MS);
  }

  private end(life: Life): void {
    life.end();
    life.server = undefined;
    life.services = undefined;
    this.life = undefined;
  }
}

function describeFields(fields: Readonly<Record<string, unknown>>): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(" ");
}
