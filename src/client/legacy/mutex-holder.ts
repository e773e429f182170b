// Guesses whether the running code is part of the task that holds a lock. Programs that were written before
// the option `reentrant` rely on a `Mutex` to let its holder lock again while other tasks on the session
// wait.
//
// JavaScript has no task identity, so this file follows promises through `v8.promiseHooks`. Code belongs to a
// holder in three cases:
//
//   1. It continues after the promise that `lock()` returned. This is the holder's main line.
//   2. It awaited a function that returned from the main line, such as a helper that acquires the lock.
//   3. It is a promise callback or an async function that code of the holder started.
//
// Callbacks of timers and events belong to no holder, and neither does a task that a holder merely wakes up.
// When in doubt the answer is "no", which makes a caller wait instead of giving the lock to two tasks.
//
// AsyncLocalStorage cannot do this job. `run` needs a callback, and `enterWith` inside `lock()` also marks
// the code that started the task, and every task that this code starts later.
//
// Promise hooks slow down every promise of the process, so they are installed only while a traced lock is
// held or awaited.

import { warnOnce } from "../warn-once.js";

type Holders = readonly Holder[];
type AnyPromise = Promise<unknown>;

const NONE: Holders = [];

/** The promise that each pending callback waits for, keyed by the promise of that callback. */
const awaited = new WeakMap<AnyPromise, AnyPromise>();
/** The holders whose code registered the callback of a promise (case 3). */
const startedBy = new WeakMap<AnyPromise, Holders>();
/** The holders whose main line continues in the callback of a promise, and in all that wait for it. */
const mainLineOf = new WeakMap<AnyPromise, Holders>();

const traced = new Set<Holder>();
let removeHooks: (() => void) | undefined;

/** The promise callback that is running. */
class Callback {
  /** The promise that it most recently awaited or settled. A main line continues there. */
  last: AnyPromise | undefined;

  constructor(
    readonly promise: AnyPromise,
    /** Every holder that the callback belongs to. */
    readonly holders: Holders,
    /** The holders whose main line it is. */
    readonly mainLine: Holders,
  ) {}
}

let running: Callback | undefined;

const GUESSED =
  "A session locks a Mutex that it already holds or waits for, and etcd-ts cannot be sure whether the call comes from the holder. " +
  "A holder may wait for itself forever. " +
  "Pass { reentrant: true } where the holder locks again, and { reentrant: false } elsewhere.";

/**
 * Starts tracing the task behind a call without the option `reentrant`.
 * @param isContended whether its session already holds or waits for the lock, so that the guess matters
 */
export function traceHolder(isContended: boolean): Holder {
  const holder = new Holder();
  const isTraced = holder.start();
  if (isContended) warnOnce(isTraced ? "ETCD_MUTEX_GUESSED" : "ETCD_MUTEX_UNTRACED", GUESSED);
  return holder;
}

/** The task behind one call of `lock()` or `tryLock()`. */
export class Holder {
  /** Whether the running code belongs to this holder. */
  get isRunning(): boolean {
    return running?.holders.includes(this) === true;
  }

  /** Makes the code that waits for `granted` this holder's main line. Returns `granted`. */
  follow<T>(granted: Promise<T>): Promise<T> {
    mainLineOf.set(granted, [this]);
    return granted;
  }

  /**
   * Starts tracing. Must be called before the caller awaits the lock.
   * @returns false in a runtime without promise hooks, where `isRunning` is always false
   */
  start(): boolean {
    removeHooks ??= installHooks();
    traced.add(this);
    return removeHooks !== undefined;
  }

  stop(): void {
    if (!traced.delete(this) || traced.size > 0) return;
    removeHooks?.();
    removeHooks = undefined;
    running = undefined;
  }
}

function installHooks(): (() => void) | undefined {
  // Deno and Bun have either no such function or one that does nothing.
  if (process.versions.deno !== undefined || process.versions.bun !== undefined) return undefined;
  // Loading node:v8 takes milliseconds, which applications without a Mutex should not pay at startup.
  const { promiseHooks } = process.getBuiltinModule("node:v8");
  return promiseHooks.createHook({ init, settled, before, after }) as () => void;
}

/** @param parent is set if `promise` stands for an `await` or a `then` on it */
function init(promise: AnyPromise, parent: AnyPromise | undefined): void {
  if (parent !== undefined) awaited.set(promise, parent);
  if (running === undefined) return;
  startedBy.set(promise, running.holders);
  running.last = parent === undefined ? undefined : promise;
}

function settled(promise: AnyPromise): void {
  if (running !== undefined && promise !== running.promise) running.last = promise;
}

function before(promise: AnyPromise): void {
  const parent = awaited.get(promise);
  awaited.delete(promise);
  const mainLine = union(mainLineOf.get(promise), parent && mainLineOf.get(parent));
  const holders = union(mainLine, startedBy.get(promise));
  running = holders.length === 0 ? undefined : new Callback(promise, holders, mainLine);
}

function after(): void {
  if (running === undefined) return;
  const { promise, last, mainLine } = running;
  running = undefined;
  if (mainLine.length === 0) return;
  mainLineOf.set(promise, mainLine);
  if (last !== undefined) mainLineOf.set(last, union(mainLineOf.get(last), mainLine));
}

/** Leaves out holders that have stopped, so that the lists of a task that locks in a loop do not grow. */
function union(first: Holders = NONE, second: Holders = NONE): Holders {
  if (first.length + second.length === 0) return NONE;
  return [...new Set([...first, ...second])].filter((holder) => traced.has(holder));
}
