// Implements `client.lock` and `client.lead`, which acquire a distributed lock or win a leader election. They
// manage the lease for the caller and retry through outages. `Hold` monitors the key that was won, and aborts
// a signal as soon as it is lost: the key was deleted, manually or with its lease, or the lease could not be
// renewed in time.

import { ErrLeaseNotFound } from "#proto";
import { type BaseClient, originOf } from "../base-client.js";
import { type BytesLike, checkFunction, mustBe, secondsOf } from "../check.js";
import { canceled, EtcdError } from "../errors.js";
import { checkOptions, type OptionNames } from "../options.js";
import { isOfOtherCluster } from "../origin.js";
import { RELEASE_MS, Shutdown } from "../shutdown.js";
import { warnOnce } from "../warn-once.js";
import { onAbort, whenAborted, within, withTimeout } from "../within.js";
import { describeThrown, guarded } from "./callbacks.js";
import { type Claim, ClaimGoneError, prefixOf, recipeError } from "./claim.js";
import { tryToWin, type Won, win } from "./contest.js";
import { Leadership } from "./election.js";
import { responsesOf } from "./events.js";
import { Lock } from "./mutex.js";
import { isTransient, isTransientOrNoSpace, pause, persist, tidied } from "./persist.js";
import { BaseSession } from "./session.js";

/** The options of `client.lock`, `client.lead` and `client.register`. */
export interface HoldOptions {
  /** Seconds until the key expires after this process has crashed or been partitioned. Default: 10. */
  ttl?: number | undefined;
  /** Aborting this signal cancels the wait for a lock, or ends a leadership or a registration. */
  signal?: AbortSignal | undefined;
  /** Called with every error that is followed by a retry, for example when the cluster is unreachable. */
  onRetry?: ((error: Error) => void) | undefined;
  /** A leadership or a registration has no timeout. Use `signal` to end it. */
  timeoutMs?: undefined;
}

/** Options of `client.lock`. */
export interface LockOptions extends Omit<HoldOptions, "timeoutMs"> {
  /** How long to wait for the lock. It does not limit how long the lock is held. Default: no timeout. */
  timeoutMs?: number | undefined;
  /**
   * With false, `client.lock` returns undefined if the lock is taken, and rejects if the cluster is
   * unavailable, instead of waiting. Default: true.
   */
  wait?: boolean | undefined;
  /**
   * How many callers may hold the lock at once, which makes it a semaphore. All callers must pass the same
   * number. Default: 1.
   */
  holders?: number | undefined;
}

const HOLD_OPTIONS: OptionNames<HoldOptions> = { ttl: true, signal: true, onRetry: true };
const LOCK_OPTIONS: OptionNames<LockOptions> = {
  ...HOLD_OPTIONS,
  timeoutMs: true,
  wait: true,
  holders: true,
};
const TTL_DEFAULT = 10;

/** How long the revocation of a lease is retried in the background. It keeps the process alive until then. */
const REVOKE_MS = 10_000;
/** The backoff before a leader whose work has failed with a retryable error campaigns again. */
const CAMPAIGN_AGAIN_MS = 500;

/**
 * @param what the function that takes the options, for the message
 * @throws TypeError for an unknown option or an invalid TTL
 */
export function checkHoldOptions(options: LockOptions, what: string, known: object = HOLD_OPTIONS): void {
  checkOptions(options, known, what);
  if (options.ttl !== undefined) secondsOf(options.ttl, "ttl");
}

function checkLockOptions(options: LockOptions): void {
  checkHoldOptions(options, "lock", LOCK_OPTIONS);
  const { wait, holders } = options;
  if (wait !== undefined && typeof wait !== "boolean") throw mustBe("wait", "true or false", wait);
  if (holders !== undefined && !(Number.isSafeInteger(holders) && holders > 0))
    throw mustBe("holders", "a whole number, more than 0", holders);
}

/**
 * Creates a session and calls `work` with it. After a transient error or the loss of the session, it retries
 * with a new session. If `work` succeeds, the session stays open.
 * @param options with `wait: false`, the first failure is final
 * @param end disposes of the session of a failed attempt
 * @param mayRetry whether another attempt may succeed after this error
 */
