// Keeps one pod running as the kubelet does: starts its container, probes it, restarts it when it exits or is
// unhealthy, and stops it within the grace period. It does not know where the pod comes from. static-pods.ts feeds
// it manifests; pods of the API server need only another Sandbox.

import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { type RunningContainer, startContainer } from "./container.js";
import { containerOf, type Image, type Pod, type PodStatus, processOf, type Sandbox } from "./pod.js";
import { Prober } from "./probes.js";

const RESTART_DELAY_MS = 1000;

export interface PodEvent {
  readonly pod: string;
  /** Stopped: it exited after the worker asked it to. Crashed: it exited by itself. */
  readonly reason: "Started" | "Stopped" | "Crashed" | "Unhealthy";
  /** The image, the exit code, or the probe that failed. */
  readonly detail: string;
}

export interface NodeServices {
  /** By name. A pod with any other image stays Pending, as after a failed pull. */
  readonly images: Readonly<Record<string, Image>>;
  readonly logDirectory: string;
  readonly report: (event: PodEvent) => void;
}

export class PodWorker {
  private container: RunningContainer | undefined;
  private isReady = false;
  private isStopping = false;
  private readonly finished: Promise<void>;

  constructor(
    readonly pod: Pod,
    private readonly sandbox: Sandbox,
    private readonly node: NodeServices,
  ) {
    const image = node.images[containerOf(pod).image];
    this.finished = image === undefined ? Promise.resolve() : this.keepRunning(image);
  }

  get status(): PodStatus {
    return {
      phase: this.container === undefined ? "Pending" : "Running",
      podIP: this.sandbox.ip,
      conditions: [{ type: "Ready", status: this.isReady && !this.isStopping ? "True" : "False" }],
    };
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    this.terminate();
    await this.finished;
  }

  private async keepRunning(image: Image): Promise<void> {
    const { pod, sandbox } = this;
    const logFile = join(this.node.logDirectory, `${pod.metadata.name}.log`);
    while (!this.isStopping) {
      const container = await startContainer(processOf(pod, image, sandbox), image, sandbox, logFile);
      this.container = container;
      this.report("Started", containerOf(pod).image);
      if (this.isStopping) this.terminate();
      const probing = new Prober(containerOf(pod), sandbox.ip, container.exit).run({
        setReady: (isReady) => {
          this.isReady = isReady;
        },
        onUnhealthy: (probe) => {
          this.report("Unhealthy", probe);
          this.terminate();
        },
      });
      const [code] = await Promise.all([container.exited, probing]);
      this.isReady = false;
      this.report(this.isStopping ? "Stopped" : "Crashed", String(code));
      if (!this.isStopping) await pause(RESTART_DELAY_MS);
    }
  }

  private terminate(): void {
    const { container } = this;
    const graceMs = 1000 * (this.pod.spec.terminationGracePeriodSeconds ?? 30);
    container?.kill("SIGTERM");
    setTimeout(() => container?.kill("SIGKILL"), graceMs).unref();
  }

  private report(reason: PodEvent["reason"], detail: string): void {
    this.node.report({ pod: this.pod.metadata.name, reason, detail });
  }
}
