// The disk of a simulated machine: an in-memory disk (FaultyDisk) whose operations take virtual time, and
// which can be made to slow down, hang, fail or lose power. Its content outlives the process. Each process
// gets a new FaultyDisk over that content, so that an earlier one can no longer write to it.

import type { AsyncFile, Disk, SeededRandom } from "#base";
import { DirectFile } from "#storage";
import { type DiskOperation, type DiskPlan, FaultyDisk } from "./disk/faulty-disk.js";
import { EventKind } from "./event-queue.js";
import type { Life } from "./life.js";
import type { World } from "./world.js";

/** Duration of operations in milliseconds. */
export interface DiskSpeed {
  readonly writeMs: number;
  readonly syncMs: number;
}

/** The next fault. */
export interface DiskFault {
  /** Number of operations until the fault happens; 1 is the next operation. */
  countdown: number;
  readonly kind: "EIO" | "ENOSPC" | "crash" | "power loss";
  /** The fault repeats until it is removed. */
  readonly lasts: boolean;
  /** Only operations below this directory count. */
  readonly directory?: string;
}

export class SimDisk {
  pages = new FaultyDisk();
  /** Milliseconds added to each fsync while the disk is slow. */
  slowSyncMs = 0;
  /** No fsync is delayed beyond this time, at which all faults end. */
  slowUntil = 0;
  /** No operation that changes the disk completes before this time, as on a frozen file system. */
  hungUntil = 0;
  fault: DiskFault | undefined;
  operations = 0;

  constructor(
    private readonly world: World,
    private readonly speed: DiskSpeed,
    private readonly random: SeededRandom,
    private readonly crash: (kind: "crash" | "power loss", detail: string) => void,
  ) {}

  /** Opens the disk for a new life. */
  open(life: Life): Disk {
    const { pages } = this;
    pages.wallTime = () => life.clock.wallTime();
    pages.plan = (operation) => this.plan(operation, life);
    // The production WAL writer, so that its rewritten blocks and its padding meet power losses too.
    const openDirect = async (path: string): Promise<AsyncFile> =>
      new DirectFile(await pages.open(path, "r+"), withDsync(await pages.open(path, "r+")));
    return Object.assign(pages, { openDirect });
  }

  /** Ends a killed process. What it wrote stays in the page cache. */
  kill(): void {
    this.pages = this.pages.kill();
  }

  /** Cuts the power. Each page that was not fsynced survives or is lost at random. */
  losePower(): void {
    this.pages = this.pages.crash(this.random);
  }

  /** Removes all data, as a new disk does. */
  wipe(): void {
    this.pages = new FaultyDisk();
  }

  private plan(operation: DiskOperation, life: Life): DiskPlan {
    this.operations++;
    if (life.isOver) return {};
    const fail = this.strike(operation, life);
    const hungMs = changesDisk(operation) ? Math.max(0, this.hungUntil - this.world.now) : 0;
    const took = hungMs + this.duration(operation);
    if (operation.isSync) {
      life.busyUntil = Math.max(life.busyUntil, this.world.now) + took;
      return fail === undefined ? {} : { fail };
    }
    const delay = (complete: () => void): void => {
      this.world.after(took, EventKind.Disk, complete, life);
    };
    return fail === undefined ? { delay } : { fail, delay };
  }

  private strike(operation: DiskOperation, life: Life): string | undefined {
    const { fault } = this;
    if (fault === undefined) return undefined;
    if (fault.kind === "ENOSPC" && !needsSpace(operation)) return undefined;
    const isCrash = fault.kind === "crash" || fault.kind === "power loss";
    if (isCrash && !changesDisk(operation)) return undefined;
    if (!operation.path.startsWith(fault.directory ?? "")) return undefined;
    if (fault.countdown > 1) {
      fault.countdown--;
      return undefined;
    }
    if (!fault.lasts) this.fault = undefined;
    if (isCrash) {
      this.world.say(() => `m${life.place} loses power in ${operation.kind} ${operation.path}`);
      this.crash(fault.kind, `in ${operation.kind} ${operation.path}`);
      return undefined;
    }
    life.diskFailed = true;
    this.world.say(() => `m${life.place} ${fault.kind} in ${operation.kind} ${operation.path}`);
    return fault.kind;
  }

  private duration(operation: DiskOperation): number {
    const spread = 0.5 + this.random.float();
    switch (operation.kind) {
      case "sync":
      case "datasync":
      case "syncdir":
        return (
          this.speed.syncMs * spread + Math.min(this.slowSyncMs, Math.max(0, this.slowUntil - this.world.now))
        );
      default:
        return this.speed.writeMs * spread;
    }
  }
}

/** The file as if it were opened with O_DSYNC. The power can fail between a write and its fsync. */
function withDsync(file: AsyncFile): Pick<AsyncFile, "write" | "close"> {
  return {
    write: (position, bytes) => file.write(position, bytes).then(() => file.datasync()),
    close: () => file.close(),
  };
}

function needsSpace(operation: DiskOperation): boolean {
  return operation.kind === "write" || operation.kind === "open" || operation.kind === "mkdir";
}

/** A crash between two reads is like one before the next change. */
function changesDisk({ kind }: DiskOperation): boolean {
  return kind !== "read" && kind !== "stat" && kind !== "list";
}