export function inNewSession<T>(
  client: BaseClient,
  { ttl = TTL_DEFAULT, signal, onRetry, wait = true }: Omit<LockOptions, "holders" | "timeoutMs">,
  work: (session: BaseSession) => Promise<T>,
  end: (session: BaseSession) => Promise<void> = endSession,
  mayRetry: (error: unknown) => boolean = isTransient,
): Promise<T> {
  let wasLost = false;
  const attempt = async (): Promise<T> => {
    wasLost = false;
    const session = await BaseSession.create(client, { ttl, signal });
    try {
      return await work(session);
    } catch (error) {
      wasLost = session.lost.aborted || isGone(error);
      const ended = end(session);
      if (signal?.aborted) await tidied(ended);
      throw error;
    }
  };
  return persist(signal, attempt, (error) => wait && (wasLost || mayRetry(error)), onRetry);
}

/** Whether an error shows that the key or lease is gone, which the session may not have noticed yet. */
export function isGone(error: unknown): boolean {
  return error instanceof ClaimGoneError || (error instanceof EtcdError && error.row === ErrLeaseNotFound);
}

/**
 * Closes a session whose keys are no longer needed. In an outage they expire with the lease, which is not
 * renewed any more.
 * @param deadline when to stop waiting, on the clock of `performance.now()`
 */
export async function endSession(
  session: BaseSession,
  deadline = performance.now() + RELEASE_MS,
): Promise<void> {
  const { releases } = Shutdown.of(session.client);
  releases.enter();
  try {
    await within(session.close({ timeoutMs: REVOKE_MS }), deadline, undefined);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
  } finally {
    releases.leave();
  }
}

/** The key that a `Hold` monitors. One whose value can change has a `modRevision`, and can `rewrite` that value. */
type HeldKey = Pick<Claim, "key" | "revision" | "onGone"> & Partial<Pick<Claim, "modRevision" | "rewrite">>;

export class Hold {
  private readonly loss = new AbortController();
  private readonly over = new AbortController();
  private readonly stopListening: () => void;

  /**
   * @param what names the thing held in the error, such as "the lock"
   * @throws the reason for the loss, if the session is already lost
   */
  constructor(
    private readonly session: BaseSession,
    claim: HeldKey,
    private readonly what: string,
  ) {
    session.lost.throwIfAborted();
    this.stopListening = onAbort(session.lost, () => this.lose(session.lost.reason));
    const onGone = (): void => this.lose(new Error("its key was deleted"));
    // A write by the holder may reveal the deletion before the watch does, which another member may be
    // serving.
    claim.onGone = onGone;
    this.untilDeleted(claim).then(onGone, (error: unknown) => {
      // An EtcdError means that the key was released, or may not be read. The loss of the lease is still
      // detected.
      if (!(error instanceof EtcdError)) this.lose(error);
    });
  }

  /** Aborted, with the error as its reason, when the key is lost. */
  get signal(): AbortSignal {
    return this.loss.signal;
  }

  /** Notices a lease that has run out while the event loop was blocked, so that no timer could report it. */
  checkDeadline(): void {
    if (this.session.remainingMs === 0) this.lose(new Error("its lease was not renewed within its TTL"));
  }

  release(): Promise<void> {
    return endSession(this.detach());
  }

  /** Stops monitoring without releasing the key, and returns the session that owns it. */
  detach(): BaseSession {
    this.stopListening();
    this.over.abort();
    return this.session;
  }

  private lose(cause: unknown): void {
    if (this.over.signal.aborted) return;
    this.detach();
    this.loss.abort(recipeError(`etcdclient: ${this.what} was lost`, cause));
  }

