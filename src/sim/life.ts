// A "life" is one run of a simulated member's process, from its start to its stop or crash. When it is over,
// its timers, disk operations and incoming messages are dropped, so any of its code that still runs has no
// effect.
//
// This file imports neither the world nor the host, because both of them import it.

import type { Clock, Panic } from "#base";
import type { MemberId } from "#proto";
import type { Configuration } from "#raft";
import type { Server, Services } from "#server";

export class Life {
  readonly clock: Clock;
  isOver = false;
  /** Time from which the member exchanged messages with others. */
  startedMs = 0;
  /** The process does nothing before this time, because it is paused or makes a long synchronous call. */
  busyUntil = 0;
  /** A disk failure was injected, so this life may end by itself. */
  diskFailed = false;
  server: Server | undefined;
  /** Set while the member serves clients. */
  services: Services | undefined;
  /** Called at the end of the life, for example to break connections. */
  readonly onOver: (() => void)[] = [];
  /** State of the checks after each step. */
  seenTerm = 0;
  seenCommit = 0;
  seenLast = 0;
  seenImmediateReads = 0;
  ledTerm = 0;
  wasLeader = false;
  appliedIndex = 0;
  /** Configurations in force since the last step, in order. */
  configurations: Configuration[] = [];

  constructor(
    /** The place and the ID of the machine. */
    readonly place: number,
    /** With --auto-join it is known only when the files are open. */
    public memberId: MemberId,
    /** Number of this life; the member's first one is 1. */
    readonly number: number,
    clockOf: (life: Life) => Clock,
    /** Ends the process because of an error in one of its events, as in production. */
    readonly onPanic: (panic: Panic) => void,
  ) {
    this.clock = clockOf(this);
  }

  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    for (const callback of this.onOver) callback();
  }
}
