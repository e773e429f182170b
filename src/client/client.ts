// The client of a cluster: the calls of etcd's services (base-client.ts), and the recipes made of them.

import { BaseClient } from "./base-client.js";
import type { Formats, KeyedCodec } from "./by-key.js";
import type { BytesLike } from "./check.js";
import { type Codec, checkCodec, renamed, text } from "./codec.js";
import { checkOptions, type OptionNames } from "./options.js";
import type { WaitOptions } from "./recipes/claim.js";
import type { Leadership } from "./recipes/election.js";
import { acquire, type HoldOptions, type LockOptions, lead, withLock } from "./recipes/hold.js";
import type { Lock } from "./recipes/mutex.js";
import { Namespace } from "./recipes/namespace.js";
import { Registration } from "./recipes/register.js";
import {
  BaseSession,
  type SessionLease as BaseSessionLease,
  leaseFor,
  type SessionOptions,
} from "./recipes/session.js";
import type { Transaction, TransactionOptions } from "./recipes/transaction.js";
import type { FollowOptions, KeyedView, View } from "./recipes/view.js";
import { cancelJob } from "./recipes/work/cancel.js";
import { countJobs, type JobCounts } from "./recipes/work/counts.js";
import { type EnqueueOptions, enqueue } from "./recipes/work/enqueue.js";
import { type FailedJob, type FailedJobsOptions, failedJobs } from "./recipes/work/failed-jobs.js";
import type { JobHandler, WorkOptions } from "./recipes/work/rules.js";
import { work } from "./recipes/work/worker.js";

/** Options of `client.view`. */
export interface ViewOptions<T> extends FollowOptions {
  /** How values are read, such as `json(parse)`. Default: as text. */
  codec?: Codec<T> | undefined;
}

/** Options with which `client.lock` always returns a lock. */
type Waiting = LockOptions & { readonly wait?: true | undefined };

const VIEW_OPTIONS: OptionNames<ViewOptions<unknown>> = { codec: true, signal: true, onRetry: true };

/**
 * A client of an etcd cluster. It connects with the first call. An idle client does not keep the process running; open watches
 * and leases that are kept alive do, until they or the client are closed.
 */
export class Client extends BaseClient {
  /**
   * Runs `work` while this program holds the lock `name`, and returns what `work` returns. Waits for the lock in line with all others,
   * in this program and elsewhere, also through outages. `options.signal` ends the waiting only. With `wait: false` the call returns undefined
   * if another has the lock.
   *
   * `lock.signal` is aborted when the lock is lost: pass it on to what `work` does. A lock that was lost before the end of `work` makes
   * the call fail, because another program may have worked at the same time.
   *
   * Without `work`: returns the lock, for `await using`.
   */
  lock<T>(name: BytesLike, work: (lock: Lock) => T | Promise<T>): Promise<T>;
  lock<T>(name: BytesLike, options: Waiting, work: (lock: Lock) => T | Promise<T>): Promise<T>;
  lock<T>(
    name: BytesLike,
    options: LockOptions,
    work: (lock: Lock) => T | Promise<T>,
  ): Promise<T | undefined>;
  lock(name: BytesLike, options?: Waiting): Promise<Lock>;
  lock(name: BytesLike, options: LockOptions): Promise<Lock | undefined>;
  lock<T>(
    name: BytesLike,
    options: LockOptions | ((lock: Lock) => T | Promise<T>) = {},
    work?: (lock: Lock) => T | Promise<T>,
  ): Promise<T | Lock | undefined> {
    if (work !== undefined) return withLock(this, name, options as LockOptions, work);
    return typeof options === "function" ? withLock(this, name, {}, options) : acquire(this, name, options);
  }

  /**
   * Runs `work` whenever this program is the leader of `name`. One of all programs that call this leads at any time.
   *
   * `leadership.signal` is aborted when the leadership is lost or `options.signal` is aborted: `work` must end then. After a loss this
   * program stands for election again. Resolves when `work` ends while it leads, and when `options.signal` is aborted.
   * @param value what the others see of the leader, such as the name of this machine
   */
  lead(
    name: BytesLike,
    value: BytesLike,
    work: (leadership: Leadership) => unknown,
    options: HoldOptions = {},
  ): Promise<void> {
    return lead(this, name, value, work, options);
  }

