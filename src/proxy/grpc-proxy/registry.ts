// Service discovery among the gRPC proxies of one cluster. Each proxy registers a leased key under a common
// prefix, in the format of etcd's own resolvers, and watches that prefix. A caller that asks any proxy for
// the member list then gets the addresses of all proxies.

import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Logger } from "#base";
import { type Client, json, type View } from "#client";

export interface RegisteredProxy {
  readonly name: string;
  readonly address: string;
}

/** The delay before retrying a rejected request. During an outage the request waits instead of failing. */
const RETRY_MS = 1000;

const CODEC = json((value): RegisteredProxy => {
  const { Addr: address, Metadata: metadata } = value as { Addr: string; Metadata: string };
  return { address, name: JSON.parse(metadata).name };
});

export class Registry {
  private readonly prefix: string;
  private readonly controller = new AbortController();
  private proxies: View<RegisteredProxy> | undefined;

  /** @param prefix the key prefix in the cluster, including the namespace */
  constructor(
    private readonly client: Client,
    prefix: string,
    private readonly logger: Logger,
  ) {
    this.prefix = `${prefix}/`;
  }

  get members(): RegisteredProxy[] {
    return [...(this.proxies?.values() ?? [])];
  }

  /** Registers `address`, and tracks the other proxies until `close` is called. */
  start(address: string, ttl: number): void {
    const { signal } = this.controller;
    void this.retry("failed to create a session", () => this.register(address, ttl));
    void this.retry("failed to establish endpoint watch", async () => {
      this.proxies = await this.client.view(this.prefix, { codec: CODEC, signal });
    });
  }

  close(): void {
    this.controller.abort();
  }

  /** Retries `work` until it succeeds or the registry is closed. */
  private async retry(failure: string, work: () => Promise<void>): Promise<void> {
    const { signal } = this.controller;
    while (!signal.aborted) {
      try {
        return await work();
      } catch (error) {
        if (signal.aborted) return;
        this.logger.warn(failure, { error: String(error) });
      }
      await sleep(RETRY_MS, undefined, { ref: false });
    }
  }

  private async register(address: string, ttl: number): Promise<void> {
    const { signal } = this.controller;
    const value = JSON.stringify({ Op: 0, Addr: address, Metadata: JSON.stringify({ name: hostname() }) });
    await this.client.register(this.prefix + address, value, { ttl, signal });
    this.logger.info("registered session with lease", { addr: address, "lease-ttl": ttl });
  }
}
