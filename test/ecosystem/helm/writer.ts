// Writes a new key ten times a second through the client Service, and records which writes were acknowledged.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { Client, type ClientConfig } from "#client";
import { eventually } from "../../support/eventually.js";

export const KEY_PREFIX = "write/";
const PAUSE_MS = 100;
const TIMEOUT_MS = 2000;

export class Writer {
  /** The revision of each key. */
  readonly acknowledged = new Map<string, number>();
  private keyCount = 0;
  private failedCount = 0;
  private longestGapMs = 0;
  private lastError: unknown;
  private client: Client | undefined;
  private running: Promise<void> | undefined;

  start(config: ClientConfig): void {
    this.client = new Client(config);
    this.running = this.write(this.client);
  }

  async stop(): Promise<void> {
    const { client } = this;
    this.client = undefined;
    await this.running;
    client?.close();
  }

  /** Resolves once a write that began after this call has been acknowledged. */
  async untilProgress(): Promise<void> {
    const before = this.acknowledged.size;
    await eventually("a write", () => assert(this.acknowledged.size > before + 1, String(this.lastError)));
  }

  /** Describes how available the cluster was since the last call. */
  takeSummary(): string {
    const summary = `${this.failedCount} failed, longest gap ${(this.longestGapMs / 1000).toFixed(1)} s`;
    this.failedCount = 0;
    this.longestGapMs = 0;
    return summary;
  }

  private async write(client: Client): Promise<void> {
    let lastMs = performance.now();
    while (this.client === client) {
      const key = `${KEY_PREFIX}${this.keyCount++}`;
      try {
        const { header } = await client.kv.put(key, "x".repeat(500), { timeoutMs: TIMEOUT_MS });
        this.acknowledged.set(key, header.revision);
        this.longestGapMs = Math.max(this.longestGapMs, performance.now() - lastMs);
        lastMs = performance.now();
      } catch (error) {
        this.failedCount++;
        this.lastError = error;
      }
      await pause(PAUSE_MS);
    }
  }
}
