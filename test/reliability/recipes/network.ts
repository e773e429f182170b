// The connection between one simulated process and the server. Any request can be lost before it takes effect
// or afterwards, or take effect long after the client has seen it fail. The process can die or pause at any
// call.

import { copyBytes } from "#base";
import { CallFailure } from "#client";
import { StatusCode } from "#proto";
import type {
  CallSettings,
  ClientStream,
  Connection,
  Connector,
  StreamObserver,
} from "../../../src/client/transport.js";
import type { Process, Scheduler } from "./scheduler.js";
import type { Server } from "./server.js";

/** How long keepalive pings take to detect a connection on which nothing arrives. */
const KEEPALIVE_MS = 36_000;

/** What happens to one request. */
export type Fate = "served" | "request lost" | "response lost" | "applied late" | "unanswered";

export interface Faults {
  /** Called for each unary call. It may kill or pause the process. */
  fateOfCall(process: Process): Fate;
  latencyMs(): number;
}

export class Network implements Connector, Connection {
  /** Each function fails one open call. */
  private readonly calls = new Set<() => void>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly server: Server,
    private readonly faults: Faults,
    private readonly process: Process,
  ) {}

  async connect(): Promise<Connection> {
    return this;
  }

  close(): void {
    for (const fail of [...this.calls, ...this.process.streams]) fail();
  }

  unary(path: string, request: Uint8Array, { signal, timeoutMs }: CallSettings): Promise<Uint8Array> {
    const { scheduler, process } = this;
    const method = methodOf(path);
    if (process.isOver) return new Promise(() => {});
    const fate = this.isPartitioned ? "request lost" : this.faults.fateOfCall(process);
    if (fate !== "served") scheduler.say(() => `${method}: ${fate}`);
    const sent = copyBytes(request);
    return new Promise((resolve, reject) => {
      const settle = (result: Uint8Array | Error): void => {
        cancelDeadline();
        signal?.removeEventListener("abort", cancel);
        this.calls.delete(cancel);
        if (result instanceof Error) reject(result);
        else resolve(result);
      };
      const cancel = (): void => settle(failure(StatusCode.Canceled, "context canceled"));
      const late = (): Error =>
        timeoutMs === undefined ? reset() : failure(StatusCode.DeadlineExceeded, "context deadline exceeded");
      const cancelDeadline = scheduler.after(timeoutMs ?? KEEPALIVE_MS, process, () => settle(late()));
      this.calls.add(cancel);
      signal?.addEventListener("abort", cancel);
      if (signal?.aborted) return cancel();
      if (fate !== "served" && fate !== "unanswered")
        scheduler.after(20 + scheduler.duration(1500), process, () => settle(reset()));
      if (fate === "request lost" || (fate === "unanswered" && scheduler.chance(0.5))) return;
      const delayMs = fate === "applied late" ? 4000 * scheduler.random.float() : this.faults.latencyMs();
      this.atServer(delayMs, () => {
        const response = this.server.call(method, sent);
        if (fate !== "served") return;
        const result = response instanceof Uint8Array ? response : failure(response.code, response.message);
        scheduler.after(this.faults.latencyMs(), process, () => settle(result));
      });
    });
  }

  async stream(path: string, _settings: CallSettings, observer: StreamObserver): Promise<ClientStream> {
    const { scheduler, process } = this;
    if (this.isPartitioned) throw reset();
    let isOpen = true;
    // A constant latency keeps the messages of the stream in order.
    const latencyMs = this.faults.latencyMs();
    const remote = this.server.openStream(methodOf(path), (message) => {
      scheduler.after(latencyMs, process, () => isOpen && observer.onMessage(message));
    });
    const cancel = (): void => {
      isOpen = false;
      process.streams.delete(breakStream);
      remote.close();
    };
    const breakStream = (): void => {
      remote.close();
      scheduler.after(latencyMs, process, () => {
        if (!isOpen) return;
        cancel();
        observer.onEnd(reset());
      });
    };
    process.streams.add(breakStream);
    const send = (message: Uint8Array): void => {
      const sent = copyBytes(message);
      if (!process.isOver) this.atServer(latencyMs, () => isOpen && remote.receive(sent));
    };
    return { send, cancel, halfClose() {}, pause() {}, resume() {} };
  }

  private get isPartitioned(): boolean {
    return this.process.partitionedUntil > this.scheduler.now;
  }

  private atServer(delayMs: number, serve: () => void): void {
    const { scheduler, server } = this;
    // Messages that were sent during a freeze are served after it, in the order of their sending.
    scheduler.after(Math.max(delayMs, server.frozenUntil - scheduler.now), undefined, serve);
  }
}

function methodOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

function failure(code: StatusCode, detail: string): CallFailure {
  return new CallFailure(code, detail);
}

function reset(): CallFailure {
  return failure(StatusCode.Unavailable, "connection reset");
}
