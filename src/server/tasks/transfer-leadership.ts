// Transfers leadership to a voter that an operator or place-leader.ts has chosen. A transfer is complete when
// this member sees the new leader.

import type { Timer } from "#base";
import type { Environment } from "#config";
import {
  ErrBadLeaderTransferee,
  ErrLeaderTransferTooLong,
  ErrNotLeader,
  type MemberId,
  type RpcError,
} from "#proto";
import { REQUEST_TIMEOUT_MS, type Replica } from "#replica";
import type { BackgroundTask } from "./background-task.js";

interface Transfer {
  readonly to: MemberId;
  readonly resolve: (error: RpcError | undefined) => void;
  readonly timer: Timer;
}

export class TransferLeadership implements BackgroundTask {
  private waiting: Transfer[] = [];

  constructor(
    private readonly replica: Replica,
    private readonly environment: Pick<Environment, "clock" | "logger">,
  ) {}

  get isPending(): boolean {
    return this.waiting.length > 0;
  }

  /** Resolves to undefined once the other member is the leader, or to an error. */
  transfer(to: MemberId, timeoutMs = REQUEST_TIMEOUT_MS): Promise<RpcError | undefined> {
    const { replica } = this;
    const { clock, logger } = this.environment;
    const { localId } = replica;
    if (!replica.isLeader) return Promise.resolve(ErrNotLeader);
    if (!replica.node.confState().voters.includes(to)) return Promise.resolve(ErrBadLeaderTransferee);
    if (to === localId) return Promise.resolve(undefined);
    logger.info("leadership transfer starting", {
      "current-leader-member-id": localId,
      "transferee-member-id": to,
    });
    return new Promise((resolve) => {
      const timer = clock.setTimer(timeoutMs, () => this.end(to, ErrLeaderTransferTooLong));
      this.waiting.push({ to, resolve, timer });
      replica.driver.report((node) => node.transferLeader(to));
    });
  }

  onLeadership(): void {
    const { leader, hasLeader } = this.replica;
    if (!hasLeader) return;
    for (const { to } of [...this.waiting])
      this.end(to, to === leader ? undefined : ErrLeaderTransferTooLong);
  }

  stop(): void {
    for (const { to } of [...this.waiting]) this.end(to, ErrLeaderTransferTooLong);
  }

  private end(to: MemberId, error: RpcError | undefined): void {
    const ended = this.waiting.filter((transfer) => transfer.to === to);
    this.waiting = this.waiting.filter((transfer) => transfer.to !== to);
    for (const { resolve, timer } of ended) {
      this.environment.clock.clearTimer(timer);
      resolve(error);
    }
  }
}
