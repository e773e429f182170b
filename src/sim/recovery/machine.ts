// A machine with --auto-join and backups, whose name, flags and volume can change between two starts. It starts
// its member in the order of embed/etcd.ts, and checks how the member exits:
//
//   healthy member   A member exits by itself only if the operator has done something to it.
//   unexpected end   It then exits with an error that is meant for an operator.

import { Backups, type RecoverPorts } from "#backup";
import { errorText, type Logger, type Random } from "#base";
import { ConfigError, type EtcdConfig } from "#config";
import { RemovedError, type Server } from "#server";
import { JoiningHost } from "../auto-join/joining-host.js";
import type { HostParts } from "../host.js";
import { Life } from "../life.js";
import { VirtualClock } from "../virtual-clock.js";
import type { Write } from "./ledger.js";
import type { Author, BackupLocation } from "./location.js";
import type { Transport } from "./transport.js";
import type { Volume } from "./volume.js";

/** A supervisor waits this long before it restarts a member that has exited. */
const BACKOFF_MS = 4000;

export class Machine extends JoiningHost {
  transport: Transport | undefined;
  location: BackupLocation | undefined;
  /** The backup location is mounted only after the member has started. */
  isLocationLate = false;
  /** The operator has done something after which the member may exit or wait. */
  isDisturbed = false;
  /** What the member has told the operator since the volume was attached: errors, and warnings with a remedy. */
  readonly complaints = new Set<string>();
  /** The last write that it has served from its volume. */
  last: Write | undefined;
  /** The process that serves clients, if there is one. */
  author: Author | undefined;

  constructor(
    parts: HostParts,
    listText: (places: readonly number[]) => string,
    private readonly chance: Random,
  ) {
    super(parts, listText);
    this.isHeldDown = true;
  }

  get name(): string {
    return this.config.name;
  }

  get volume(): Volume {
    return { pages: this.disk.pages, last: this.last };
  }

  /** Changes the flags of the next start. */
  configure(changes: Partial<EtcdConfig>): void {
    this.config = { ...this.config, ...changes };
  }

  turnOn(): void {
    this.isHeldDown = false;
    this.start();
  }

  turnOff(): void {
    this.isHeldDown = true;
    if (this.chance.below(2) === 0) this.crash("power loss");
    this.restart("turned off", 0);
  }

  /** Turns the machine off, and returns the volume that it had. */
  attach({ pages, last }: Volume): Volume {
    this.turnOff();
    const before = this.volume;
    this.disk.pages = pages;
    this.last = last;
    this.complaints.clear();
    return before;
  }

  /** Runs a tool as the process of a machine that is off. `life` is undefined again once it has ended. */
  runTool(tool: (config: EtcdConfig, ports: RecoverPorts) => Promise<void>): void {
    const { plan, questionsOf, world } = this.parts;
    const fail = (error: unknown): void => this.onEnded(life, "fatal", error);
    const clockOf = (self: Life): VirtualClock =>
      new VirtualClock(world, self, 0, 1, () => this.wallOffsetMs);
    const life: Life = new Life(this.place, this.memberId, 0, clockOf, fail);
    this.life = life;
    this.joiner = undefined;
    const ports = {
      disk: this.disk.open(life),
      clock: life.clock,
      random: this.chance,
      logger: this.loggerOf(life),
      ask: questionsOf(life),
      walSegmentBytes: plan.walSegmentBytes,
    };
    tool(this.config, ports).then(() => life.isOver || this.turnOff(), fail);
  }

  override start(): void {
    if (this.life === undefined) {
      this.hasBackup = !this.isLocationLate && (this.location?.backups().length ?? 0) > 0;
      this.author = undefined;
    }
    super.start();
  }

  protected override loggerOf(life: Life): Logger {
    const logger = super.loggerOf(life);
    const noting =
      (level: "warn" | "error"): Logger["warn"] =>
      (message, fields) => {
        const remedy = fields?.["remedy"];
        if (remedy !== undefined && !life.isOver) this.complaints.add(`${message}: ${String(remedy)}`);
        logger[level](message, fields);
      };
    return {
      isEnabled: (level) => logger.isEnabled(level),
      debug: (message, fields) => logger.debug(message, fields),
      info: (message, fields) => logger.info(message, fields),
      warn: noting("warn"),
      error: noting("error"),
    };
  }

  protected override onReady(life: Life): void {
    const { server } = life;
    life.services = undefined;
    if (server !== undefined) this.serve(life, server).catch((error) => this.onEnded(life, "fatal", error));
  }

  protected override onEnded(life: Life, kind: "fatal" | "start failed", error: unknown): void {
    if (life.isOver) return;
    const { recorder } = this.parts;
    const text = errorText(error);
    const stack = error instanceof Error ? error.stack : undefined;
    if (!this.isDisturbed) recorder.violate("healthy member", `m${this.place} exits: ${text}`, stack);
    else if (!(error instanceof ConfigError || error instanceof RemovedError || /remedy/i.test(text)))
      recorder.violate("unexpected end", `m${this.place} ${kind}: ${text}`, stack);
    if (life.services === undefined && this.joiner?.outdatedBy(error) !== undefined)
      return super.onEnded(life, kind, error);
    this.complaints.add(text);
    this.restart(text, BACKOFF_MS);
  }

  private async serve(life: Life, server: Server): Promise<void> {
    const { joiner, location, chance } = this;
    await joiner?.onReady();
    await server.reconciler?.whenServing(joiner?.hasJoined === true);
    if (life.isOver || server.replica.isStopped) return;
    life.services = server.services;
    this.parts.recorder.memberEvent(life, "ready");
    const author = { life, root: undefined };
    this.author = author;
    if (location === undefined) return;
    const ports = { openBucket: () => location.open(author), random: () => chance.uint32() };
    // The remedies of backups that fail are no reason to replace a member.
    Backups.of(this.config, server, life.clock, super.loggerOf(life), ports)?.start(
      server.state.members.list(),
    );
  }
}
