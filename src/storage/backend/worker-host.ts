// Starts the worker threads that commit transactions and that hash or verify whole database files. That work
// would block requests if it ran on the main thread. This file also implements the protocol with those
// threads: each request has an ID, which its response repeats together with a value or an error. Errors are
// serialized so that they keep their class across the thread boundary.

import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type MessagePort, Worker } from "node:worker_threads";
import { DiskError, errorCode, isBundled, LEAVE_EXTERNAL, Panic } from "#base";
import { CorruptImageError } from "../bbolt/format.js";
import { keptThreadLauncher } from "./package-files.js";

/** The names of the threads' bundles, which scripts/bundle.mjs creates. */
export type ThreadName = "commit-worker" | "encrypt-worker" | "hash-worker" | "io-worker" | "load-worker";

/** Returns the script that starts a thread. The relative paths are the same from `src` and from `dist`. */
function launcherOf(name: ThreadName): URL {
  if (isBundled())
    throw new Error(`etcd-ts cannot start its worker threads from a bundle. ${LEAVE_EXTERNAL}`);
  // Tests need the build too, because a thread cannot load TypeScript.
  const file = new URL(`../../../dist/bundle/${name}.js`, import.meta.url);
  if (!existsSync(file)) throw new Error(`${fileURLToPath(file)} is missing: run "npm run build" first`);
  return new URL("../../../bin/worker.js", import.meta.url);
}

/**
 * An error in transit between threads. Classes are lost on the way, so their constructor arguments are sent.
 */
interface WireFailure {
  readonly message: string;
  readonly stack: string;
  readonly corruption?: ConstructorParameters<typeof CorruptImageError>;
  readonly disk?: readonly [code: string, operation: string, path: string];
}

interface WorkerResponse {
  readonly id: number;
  readonly value?: unknown;
  readonly failure?: WireFailure;
}

function failureOf(error: unknown): WireFailure {
  const { message, stack = "" } = error instanceof Error ? error : new Error(String(error));
  if (error instanceof CorruptImageError)
    return { message, stack, corruption: [error.path, error.offset, error.detail] };
  const code = error instanceof Panic ? undefined : errorCode(error);
  if (code === undefined) return { message, stack };
  const { operation, path } = error instanceof DiskError ? error : { operation: "access", path: "" };
  return { message, stack, disk: [code, operation, path] };
}

/** Recreates the error: a CorruptImageError, a DiskError, or else a Panic. */
function errorOf(failure: WireFailure, path: string): Error {
  const { corruption, disk } = failure;
  if (corruption !== undefined) return new CorruptImageError(...corruption);
  if (disk !== undefined) return new DiskError(disk[0], disk[1], disk[2] || path, failure);
  return new Panic(failure.message, { path }, failure);
}

/**
 * The size of V8's young generation. With Node's default, each thread would hold tens of megabytes of
 * garbage.
 */
const YOUNG_HEAP_MB = 4;

/** @param heapMaxMb the limit of its old generation. The default is that of the main thread. */
export function startThread(name: ThreadName, data: unknown, heapMaxMb?: number): Worker {
  const kept = keptThreadLauncher();
  return new Worker(kept ?? launcherOf(name), {
    eval: kept !== undefined,
    argv: [name, ...process.execArgv],
    workerData: data,
    // The parent's flags (conditions, loaders) do not apply to bundled code. Warnings would only repeat
    // those of the main thread, as unstructured text between log lines.
    execArgv: ["--no-warnings"],
    resourceLimits: { maxOldGenerationSizeMb: heapMaxMb, maxYoungGenerationSizeMb: YOUNG_HEAP_MB },
  });
}

/** Serves requests in a worker thread. The result of `handle`, or its exception, is sent back. */
export function serveRequests(port: MessagePort, handle: (kind: string, body: unknown) => unknown): void {
  port.on("message", (message: { id: number; kind: string; body: unknown }) => {
    void Promise.resolve()
      .then(() => handle(message.kind, message.body))
      .then(
        (value) => port.postMessage({ id: message.id, value } satisfies WorkerResponse),
        (error: unknown) =>
          port.postMessage({ id: message.id, failure: failureOf(error) } satisfies WorkerResponse),
      );
  });
}

/**
 * The main thread's side of a worker. The thread keeps the process alive only while a response is pending.
 */
export class WorkerHost {
  private readonly worker: Worker;
  private readonly waiting = new Map<
    number,
    { resolve: (value: unknown) => void; reject: (error: Error) => void }
  >();
  private nextId = 1;
  private death: Error | undefined;

  /** @param path the file that the worker works on, for error messages */
  constructor(
    name: ThreadName,
    private readonly path: string,
    heapMaxMb: number,
    data?: unknown,
  ) {
    this.worker = startThread(name, data, heapMaxMb);
    this.worker.unref();
    this.worker.on("message", (response: WorkerResponse) => this.onResponse(response));
    this.worker.on("error", (error: Error) => this.onDeath(error));
    this.worker.on("exit", () => this.onDeath(new Error("the storage thread ended")));
  }

  request(kind: string, body: unknown): Promise<unknown> {
    if (this.death !== undefined) return Promise.reject(new Panic("storage thread is gone", {}, this.death));
    const id = this.nextId++;
    return new Promise((resolve, reject) => {
      this.waiting.set(id, { resolve, reject });
      if (this.waiting.size === 1) this.worker.ref();
      this.worker.postMessage({ id, kind, body });
    });
  }

  /** Makes one request, and then terminates the thread. */
  requestOnce(kind: string, body: unknown): Promise<unknown> {
    return this.request(kind, body).finally(() => this.terminate());
  }

  async terminate(): Promise<void> {
    this.worker.ref(); // or the process could end before the promise does
    await this.worker.terminate();
  }

  private onResponse(response: WorkerResponse): void {
    const waiter = this.waiting.get(response.id);
    if (waiter === undefined) return;
    this.waiting.delete(response.id);
    if (this.waiting.size === 0) this.worker.unref();
    if (response.failure === undefined) waiter.resolve(response.value);
    else waiter.reject(errorOf(response.failure, this.path));
  }

  private onDeath(error: Error): void {
    this.death ??= error;
    const reason = `storage thread died: ${error.message}`;
    for (const waiter of this.waiting.values()) waiter.reject(new Panic(reason, {}, error));
    this.waiting.clear();
  }
}

const READER_HEAP_MB = 256;

/**
 * Reads a whole database in a new worker thread (hash-worker.ts).
 * @param signal terminates the thread, which makes the promise reject
 */
export async function readInThread(
  kind: "check" | "hash" | "heads",
  path: string,
  request: unknown,
  signal?: AbortSignal,
): Promise<unknown> {
  signal?.throwIfAborted();
  const host = new WorkerHost("hash-worker", path, READER_HEAP_MB);
  signal?.addEventListener("abort", () => void host.terminate());
  return host.requestOnce(kind, request);
}
