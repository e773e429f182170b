// A key that its program holds by a session of its own, as a lock or a leadership, and how it learns within moments that the key is
// gone: deleted with its lease or by hand, or the lease could not be renewed in time. `client.lock` and `client.lead` are made of this.

import { ErrLeaseNotFound, type KeyValue } from "#proto";
import type { BaseClient } from "../base-client.js";
import { type BytesLike, checkFunction, mustBe, secondsOf } from "../check.js";
import { canceled, EtcdError } from "../errors.js";
import { checkOptions, type OptionNames } from "../options.js";
import { onAbort, within } from "../within.js";
import { type Claim, ClaimGoneError, prefixOf, recipeError } from "./claim.js";
import { tryToWin, type Won, win } from "./contest.js";
import { Leadership } from "./election.js";
import { eventsOf } from "./events.js";
import { Lock } from "./mutex.js";
import { isPassing, isPassingOrNoSpace, persist, tidied } from "./persist.js";
import { BaseSession } from "./session.js";

/** Options of locks and leaderships that have a session of their own. */
export interface HoldOptions {
  /** Seconds after which another program can take over when this one has stopped or is cut off. Default 10. */
  ttl?: number | undefined;
  /** Gives up when it is aborted. */
  signal?: AbortSignal | undefined;
  /** Called with every error that another try follows, such as that the cluster cannot be reached. */
  onRetry?: ((error: Error) => void) | undefined;
}

/** Options of `client.lock`. */
export interface LockOptions extends HoldOptions {
  /** False: does not wait for another holder, nor through an outage. `client.lock` returns undefined then. */
  wait?: boolean | undefined;
  /** How many may hold the lock at the same time. All that compete for it must give the same number. Default 1. */
  holders?: number | undefined;
}

const HOLD_OPTIONS: OptionNames<HoldOptions> = { ttl: true, signal: true, onRetry: true };
const LOCK_OPTIONS: OptionNames<LockOptions> = { ...HOLD_OPTIONS, wait: true, holders: true };
const TTL_DEFAULT = 10;

/** How long a shutdown waits for the cluster. Whatever it could not release by then expires with its lease. */
export const RELEASE_MS = 3000;
/** How long the revocation of a lease continues in the background. It keeps the process running until then. */
const REVOKE_MS = 10_000;

/** @throws TypeError for options that do not exist or mean nothing @param what they are for */
export function checkHoldOptions(options: HoldOptions, what: string, known: object = HOLD_OPTIONS): void {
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
 * Lets `work` take a key with a new session, with another one if that is lost meanwhile, and again after every failure that may pass.
 * The session stays open when `work` succeeds.
 * @param options `wait`: false: the first failure is final
 * @param end what becomes of a session that is no longer needed
 * @param mayPass whether another attempt may succeed after this error
 */
export function inNewSession<T>(
  client: BaseClient,
  { ttl = TTL_DEFAULT, signal, onRetry, wait = true }: Omit<LockOptions, "holders">,
  work: (session: BaseSession) => Promise<T>,
  end: (session: BaseSession) => Promise<void> = endSession,
  mayPass: (error: unknown) => boolean = isPassing,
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
  return persist(signal, attempt, (error) => wait && (wasLost || mayPass(error)), onRetry);
}

/** Whether the server knows of a loss that the session would see only at the next renewal of its lease. */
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
  try {
    await within(session.close({ timeoutMs: REVOKE_MS }), deadline, undefined);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
  }
}

export class Hold {
  private readonly loss = new AbortController();
  private readonly over = new AbortController();
  private readonly stopListening: () => void;

  /**
   * @param what is held, for the error: "the lock"
   * @param onWrite called with later states of the key
   * @throws the reason of the loss when the session is lost already
   */
  constructor(
    private readonly session: BaseSession,
    claim: Pick<Claim, "key" | "revision" | "onGone">,
    private readonly what: string,
    private readonly onWrite?: (kv: KeyValue) => void,
  ) {
    session.lost.throwIfAborted();
    this.stopListening = onAbort(session.lost, () => this.lose(session.lost.reason));
    const onGone = (): void => this.lose(new Error("its key was deleted"));
    // The answer to a write of the holder may come before that of the watch, which another member may serve.
    claim.onGone = onGone;
    this.untilDeleted(claim.key, claim.revision).then(onGone, (error: unknown) => {
      // It was given back, or the key may not be read. The lease tells of a loss too.
      if (!(error instanceof EtcdError)) this.lose(error);
    });
  }

