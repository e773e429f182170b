// The one way in which the web console loads anything. A resource runs its `load` function, retries it, and
// runs it again whenever its result may have become old. Its state says whether the value is current, so a view
// only has to draw that state, and recovers by itself.

import { effect, type Signal, signal } from "@preact/signals";
import { isTransient } from "./errors.js";
import { hasUserJustActed, pace, pause } from "./pace.js";

export interface Loading<T> {
  readonly signal: AbortSignal;
  /** Publishes a value before `load` has returned. A watch calls this for each change, and never returns. */
  readonly show: (value: T) => void;
  readonly previous: T | undefined;
}

export type Load<T> = (loading: Loading<T>) => Promise<T>;

/**
 * - once: the result does not change, such as a past revision, or says when it was read, such as a search
 * - watch: `load` follows the changes itself. It is stopped in a hidden tab, because browsers allow few connections.
 * - a number: the milliseconds between two loads. It also loads again after a write.
 */
export type Refresh = "once" | "watch" | number;

export interface State<T> {
  readonly value?: T | undefined;
  /** Why the last load failed. If there is also a value, then that is out of date. */
  readonly error?: unknown;
}

const RETRY_MS = 2000;

/** Increases when the connection, the leader or a member's process has changed, so that anything may be old. */
export const epoch = signal(0);
/** Increases when this page may have changed the cluster. */
export const writes = signal(0);
export const isHidden = signal(false);

export class Resource<T> {
  readonly state: Signal<State<T>> = signal({});
  private attempt = new AbortController();

  /** @param isHeartbeat whether this resource determines `epoch`. It then does not follow that. */
  constructor(
    private readonly load: Load<T>,
    private readonly refresh: Refresh,
    private readonly isHeartbeat = false,
  ) {}

  /** Starts loading. @returns a function that stops it */
  start(): () => void {
    const life = new AbortController();
    const { refresh } = this;
    const unsubscribes = [
      onChange(epoch, () => {
        if (!this.isHeartbeat && (refresh !== "once" || this.state.peek().error !== undefined)) this.reload();
      }),
      onChange(writes, () => typeof refresh === "number" && this.reload()),
      onChange(isHidden, () => refresh !== "once" && this.reload()),
    ];
    void this.run(life.signal);
    return () => {
      for (const unsubscribe of unsubscribes) unsubscribe();
      life.abort();
      this.attempt.abort();
    };
  }

  /** Cancels a load that is in progress, and loads again. The value stays until then. */
  reload(): void {
    this.attempt.abort();
  }

  private async run(life: AbortSignal): Promise<void> {
    for (let isFirst = true; !life.aborted; isFirst = false) {
      const isScheduled = !isFirst && !this.attempt.signal.aborted;
      this.attempt = new AbortController();
      const { signal } = this.attempt;
      // A refresh can also start or reload a resource, so that alone does not show that the user is waiting.
      if (isScheduled || !hasUserJustActed()) pace(signal);
      // A tab that was opened in the background loads once, so that it is not empty when it is first shown.
      const isResting = isHidden.peek() && this.refresh !== "once" && (!isFirst || this.refresh === "watch");
      await pause(isResting ? Number.POSITIVE_INFINITY : await this.loadOnce(signal), signal);
    }
  }

  /** @returns the milliseconds until the next load */
  private async loadOnce(signal: AbortSignal): Promise<number> {
    const show = (value: T): void => {
      if (!signal.aborted) this.state.value = { value };
    };
    try {
      show(await this.load({ signal, show, previous: this.state.peek().value }));
    } catch (error) {
      const isPassing = isTransient(error);
      // After a denial, for example, the old value must not stay on the screen.
      if (!signal.aborted)
        this.state.value = { value: isPassing ? this.state.peek().value : undefined, error };
      if (isPassing) return RETRY_MS;
    }
    return typeof this.refresh === "number" ? this.refresh : Number.POSITIVE_INFINITY;
  }
}

/** Calls `react` at each later change of a signal. @returns a function that ends this */
export function onChange<T>(source: { readonly value: T }, react: () => unknown): () => void {
  let last = source.value;
  return effect(() => {
    if (source.value === last) return;
    last = source.value;
    queueMicrotask(react);
  });
}
