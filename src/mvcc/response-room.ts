// Keeps the response of a transaction or delete within gRPC's limit and the free memory, while it is built.
//
// A response is in memory once. A buffer that doubled would leave as much garbage again, so a long response moves
// to a buffer of its estimated size, which takes memory only as far as it is filled.

import type { FreeMemory } from "#base";
import { type Steps, WireWriter } from "#base";
import { messageTooLarge, type RequestOp, type RpcError } from "#proto";
import { CLAIM_STEP_BYTES, GrowingClaim } from "./free-memory.js";
import type { WriteLimits } from "./limits.js";

/** The buffer is this many times as large as the estimate, which rests on samples. */
const ESTIMATE_MARGIN = 1.25;

export class ResponseRoom {
  /** Where the response begins in the output buffer, and the size that it may reach. */
  private start = 0;
  private bytesMax = 0;
  /** The size of the response at the last `extend`. */
  private extendedBytes = 0;
  private request: RequestOp = undefined;
  private readonly claim: GrowingClaim;

  /** @param estimate returns the expected size of a response. It is called only for a long one. */
  constructor(
    memory: FreeMemory,
    private readonly limits: WriteLimits,
    private readonly estimate: (request: RequestOp) => number,
  ) {
    // What could be written can be read.
    this.claim = new GrowingClaim(memory, limits.valueBytes + CLAIM_STEP_BYTES);
  }

  begin(out: WireWriter, request: RequestOp): void {
    this.start = out.length;
    this.bytesMax = this.limits.builtBytes;
    this.extendedBytes = 0;
    this.request = request;
    this.claim.reset();
  }

  /** Returns how many bytes may still be added. It is negative if the response is already too large. */
  left(out: WireWriter): number {
    return this.bytesMax - (out.length - this.start);
  }

  /** Whether `extend` must run before the response grows further. */
  isShort(out: WireWriter): boolean {
    return out.length - this.start - this.extendedBytes > CLAIM_STEP_BYTES && this.left(out) >= 0;
  }

  /** Claims memory for the next part of the response. If that is denied, `left` becomes negative. */
  *extend(out: WireWriter): Steps {
    const { claim, extendedBytes, limits } = this;
    const bytes = out.length - this.start;
    // The next call comes after a step of a range at the latest, which ends with a whole value.
    const nextBytes = 2 * CLAIM_STEP_BYTES + limits.valueBytes;
    const mustMove = out.length + nextBytes > out.buf.length;
    claim.use(bytes - extendedBytes + (mustMove && extendedBytes > 0 ? bytes : 0));
    this.extendedBytes = bytes;
    while (claim.renew() === "unmeasured") yield;
    if (claim.renew() === "denied") this.bytesMax = extendedBytes;
    else if (mustMove) {
      const expectedBytes = Math.min(this.estimate(this.request), limits.responseBytes) * ESTIMATE_MARGIN;
      const larger = new WireWriter(Math.ceil(Math.max(expectedBytes, 2 * out.length)) + nextBytes);
      larger.raw(out.view());
      out.buf = larger.buf;
    }
  }

  /** If the response is too large, discards it and returns the error to send instead. Writes remain in effect. */
  end(out: WireWriter): RpcError | undefined {
    this.request = undefined;
    if (this.left(out) >= 0) return undefined;
    const error = messageTooLarge(out.length - this.start, this.bytesMax);
    out.length = this.start;
    return error;
  }
}
