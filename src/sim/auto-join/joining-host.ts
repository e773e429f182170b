// A machine whose member starts through the production `Joiner`. Unlike other machines it keeps its address
// while its member ID changes, and its --initial-cluster can change between two starts.

import { ConfigError } from "#config";
import { type Booted, type Identity, Joiner, LostDataError, RemovedError, RivalError } from "#server";
import { Host, type HostBootOptions, type HostParts } from "../host.js";
import type { Life } from "../life.js";

const RESTART_MS = 1000;

export class JoiningHost extends Host {
  /** The places that the next process lists. */
  list: readonly number[] = [];
  /** True if the backup location has a backup. */
  hasBackup = false;
  /** If false, the member starts as in etcd. */
  hasAutoJoin = true;
  /** Called when a process has opened its files, before it takes part in Raft. */
  onBooted: (life: Life, booted: Booted) => void = () => {};
  protected joiner: Joiner | undefined;
  private isWaiting = false;
  /** What the last process passes on to the next. In production both are attempts of one process. */
  private outdated: Identity | undefined;

  /** @param listText formats a list of places as --initial-cluster */
  constructor(
    parts: HostParts,
    private readonly listText: (places: readonly number[]) => string,
  ) {
    super(parts);
  }

  override autoJoinReport(): string | undefined {
    if (this.life === undefined) return undefined;
    return super.autoJoinReport() ?? (this.isWaiting ? this.joiner?.report() : undefined);
  }

  onPeerTraffic(isAddressed = true): void {
    if (this.isWaiting) this.joiner?.onPeerTraffic(isAddressed);
  }

  /** Restarts the process, unless the machine is off. */
  restart(reason: string, afterMs: number): void {
    this.outdated = undefined;
    this.crash("crash", reason, afterMs);
  }

  override start(): void {
    if (this.life === undefined)
      this.config = { ...this.config, autoJoin: this.hasAutoJoin, initialCluster: this.listText(this.list) };
    super.start();
  }

  protected override async boot(life: Life, options: HostBootOptions): Promise<Booted> {
    const { disk, ask } = options;
    const findBackup = async (): Promise<string | undefined> => (this.hasBackup ? "restore" : undefined);
    const onWaiting = (): void => {
      if (!life.isOver) this.isWaiting = true;
    };
    const joiner = new Joiner({ disk, ask, findBackup, onWaiting }, options, this.outdated);
    this.joiner = this.hasAutoJoin ? joiner : undefined;
    this.isWaiting = false;
    this.outdated = undefined;
    const booted = await (this.joiner?.boot(options) ?? super.boot(life, options));
    if (life.isOver) return booted;
    this.onBooted(life, booted);
    this.memberId = booted.localId;
    life.memberId = booted.localId;
    return booted;
  }

  protected override onReady(life: Life): void {
    super.onReady(life);
    this.joiner?.onReady().catch((error: unknown) => this.onEnded(life, "fatal", error));
  }

  protected override onEnded(life: Life, kind: "fatal" | "start failed", error: unknown): void {
    if (life.isOver) return;
    // A member refuses to start beside backups, and without data if it is not in its own list.
    const isRejection =
      error instanceof ConfigError && /there are backups|find local name/.test(error.message);
    const isStop =
      error instanceof RemovedError || error instanceof LostDataError || error instanceof RivalError;
    if (!(isRejection || isStop)) return super.onEnded(life, kind, error);
    const outdated = life.services === undefined ? this.joiner?.outdatedBy(error) : undefined;
    this.restart(error.message, outdated === undefined ? RESTART_MS : 1);
    this.outdated = outdated;
  }
}
