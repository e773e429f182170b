// `Client` is the class that applications use. It inherits the calls of etcd's gRPC services from
// base-client.ts, and adds the higher-level features ("recipes") that are built on them: locks, leader
// election, service registration, work queues, live views, namespaces and optimistic transactions. The
// recipes themselves are in recipes/.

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
  /** How values are decoded, for example `json(schema)`. Default: as UTF-8 strings. */
  codec?: Codec<T> | undefined;
}

/**
 * Options with which `client.lock` always returns a lock.
 * @inline
 */
type Waiting = LockOptions & {
  /** The call waits until it has the lock, which is the default. */
  readonly wait?: true | undefined;
};

const VIEW_OPTIONS: OptionNames<ViewOptions<unknown>> = { codec: true, signal: true, onRetry: true };

/**
 * A client of an etcd cluster. It connects on the first call. An idle client does not keep the process alive.
 * Open watches and lease keep-alives do, until they or the client are closed.
 */
export class Client extends BaseClient {
  /**
   * Acquires the distributed lock `name`, runs `work`, releases the lock, and returns the result of `work`.
   * Callers get the lock in order of arrival, and keep waiting through outages. `options.signal` cancels only
   * the wait. With `wait: false` the call returns undefined if the lock is taken.
   *
   * `lock.signal` is aborted when the lock is lost or a shutdown's grace period is over, so pass it to
   * everything that `work` does. If that happens before `work` has finished, the call rejects, because `work` may
   * have been cut short, and after a loss another holder may have been running at the same time.
   *
   * Without `work`, the call returns the lock itself, for use with `await using`.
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
   * Campaigns in the election `name`, and runs `work` whenever this caller is the leader. At most one caller
   * is the leader at any time.
   *
   * `leadership.signal` is aborted when the leadership is lost or `options.signal` is aborted, and `work`
   * must then return. After a loss, or a retryable error of this cluster, the caller campaigns again, and
   * reports why to `options.onRetry`, or else in a process warning.
   *
   * The promise resolves when `work` returns while the caller is still the leader, when `options.signal` is
   * aborted, or when a shutdown's grace period has ended. It rejects if `work` throws any other error, or if the
   * shutdown had begun before the call.
   * @param value what observers of the election see, for example this machine's host name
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
   * Writes a key that exists for as long as this process runs, as needed for service discovery. The key
   * expires `ttl` seconds after the last renewal of its lease, and is written again after an outage. The
   * promise resolves after the first write. To delete the key, close the registration or abort
   * `options.signal`.
   */
  register(key: BytesLike, value: BytesLike, options: HoldOptions = {}): Promise<Registration> {
    return Registration.create(this, key, value, options);
  }

  /**
   * Runs the jobs of a queue until `options.signal` is aborted, or the client shuts down or is closed.
   * Any number of workers can share a queue. A job that fails is retried with backoff. If its worker crashes
   * or is partitioned, the job runs on another worker after `ttl` seconds, which also counts as a retry.
   * @param queue the key prefix of the queue, such as "jobs/"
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

  /**
   * Lists the jobs that have failed permanently, oldest first. They are kept until they are removed or
   * retried.
   */
  failedJobs<T>(queue: string, options: FailedJobsOptions<T> = {}): AsyncGenerator<FailedJob<T>, void> {
    return failedJobs(this, queue, options);
  }

  /**
   * Returns a read-only Map of all keys that start with `prefix`, which a watch keeps up to date. The promise
   * resolves once the current state is loaded. With a `byKey` codec, each value has the type for its key.
   */
  view(
    prefix: string,
    options?: FollowOptions & {
      /** Without a codec, the values are UTF-8 strings. */
      codec?: undefined;
    },
  ): Promise<View<string>>;
  view<P extends string, F extends Formats>(
    prefix: P,
    options: FollowOptions & {
      /** A codec from `byKey`, which gives each key its own type. */
      codec: KeyedCodec<F>;
    },
  ): Promise<KeyedView<P, F>>;
  view<T>(
    prefix: string,
    options: ViewOptions<T> & {
      /** The codec that decodes every value. */
      codec: Codec<T>;
    },
  ): Promise<View<T>>;
  async view<T>(prefix: string, options: ViewOptions<T> = {}): Promise<View<T | string>> {
    checkOptions(options, VIEW_OPTIONS, "view");
    const { codec = text as Codec<T | string>, signal, onRetry } = options;
    checkCodec(codec as Codec<unknown>);
    return this.namespace("")
      .as<T | string>(renamed(codec as Codec<T | string>, (key) => key.slice(prefix.length)))
      .view(prefix, { signal, onRetry });
  }

  /**
   * Returns an accessor for the keys under `prefix`, which names them without the prefix. Values are strings;
   * use `as` for another type.
   */
  namespace(prefix: BytesLike): Namespace {
    return new Namespace(this, prefix, text);
  }

  /** Like `Namespace.stm`, for the whole keyspace and with string values. */
  stm<R>(
    work: (transaction: Transaction<string>) => R | Promise<R>,
    options: TransactionOptions = {},
  ): Promise<R> {
    return this.namespace("").stm(work, options);
  }
}

/**
 * A lease that is kept alive in the background, for use with `Mutex` and `Election`. Their keys are attached
 * to the lease, so they are deleted when the session is closed or expires.
 */
export class Session extends BaseSession {
  /** The client that created the session. */
  declare readonly client: Client;

  /** Grants a lease, or uses `options.lease`, and starts keeping it alive. */
  static override async create(client: Client, options: SessionOptions = {}): Promise<Session> {
    return new Session(client, await leaseFor(client, options), options.metadata);
  }
}

/** The part of a session that locks and elections use. */
export type SessionLease = BaseSessionLease & Pick<Session, "client">;