  private async untilDeleted(claim: HeldKey): Promise<void> {
    const { client } = this.session;
    const { signal } = this.over;
    let startRevision = claim.revision + 1;
    for (;;) {
      const watcher = client.watch.create(claim.key, {
        startRevision,
        filters: ["put"],
        createdNotify: true,
        signal,
      });
      watcher.reportsResumption = true;
      for await (const { events } of responsesOf(watcher)) {
        if (events.length > 0) return;
        // A new stream may follow a restore, which leaves no event if it only brings back an older value.
        const hasChanged = (claim.modRevision ?? 0) > claim.revision;
        if (hasChanged && (await this.verify(claim)) === undefined) return;
      }
      if (signal.aborted) throw canceled(signal);
      const revision = await this.verify(claim);
      if (revision === undefined) return;
      startRevision = revision + 1;
    }
  }

  /** Writes the latest value again if a restore has lost it. Returns the cluster's revision, or undefined if the key is gone. */
  private async verify(claim: HeldKey): Promise<number | undefined> {
    const { signal } = this.over;
    const { key, revision, modRevision = revision } = claim;
    const { kvs, header } = await persist(signal, () => this.session.client.kv.get(key, { signal }));
    if (kvs[0]?.createRevision !== revision) return undefined;
    if (kvs[0].modRevision < modRevision)
      persist(signal, async () => claim.rewrite?.(signal)).catch((error: unknown) => this.lose(error));
    return header.revision;
  }
}

/** A lock, with the monitor that detects its loss. */
interface Acquired {
  readonly lock: Lock;
  readonly hold: Hold;
}

/**
 * Acquires a lock with a new session, waiting through outages. With `wait: false` it returns undefined if the
 * lock is taken, and rejects in an outage.
 */
export async function acquire(
  client: BaseClient,
  name: BytesLike,
  options: LockOptions,
): Promise<Lock | undefined> {
  return (await acquireHeld(client, name, options))?.lock;
}

function acquireHeld(
  client: BaseClient,
  name: BytesLike,
  options: LockOptions,
): Promise<Acquired | undefined> {
  checkLockOptions(options);
  const { ttl, wait, onRetry } = options;
  const contest = { prefix: prefixOf(name), holders: options.holders, expired: "lock: session is expired" };
  const compete = (signal: AbortSignal): Promise<Acquired | undefined> =>
    inNewSession(client, { ttl, wait, onRetry, signal }, async (session) => {
      if (wait !== false) return lockOf(session, await win(session, contest, "", { signal }));
      const won = await tryToWin(session, contest, { signal });
      if (won === undefined) await endSession(session);
      return won && lockOf(session, won);
    });
  const shutdown = Shutdown.of(client);
  return withTimeout(options, (signal) => shutdown.cover(signal, compete, shutdown.interrupted));
}

/** The lock's signal is aborted by its loss, and by a shutdown. */
function lockOf(session: BaseSession, { claim, header }: Won): Acquired {
  const hold = new Hold(session, claim, "the lock");
  const shutdown = Shutdown.of(session.client);
  const { interrupted } = shutdown;
  const [over, unlocking] = [new AbortController(), new AbortController()];
  const stopListening = onAbort(interrupted, () => {
    shutdown.awaitUnlock(whenAborted(unlocking.signal));
    over.abort(canceled(interrupted));
  });
  onAbort(hold.signal, () => {
    stopListening();
    over.abort(hold.signal.reason);
  });
  const release = (): Promise<void> => {
    stopListening();
    unlocking.abort();
    return hold.release();
  };
  return { lock: new Lock(claim, header, over.signal, release, session), hold };
}

export async function withLock<T>(
  client: BaseClient,
  name: BytesLike,
  options: LockOptions,
  work: (lock: Lock) => T | Promise<T>,
): Promise<T | undefined> {
  checkFunction(work, "work");
  const shutdown = Shutdown.of(client);
  const { begun, running, recipes } = shutdown;
  const isCalledInShutdown = begun.aborted;
  const run = async (): Promise<T | undefined> => {
    const acquired = await acquireHeld(client, name, options);
    if (acquired === undefined) return undefined;
    const { lock, hold } = acquired;
    try {
      // Of the waits from before a shutdown, only those of a running job or lock function go on.
      const mayStart = isCalledInShutdown ? !running.isEmpty : !begun.aborted || shutdown.isNested;
      if (!mayStart) throw canceled(begun);
      const result = await running.during(() => shutdown.runAsCaller(() => work(lock)));
      hold.checkDeadline();
      // The function may have returned early because of its signal.
      lock.signal.throwIfAborted();
      return result;
    } finally {
      await lock.unlock();
    }
  };
  return recipes.during(run);
}