  /**
   * Writes a key that is there for as long as this program lives: it vanishes at most `ttl` seconds after the program has stopped, and
   * is written again after an outage. Resolves when it is there for the first time. Ends with `close` of what is returned, or when
   * `options.signal` is aborted.
   */
  register(key: BytesLike, value: BytesLike, options: HoldOptions = {}): Promise<Registration> {
    return Registration.create(this, key, value, options);
  }

  /**
   * Runs the jobs of a queue, each at least once, until `options.signal` is aborted or the client is closed. Any number of programs may work on
   * one queue. A job that fails runs again after a pause; one whose worker has died or is cut off runs elsewhere after `ttl` seconds.
   * @param queue the prefix of its keys, such as "jobs/"
   */
  work<T>(queue: string, handler: JobHandler<T>): Promise<void>;
  work<T>(queue: string, options: WorkOptions<T>, handler: JobHandler<T>): Promise<void>;
  work<T>(queue: string, options: WorkOptions<T> | JobHandler<T>, handler?: JobHandler<T>): Promise<void> {
    if (typeof options === "function") return work(this, queue, {}, options);
    return work(this, queue, options, handler as JobHandler<T>);
  }

  /**
   * Adds a job to a queue, at most once even if a response is lost. Returns false, and adds nothing, if a job
   * with `options.key` is waiting, delayed or running.
   * @throws EtcdError if the error is `retryable`, the job may or may not have been added
   */
  enqueue<T>(queue: string, job: T, options: EnqueueOptions<T> = {}): Promise<boolean> {
    return enqueue(this, queue, job, options);
  }

  /**
   * Removes the job that was added with this key. If it is running, its `finish` writes nothing from now on,
   * and its signal is aborted within two seconds. Returns false if there is no such job.
   */
  cancelJob(queue: string, key: string, options: WaitOptions = {}): Promise<boolean> {
    return cancelJob(this, queue, key, options);
  }

  /** Counts the jobs of a queue by state, at one revision. */
  countJobs(queue: string, options: WaitOptions = {}): Promise<JobCounts> {
    return countJobs(this, queue, options);
  }

  /** The jobs of a queue that were given up, the oldest first. They stay until they are removed or added again. */
  failedJobs<T>(queue: string, options: FailedJobsOptions<T> = {}): AsyncGenerator<FailedJob<T>, void> {
    return failedJobs(this, queue, options);
  }

  /** All keys that start with `prefix`, as a Map that is kept up to date, from the first state on. With `byKey`, each value has its key's type. */
  view(prefix: string, options?: FollowOptions & { codec?: undefined }): Promise<View<string>>;
  view<P extends string, F extends Formats>(
    prefix: P,
    options: FollowOptions & { codec: KeyedCodec<F> },
  ): Promise<KeyedView<P, F>>;
  view<T>(prefix: string, options: ViewOptions<T> & { codec: Codec<T> }): Promise<View<T>>;
  async view<T>(prefix: string, options: ViewOptions<T> = {}): Promise<View<T | string>> {
    checkOptions(options, VIEW_OPTIONS, "view");
    const { codec = text as Codec<T | string>, signal, onRetry } = options;
    checkCodec(codec as Codec<unknown>);
    return this.namespace("")
      .as<T | string>(renamed(codec as Codec<T | string>, (key) => key.slice(prefix.length)))
      .view(prefix, { signal, onRetry });
  }

  /** The keys that start with `prefix`, by their names without it. Values are text; `as` gives them another type. */
  namespace(prefix: BytesLike): Namespace {
    return new Namespace(this, prefix, text);
  }

  /** As `Namespace.stm`, for all keys, with values as text. */
  stm<R>(
    work: (transaction: Transaction<string>) => R | Promise<R>,
    options: TransactionOptions = {},
  ): Promise<R> {
    return this.namespace("").stm(work, options);
  }
}

/** A session, which knows its whole client. The recipes need only the base of both. */
export class Session extends BaseSession {
  declare readonly client: Client;

  static override async create(client: Client, options: SessionOptions = {}): Promise<Session> {
    return new Session(client, await leaseFor(client, options), options.metadata);
  }
}

export type SessionLease = BaseSessionLease & Pick<Session, "client">;
