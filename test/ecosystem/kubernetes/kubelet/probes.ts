// A container's HTTP probes, with their own paths, timeouts, periods and failure thresholds.
//
// One thing differs from the kubelet, to save time: the startup probe is sent five times a second. It has as long
// to succeed as under the kubelet, so a pod can only become ready earlier, and a rollout only be faster.

import { get as httpGet } from "node:http";
import { get as httpsGet } from "node:https";
import { setTimeout as pause } from "node:timers/promises";
import { type Container, type Probe, unsupported } from "./pod.js";

const STARTUP_PERIOD_MS = 200;
const DEFAULTS = { initialDelaySeconds: 0, periodSeconds: 10, timeoutSeconds: 1, failureThreshold: 3 };

export interface ProbeListener {
  setReady(isReady: boolean): void;
  /** The startup or the liveness probe has failed for good, and the container has to be restarted. */
  onUnhealthy(probe: "startup" | "liveness"): void;
}

export class Prober {
  constructor(
    private readonly container: Container,
    private readonly podIp: string,
    private readonly exit: AbortSignal,
  ) {}

  /** Resolves once the container has exited, or nothing is left to probe. */
  async run(listener: ProbeListener): Promise<void> {
    const { startupProbe, readinessProbe, livenessProbe } = this.container;
    try {
      if (startupProbe && !(await this.starts(startupProbe))) return listener.onUnhealthy("startup");
      if (!readinessProbe) listener.setReady(true);
      await Promise.all([
        readinessProbe && this.follow(readinessProbe, (isReady) => listener.setReady(isReady)),
        livenessProbe && this.follow(livenessProbe, (isLive) => isLive || listener.onUnhealthy("liveness")),
      ]);
    } catch (error) {
      if ((error as Error).name !== "AbortError") throw error;
    }
  }

  private async starts(probe: Probe): Promise<boolean> {
    const { initialDelaySeconds, periodSeconds, failureThreshold } = { ...DEFAULTS, ...probe };
    const deadline =
      performance.now() + 1000 * (initialDelaySeconds + periodSeconds * (failureThreshold - 1));
    while (!(await this.succeeds(probe))) {
      if (performance.now() > deadline) return false;
      await pause(STARTUP_PERIOD_MS, undefined, { signal: this.exit });
    }
    return true;
  }

  private async follow(probe: Probe, onVerdict: (isHealthy: boolean) => void): Promise<never> {
    const { initialDelaySeconds, periodSeconds, failureThreshold } = { ...DEFAULTS, ...probe };
    await pause(1000 * initialDelaySeconds, undefined, { signal: this.exit });
    for (let failures = 0; ; ) {
      failures = (await this.succeeds(probe)) ? 0 : failures + 1;
      if (failures === 0 || failures === failureThreshold) onVerdict(failures === 0);
      await pause(1000 * periodSeconds, undefined, { signal: this.exit });
    }
  }

  private async succeeds(probe: Probe): Promise<boolean> {
    const {
      scheme,
      host = this.podIp,
      port,
      path,
    } = probe.httpGet ?? unsupported("probes other than httpGet");
    const options = {
      host,
      port: this.container.ports?.find(({ name }) => name === port)?.containerPort ?? port,
      path,
      // Like the kubelet: a new connection each time, and no verification of the certificate.
      agent: false,
      rejectUnauthorized: false,
      signal: AbortSignal.timeout(1000 * (probe.timeoutSeconds ?? DEFAULTS.timeoutSeconds)),
    };
    const status = await new Promise<number>((resolve) => {
      const get = scheme === "HTTPS" ? httpsGet : httpGet;
      get(options, (response) => resolve(response.resume().statusCode ?? 0)).on("error", () => resolve(0));
    });
    this.exit.throwIfAborted();
    return status >= 200 && status < 400;
  }
}