/**
 * Runs `work` whenever this caller leads, until `work` returns during a leadership or `signal` is aborted. If
 * `work` throws a retryable error of this cluster, the caller resigns and campaigns again.
 */
export async function lead(
  client: BaseClient,
  name: BytesLike,
  value: BytesLike,
  work: (leadership: Leadership) => unknown,
  options: HoldOptions,
): Promise<void> {
  checkHoldOptions(options, "lead");
  checkFunction(work, "work");
  const { ttl, onRetry } = options;
  const shutdown = Shutdown.of(client);
  // A job that calls this while it drains must not count as done.
  if (shutdown.begun.aborted) throw canceled(shutdown.begun);
  await shutdown.cover(options.signal, (signal) =>
    leadInTerms(client, name, value, work, { ttl, onRetry, signal }),
  );
  // Neither must a job that was in this call already, so it goes on only once its own signal is aborted.
  if (shutdown.begun.aborted) await whenAborted(shutdown.graceOver);
}

async function leadInTerms(
  client: BaseClient,
  name: BytesLike,
  value: BytesLike,
  work: (leadership: Leadership) => unknown,
  options: HoldOptions,
): Promise<void> {
  const { signal, onRetry = warnOfRetry } = options;
  const report = (error: Error): void => {
    if (!signal?.aborted && !client.isClosed) guarded("onRetry", onRetry)(error);
  };
  while (!signal?.aborted) {
    const term = await campaign(client, name, value, options).catch((error: unknown) => {
      if (!signal?.aborted) throw error;
    });
    if (term === undefined) return;
    try {
      if (await serve(term, work, report)) return;
      report(term.hold.signal.reason);
    } catch (error) {
      // In an outage, a call of the leader may fail before its lease does.
      if (!isTransient(error) || isOfOtherCluster(error as EtcdError, originOf(client))) throw error;
      report(error as Error);
      await pause(CAMPAIGN_AGAIN_MS, signal);
    }
  }
}

function warnOfRetry(error: Error): void {
  warnOnce(
    "ETCD_LEAD_RETRIED",
    `client.lead will run its function again: ${error.message}. Pass onRetry to log this yourself.`,
  );
}

/** One leadership, with the monitor that detects its loss. */
interface Term {
  readonly leadership: Leadership;
  readonly hold: Hold;
}

function campaign(client: BaseClient, name: BytesLike, value: BytesLike, options: HoldOptions) {
  const { signal } = options;
  const contest = { prefix: prefixOf(name), expired: "election: session is expired" };
  const stand = async (session: BaseSession): Promise<Term> => {
    const { claim, created } = await win(session, contest, value, { signal });
    const hold = new Hold(session, claim, "the leadership");
    const over = signal === undefined ? hold.signal : AbortSignal.any([hold.signal, signal]);
    return { leadership: new Leadership(claim, created, over), hold };
  };
  return inNewSession(client, options, stand, endSession, isTransientOrNoSpace);
}

/**
 * Runs `work` and then resigns. Returns whether the leadership lasted until then.
 * @param report gets an error that `work` throws after its signal was aborted, unless it only repeats the reason
 */
async function serve(
  { leadership, hold }: Term,
  work: (leadership: Leadership) => unknown,
  report: (error: Error) => void,
): Promise<boolean> {
  try {
    await work(leadership);
    hold.checkDeadline();
  } catch (error) {
    // Only an error after the loss or the abort can be a consequence of it.
    const { aborted, reason } = leadership.signal;
    if (!aborted) throw error;
    const thrown = error instanceof Error ? error : new Error(describeThrown(error));
    if (thrown !== reason && thrown.cause !== reason) report(thrown);
  } finally {
    await hold.release();
  }
  return !hold.signal.aborted;
}
