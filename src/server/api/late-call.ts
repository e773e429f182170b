// Holds a call whose handler runs later, because its client is throttled or this member must catch up first.
// It also holds the messages of a stream, in order, until the handler runs and whenever the leader lags.

import { copyBytes, errorText, Panic, Ring } from "#base";
import { ErrRequestTooManyRequests, type RpcError, StatusCode } from "#proto";
import { ReadWaiter } from "#replica";
import type { CallObserver } from "#rpc";
import type { Scheduler } from "../clients/scheduler.js";
import type { LeaderLag, Need } from "../leader-lag.js";
import { LATE_BYTES_MAX, LATE_MESSAGE_BYTES, LATE_MESSAGES_PER_TURN } from "../limits.js";
import { failWith, resume, type Unauthorized } from "./call.js";
import { metadataOf } from "./client-metadata.js";

export class LateCall extends ReadWaiter implements CallObserver {
  /** A call is "holding" from the first message that must wait until all have been handled. */
  private state: "not begun" | "holding" | "flowing" | "over" = "not begun";
  private observer: CallObserver | undefined;
  /** Each with the log index that it waits for. */
  private readonly held = new Ring<{ readonly message: Uint8Array; readonly index: number }>(2);
  private heldBytes = 0;
  private isHalfClosed = false;

  /**
   * @param begin runs the handler, and returns its observer of the call
   * @param needs what each message depends on
   */
  constructor(
    private readonly call: Unauthorized<unknown>,
    private readonly begin: () => CallObserver | undefined,
    private readonly lag: Pick<LeaderLag, "isAwaited" | "neededIndex" | "wait">,
    private readonly needs: Need,
    private readonly scheduler?: Pick<Scheduler, "afterResponse">,
  ) {
    super();
    this.requiresLeader = metadataOf(call).requiresLeader;
  }

  override get isAbandoned(): boolean {
    return this.call.cancelled;
  }

  get backlogBytes(): number {
    return this.heldBytes + (this.observer?.backlogBytes ?? 0);
  }

  onReady(): void {
    resume(this.call, () => {
      try {
        this.proceed();
      } catch (error) {
        // The RPC server fails a call whose handler throws, but the replica may call this one instead.
        if (error instanceof Panic) throw error;
        this.call.fail(StatusCode.Internal, errorText(error));
        this.onCancel();
      }
      this.scheduler?.afterResponse();
    });
  }

  /** Runs the handler if it has not run, and passes it one turn's worth of the messages that need not wait. */
  proceed(): void {
    const { held, lag } = this;
    if (this.state === "not begun") {
      this.state = "holding";
      this.observer = this.begin();
    }
    for (let count = 0; held.length > 0; count++) {
      const { message, index } = held.peek()!;
      if (lag.isAwaited(index)) return lag.wait(index, this);
      if (count === LATE_MESSAGES_PER_TURN) return this.onReady();
      held.shift();
      this.heldBytes -= LATE_MESSAGE_BYTES + message.length;
      this.observer?.onMessage?.(message);
    }
    if (this.state === "over") return;
    this.state = "flowing";
    if (this.isHalfClosed) this.observer?.onHalfClose?.();
  }

  onFailed(error: RpcError): void {
    if (this.state === "over") return;
    this.onCancel();
    if (!this.call.cancelled) failWith(this.call, error);
  }

  onMessage(message: Uint8Array): void {
    if (this.state === "over") return;
    const index = this.lag.neededIndex(this.needs);
    if (this.state === "flowing") {
      if (index === 0) return this.observer?.onMessage?.(message);
      this.state = "holding";
      this.lag.wait(index, this);
    }
    if (this.heldBytes >= LATE_BYTES_MAX) return this.onFailed(ErrRequestTooManyRequests);
    this.held.push({ message: copyBytes(message), index });
    this.heldBytes += LATE_MESSAGE_BYTES + message.length;
  }

  onHalfClose(): void {
    this.isHalfClosed = true;
    if (this.state === "flowing") this.observer?.onHalfClose?.();
  }

  onCancel(): void {
    this.state = "over";
    this.held.clear();
    this.heldBytes = 0;
    this.observer?.onCancel?.();
  }

  onDrain(): void {
    this.observer?.onDrain?.();
  }
}
