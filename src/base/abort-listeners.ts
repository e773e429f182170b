// Lets many calls listen to one AbortSignal cheaply. Node scans a signal's existing listeners each time one
// is added, which takes quadratic time: about a second for ten thousand concurrent calls. This file registers
// a single listener per signal and dispatches to a Set of callbacks.

class AbortListeners {
  private readonly callbacks = new Set<() => void>();
  private readonly onAbort = (): void => {
    for (const callback of this.callbacks) callback();
  };

  constructor(private readonly signal: AbortSignal) {
    signal.addEventListener("abort", this.onAbort, { once: true });
  }

  add(callback: () => void): void {
    this.callbacks.add(callback);
  }

  /** Removes a callback. After the last one, it also removes the listener from the signal. */
  remove(callback: () => void): void {
    if (!this.callbacks.delete(callback) || this.callbacks.size > 0) return;
    this.signal.removeEventListener("abort", this.onAbort);
    LISTENERS.delete(this.signal);
  }
}

const LISTENERS = new WeakMap<AbortSignal, AbortListeners>();

/**
 * Calls `callback` when `signal` is aborted, but not if it has already been aborted. Returns a function that
 * stops listening.
 */
export function listenForAbort(signal: AbortSignal, callback: () => void): () => void {
  const listeners = LISTENERS.get(signal) ?? new AbortListeners(signal);
  LISTENERS.set(signal, listeners);
  listeners.add(callback);
  return () => listeners.remove(callback);
}

/**
 * Settles like `work`, but rejects as soon as `signal` is aborted. That does not cancel `work`.
 * @param errorOf returns the error for that case. By default it is the signal's reason.
 */
export function unlessAborted<T>(
  work: Promise<T>,
  signal: AbortSignal | undefined,
  errorOf = (aborted: AbortSignal): unknown => aborted.reason,
): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(errorOf(signal));
    if (signal.aborted) abort();
    work.then(resolve, reject).finally(listenForAbort(signal, abort));
  });
}