  /** Aborted at the loss, with an error as reason. */
  get signal(): AbortSignal {
    return this.loss.signal;
  }

  release(): Promise<void> {
    return endSession(this.leave());
  }

  /** Gives nothing back, and returns the session that has the key. */
  leave(): BaseSession {
    this.stopLooking();
    return this.session;
  }

  private stopLooking(): void {
    this.stopListening();
    this.over.abort();
  }

  private lose(cause: unknown): void {
    if (this.over.signal.aborted) return;
    this.stopLooking();
    this.loss.abort(recipeError(`etcdclient: ${this.what} was lost`, cause));
  }

  private async untilDeleted(key: Uint8Array, revision: number): Promise<void> {
    const { client } = this.session;
    const { signal } = this.over;
    let startRevision = revision + 1;
    for (;;) {
      const filters = this.onWrite === undefined ? (["put"] as const) : [];
      const watcher = client.watch.create(key, { startRevision, filters, signal });
      for await (const { type, kv } of eventsOf(watcher)) {
        if (type === "delete") return;
        this.onWrite?.(kv);
      }
      if (signal.aborted) throw canceled(signal);
      const { kvs, header } = await persist(signal, () => client.kv.get(key, { signal }));
      if (kvs[0]?.createRevision !== revision) return;
      this.onWrite?.(kvs[0]);
      startRevision = header.revision + 1;
    }
  }
}

/** Takes a lock with a session of its own, also through outages. With `wait: false` returns undefined if it is taken, and fails in an outage. */
export async function acquire(client: BaseClient, name: BytesLike, options: LockOptions) {
  checkLockOptions(options);
  const contest = { prefix: prefixOf(name), holders: options.holders, expired: "lock: session is expired" };
  return inNewSession(client, options, async (session) => {
    if (options.wait !== false) return lockOf(session, await win(session, contest, "", options));
    const won = await tryToWin(session, contest, options);
    if (won === undefined) await endSession(session);
    return won && lockOf(session, won);
  });
}

function lockOf(session: BaseSession, { claim, header }: Won): Lock {
  const hold = new Hold(session, claim, "the lock");
  return new Lock(claim, header, hold.signal, () => hold.release(), session);
}

export async function withLock<T>(
  client: BaseClient,
  name: BytesLike,
  options: LockOptions,
  work: (lock: Lock) => T | Promise<T>,
): Promise<T | undefined> {
  checkFunction(work, "work");
  const lock = await acquire(client, name, options);
  if (lock === undefined) return undefined;
  try {
    const result = await work(lock);
    lock.signal.throwIfAborted();
    return result;
  } finally {
    await lock.unlock();
  }
}

/** Runs `work` whenever this program leads, until `work` ends while it leads, or until `signal` is aborted. */
export async function lead(
  client: BaseClient,
  name: BytesLike,
  value: BytesLike,
  work: (leadership: Leadership) => unknown,
  options: HoldOptions,
): Promise<void> {
  checkHoldOptions(options, "lead");
  checkFunction(work, "work");
  const { signal } = options;
  while (!signal?.aborted) {
    const term = await campaign(client, name, value, options).catch((error: unknown) => {
      if (!signal?.aborted) throw error;
    });
    if (term !== undefined && (await serve(term, work))) return;
  }
}

/** One leadership, and what tells of its loss. */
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
  return inNewSession(client, options, stand, endSession, isPassingOrNoSpace);
}

/** Runs `work` and resigns. Returns whether the leadership lasted until then. */
async function serve({ leadership, hold }: Term, work: (leadership: Leadership) => unknown) {
  try {
    await work(leadership);
  } catch (error) {
    // What fails after the loss, or after the abortion, fails because of it.
    if (!leadership.signal.aborted) throw error;
  } finally {
    await hold.release();
  }
  return !hold.signal.aborted;
}
