// The orderly end of a client, in two steps. First workers stop claiming jobs, leaderships and registrations end,
// and the running jobs drain. Then the remaining jobs and the locks, which jobs may use, are interrupted.
//
// Each recipe releases its own keys once the application's function has returned. The shutdown itself releases
// nothing, so it cannot hand over what is still in use: such keys stay until their lease expires.

import { getOrCreate, sharedByCopies, withDeadline } from "#base";
import { mustBe } from "./check.js";
import { checkOptions, type OptionNames } from "./options.js";
import { warnOnce } from "./warn-once.js";
import { GLOBAL_TIMERS, linkedSignal } from "./within.js";

/** The options of `client.shutdown`. */
export interface ShutdownOptions {
  /**
   * How long running jobs may take to finish, and how long the shutdown waits for the functions of locks and
   * elections. Default: 5 s.
   */
  graceMs?: number | undefined;
}

const SHUTDOWN_OPTIONS: OptionNames<ShutdownOptions> = { graceMs: true };

/** With `STOP_MS_MIN`, this fits into the ten seconds that Docker waits before it kills. */
const GRACE_MS = 5000;
/** The time that a function has to react to its signal, even if the grace period is over. */
const STOP_MS_MIN = 2000;
/** The same for the holder of a lock without a function. It is shorter, because some holders never unlock. */
const UNLOCK_MS = 500;

const SHUTDOWNS = sharedByCopies("shutdowns", () => new WeakMap<object, Shutdown>());

/** @throws TypeError for a misspelt option or an invalid value */
export function graceOf(options: ShutdownOptions): number {
  checkOptions(options, SHUTDOWN_OPTIONS, "shutdown");
  const { graceMs = GRACE_MS } = options;
  if (typeof graceMs === "number" && graceMs >= 0) return graceMs;
  throw mustBe("graceMs", "a number of milliseconds, 0 or more", graceMs);
}

export class Shutdown {
  private readonly beginning = new AbortController();
  private readonly interruption = new AbortController();
  /** Each promise of these three sets resolves when its worker, recipe or release has ended. */
  private readonly workers = new Set<Promise<void>>();
  private readonly recipes = new Set<Promise<void>>();
  private readonly releases = new Set<Promise<void>>();
  private draining: Promise<void> | undefined;

  static of(client: object): Shutdown {
    return getOrCreate(SHUTDOWNS, client, () => new Shutdown());
  }

  /** Aborted when the shutdown begins. */
  get begun(): AbortSignal {
    return this.beginning.signal;
  }

  /** Aborted when the workers have stopped, or the grace period is over. */
  get interrupted(): AbortSignal {
    return this.interruption.signal;
  }

  /** Whether `error` is what a call throws when this shutdown has aborted its signal. */
  hasCaused(error: unknown): boolean {
    const { aborted, reason } = this.begun;
    return aborted && (error === reason || (error as Error | undefined)?.cause === reason);
  }

  /** Delays the interruption, within the grace period, until the returned function is called. */
  enterWorker(): () => void {
    return pendingIn(this.workers);
  }

  /** Makes a shutdown wait, for a limited time, until the returned function is called. */
  enter(): () => void {
    return pendingIn(this.recipes);
  }

  /** Makes a shutdown wait briefly for the holder of a lock to begin its release. */
  awaitUnlock(isUnlocking: Promise<void>): void {
    void withDeadline(isUnlocking, GLOBAL_TIMERS, UNLOCK_MS).then(this.enter());
  }

  /** Makes a shutdown wait for a release even after its grace period. The release must have its own deadline. */
  enterRelease(): () => void {
    return pendingIn(this.releases);
  }

  /** Runs a recipe that a shutdown waits for. Its signal is aborted by `signal`, and at the given `step`. */
  async cover<T>(
    signal: AbortSignal | undefined,
    recipe: (signal: AbortSignal) => Promise<T>,
    step: AbortSignal = this.begun,
  ): Promise<T> {
    const linked = linkedSignal(signal, step);
    const leave = this.enter();
    try {
      return await recipe(linked.signal);
    } finally {
      linked.stopListening();
      leave();
    }
  }

  /** Asks all recipes to stop, and waits for them. A second call joins the first, and cannot cut it short. */
  drain(graceMs: number): Promise<void> {
    this.draining ??= this.stopRecipes(graceMs);
    return this.draining;
  }

  private async stopRecipes(graceMs: number): Promise<void> {
    const reason = new DOMException("the client is shutting down", "AbortError");
    const deadline = performance.now() + graceMs;
    this.beginning.abort(reason);
    await withDeadline(emptied(this.workers), GLOBAL_TIMERS, graceMs);
    this.interruption.abort(reason);
    const stopMs = Math.max(deadline - performance.now(), STOP_MS_MIN);
    await withDeadline(emptied(this.recipes), GLOBAL_TIMERS, stopMs);
    await Promise.all(this.releases);
    // A recipe ends in the same turn of the event loop as its release.
    await withDeadline(emptied(this.recipes), GLOBAL_TIMERS, 0, () =>
      warnOnce(
        "ETCD_SHUTDOWN_TIMEOUT",
        `etcd-ts has shut down while a lock, a leadership or a job was still in use after ${graceMs} ms. Others get it when its TTL has passed. Stop its work when its signal is aborted, or raise graceMs.`,
      ),
    );
  }
}

/** Adds a promise to the set. Returns the function that removes and resolves it. */
function pendingIn(set: Set<Promise<void>>): () => void {
  let resolve = (): void => {};
  const pending = new Promise<void>((settle) => {
    resolve = settle;
  });
  set.add(pending);
  return () => {
    set.delete(pending);
    resolve();
  };
}

async function emptied(set: Set<Promise<void>>): Promise<void> {
  while (set.size > 0) await Promise.all(set);
}
