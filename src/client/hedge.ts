// Hedging: a call whose member seems silent gets one more attempt elsewhere, and takes the first response.
// The earlier attempt stays in flight, so a wrong suspicion costs some traffic, but never a transfer's progress.

import { onAbort, whenAborted } from "./within.js";

/** One attempt of a unary call, as its link tracks it. */
export interface Attempt {
  resolve(response: Uint8Array): void;
  reject(failure: unknown): void;
  /**
   * What the link does if its member seems silent: ask for another attempt, wait for the response in any case,
   * or fail the attempt when it abandons the connection.
   */
  onSilence: "hedge" | "wait" | "fail";
}

/** A link rejects with this to ask for another attempt. */
export class Unanswered {
  /** Resolves when the attempt ends. Its failure is ignored, because the latest attempt decides about errors. */
  readonly response: Promise<Uint8Array | undefined>;
  /** Cancels the request, if it is a write. */
  cancel: (() => void) | undefined;

  /** @param forget makes the link stop waiting for the attempt */
  constructor(
    readonly attempt: Attempt,
    readonly forget: () => void,
  ) {
    attempt.onSilence = "wait";
    this.response = new Promise((resolve) => {
      attempt.resolve = resolve;
      attempt.reject = () => resolve(undefined);
    });
  }
}

/** The unanswered attempts of one call. */
export class Hedge {
  /** The response that one of them has received. */
  private response: Uint8Array | undefined;
  readonly earlier: Unanswered[] = [];
  private readonly over = new AbortController();
  private readonly stopListening: () => void;

  constructor(callerSignal: AbortSignal | undefined) {
    this.stopListening = onAbort(callerSignal, () => this.over.abort(callerSignal?.reason));
  }

  /** The signal of the later attempts. It is aborted when an earlier one has a response. */
  get signal(): AbortSignal {
    return this.over.signal;
  }

  add(unanswered: Unanswered): void {
    this.earlier.push(unanswered);
    void unanswered.response.then((response) => {
      this.response ??= response;
      if (response !== undefined) this.over.abort();
    });
  }

  /**
   * Returns the response of an earlier attempt, after the latest one has failed.
   * @param waits whether to wait for those whose connections are alive
   */
  async outcome(waits: boolean): Promise<Uint8Array | undefined> {
    for (const { attempt } of this.earlier) attempt.onSilence = "fail";
    const ended = Promise.all(this.earlier.map(({ response }) => response));
    if (waits) await Promise.race([ended, whenAborted(this.signal)]);
    return this.response;
  }

  end(): void {
    this.stopListening();
    for (const { cancel, forget } of this.earlier) {
      cancel?.();
      forget();
    }
  }
}
