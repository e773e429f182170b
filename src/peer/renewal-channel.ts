// Exchanges batches of lease renewals with one member, as frames on the two message streams that are open anyway.
// An HTTP request costs both members many times the CPU time of the renewals in it.
//
// A frame is a link heartbeat (message-stream.ts) with these further fields:
//
//   field     request                  response
//   index     its number               0
//   commit    0                        the number of the request
//   context   a varint per lease ID    a varint per lease: its TTL + 1, or 0 if it needs a request of its own
//   reject    false                    true if the member cannot renew as the leader

import { Panic, type Timer, WireReader, WireWriter } from "#base";
import { ErrNotLeader, ErrTimeout, MessageType, type Outcome, RaftMessage } from "#proto";
import { ASK_MS_MAX, LEASE_BODY_BYTES_MAX } from "./limits.js";
import type { PeerParts } from "./peer-parts.js";
import type { BatchTtls } from "./ports.js";
import { decoded } from "./request-handlers.js";

const NO_RESPONSE = { ok: false, error: ErrTimeout } as const;

interface Pending {
  readonly resolve: (outcome: Outcome<BatchTtls>) => void;
  readonly timer: Timer;
}

export class RenewalChannel {
  private readonly pending = new Map<number, Pending>();
  /** It starts at random, because a response to the previous process can arrive after a restart. */
  private lastNumber = Math.floor(Math.random() * 2 ** 48);

  /** @param send writes a frame to the member, and returns false if it was dropped */
  constructor(
    private readonly send: (frame: RaftMessage) => boolean,
    private readonly parts: Pick<PeerParts, "clock" | "host" | "logger">,
  ) {}

  renewLeases(ids: readonly bigint[]): Promise<Outcome<BatchTtls>> {
    const number = ++this.lastNumber;
    const request = frameOf(ids);
    request.index = number;
    return new Promise((resolve) => {
      if (!this.send(request)) return resolve(NO_RESPONSE);
      const timer = this.parts.clock.setTimer(ASK_MS_MAX, () => this.settle(number, NO_RESPONSE));
      this.pending.set(number, { resolve, timer });
    });
  }

  /** Handles a frame from the member, and returns false if it is malformed. */
  onFrame({ index, commit, context, reject }: RaftMessage): boolean {
    const numbers = context.length > LEASE_BODY_BYTES_MAX ? undefined : decoded(() => numbersIn(context));
    if (numbers === undefined) return false;
    if (index > 0) this.respond(index, numbers).catch((error: unknown) => this.onFailure(error));
    else if (reject) this.settle(commit, { ok: false, error: ErrNotLeader });
    else this.settle(commit, { ok: true, value: numbers.map((n) => (n > 0n ? Number(n) - 1 : undefined)) });
    return true;
  }

  /** Fails the requests in flight, so that they are retried at once: a stream has ended, and may have lost frames. */
  onStreamLost(): void {
    for (const number of this.pending.keys()) this.settle(number, NO_RESPONSE);
  }

  private async respond(number: number, ids: readonly bigint[]): Promise<void> {
    const outcome = await this.parts.host.renewLeases(ids);
    const response = frameOf(outcome.ok ? outcome.value.map((ttl = -1) => BigInt(ttl + 1)) : []);
    response.commit = number;
    response.reject = !outcome.ok;
    this.send(response);
  }

  private onFailure(error: unknown): void {
    if (error instanceof Panic) this.parts.host.onPanic(error);
    else this.parts.logger.warn("failed to renew the leases that a peer has forwarded", { error });
  }

  private settle(number: number, outcome: Outcome<BatchTtls>): void {
    const pending = this.pending.get(number);
    this.pending.delete(number);
    this.parts.clock.clearTimer(pending?.timer);
    pending?.resolve(outcome);
  }
}

function frameOf(numbers: readonly bigint[]): RaftMessage {
  const out = new WireWriter(32);
  for (const number of numbers) out.bigint(number);
  const frame = new RaftMessage(MessageType.Heartbeat);
  frame.context = out.view();
  return frame;
}

function numbersIn(bytes: Uint8Array): bigint[] {
  const numbers: bigint[] = [];
  for (const reader = new WireReader(bytes); !reader.done;) numbers.push(reader.bigInt64());
  return numbers;
}
