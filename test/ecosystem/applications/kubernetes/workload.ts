// Writers and a watcher at an API server while things fail below it. What was acknowledged must be there
// afterwards, and the watcher must have seen it, each change once and in order.

import { eventually } from "../../../support/index.js";
import type { ApiServer, Pod, WatchEvent } from "./api-server.js";

const WRITERS = 8;
const PAUSE_AFTER_REFUSAL_MS = 100;

/** What the check found, each as `name resourceVersion`. All empty: nothing was lost. */
export interface Losses {
  /** Acknowledged, and not in the list afterwards; or in the list in spite of an acknowledged deletion. */
  readonly notInList: string[];
  readonly notWatched: string[];
  /** Watched after a later change. */
  readonly outOfOrder: string[];
}

export class Workload {
  /** The resource version of each pod's last acknowledged change; undefined once it is deleted. */
  readonly known = new Map<string, string | undefined>();
  /** Pods of which a change had no answer: it may be made or not, and even later. */
  readonly unsure = new Set<string>();
  /** Acknowledged changes, as `name resourceVersion`. */
  readonly acknowledged: string[] = [];
  readonly seen: WatchEvent[] = [];
  readonly refusals = new Map<string, number>();
  readonly #server: ApiServer;
  readonly #resource: string;
  #isRunning = true;
  #tasks: Promise<void>[] = [];
  /** The resource version up to which the watcher has seen everything. */
  #watched = "";

  constructor(server: ApiServer, resource: string) {
    this.#server = server;
    this.#resource = resource;
  }

  async start(): Promise<void> {
    const { body } = await this.#server.list(this.#resource);
    void this.#watch(body.metadata.resourceVersion);
    this.#tasks = Array.from({ length: WRITERS }, (_, writer) => this.#write(writer));
  }

  /** Resolves once so many further changes are acknowledged. */
  async writeMore(count: number): Promise<void> {
    const end = this.acknowledged.length + count;
    await eventually("acknowledged changes", async () => this.acknowledged.length >= end);
  }

  /** Ends the writers once their last call is answered. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#tasks);
  }

  /** One pod after another: created, changed twice, and every second one deleted. */
  async #write(writer: number): Promise<void> {
    for (let i = 0; this.#isRunning; i++) {
      const name = `w${writer}-${i}`;
      const isDone =
        (await this.#change(name, "POST", "0")) &&
        (await this.#change(name, "PUT", "1")) &&
        (await this.#change(name, "PUT", "2")) &&
        (i % 2 === 0 || (await this.#change(name, "DELETE")));
      if (isDone) continue;
      this.unsure.add(name);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_AFTER_REFUSAL_MS));
    }
  }

  /** Whether the change was acknowledged. */
  async #change(name: string, method: "POST" | "PUT" | "DELETE", nodeName?: string): Promise<boolean> {
    const pod: Pod = { metadata: { name, resourceVersion: this.known.get(name) }, spec: { nodeName } };
    const path = method === "POST" ? this.#resource : `${this.#resource}/${name}`;
    const body = method === "DELETE" ? undefined : pod;
    const answer = await this.#server.call(method, path, body).catch((error: Error) => error);
    if (answer instanceof Error || answer.status >= 300) {
      const why = answer instanceof Error ? answer.message : `${answer.status} ${answer.body.message}`;
      const cause = why.replaceAll(name, "NAME");
      this.refusals.set(cause, (this.refusals.get(cause) ?? 0) + 1);
      return false;
    }
    const version = method === "DELETE" ? undefined : answer.body.metadata.resourceVersion!;
    this.known.set(name, version);
    if (version !== undefined) this.acknowledged.push(`${name} ${version}`);
    return true;
  }

  /** Looks for everything that was acknowledged, once the watcher has caught up. */
  async check(): Promise<Losses> {
    const marker = await this.#server.create(this.#resource, { metadata: { name: "last" } });
    const last = Number(marker.body.metadata.resourceVersion);
    await eventually("the watcher has caught up", async () => Number(this.#watched) >= last);
    const { body } = await this.#server.list(this.#resource);
    const listed = new Map(body.items.map(({ metadata }) => [metadata.name, metadata.resourceVersion]));
    const sure = [...this.known].filter(([name]) => !this.unsure.has(name));
    const seen = this.seen.map(({ object: { metadata } }) => `${metadata.name} ${metadata.resourceVersion}`);
    const all = new Set(seen);
    return {
      notInList: sure.filter(([name, version]) => listed.get(name) !== version).map((pod) => pod.join(" ")),
      notWatched: this.acknowledged.filter((change) => !all.has(change)),
      outOfOrder: seen.filter((change, i) => i > 0 && versionOf(change) <= versionOf(seen[i - 1])),
    };
  }

  /** Follows the changes, with a new watch where the last one ended. */
  async #watch(resourceVersion: string): Promise<void> {
    this.#watched = resourceVersion;
    while (!this.#server.hasEnded) {
      try {
        for await (const event of this.#server.watch(this.#resource, this.#watched)) {
          if (event.type === "ERROR") throw new Error(JSON.stringify(event.object));
          this.#watched = event.object.metadata.resourceVersion!;
          if (event.type !== "BOOKMARK") this.seen.push(event);
        }
      } catch (error) {
        if (!this.#server.hasEnded) this.refusals.set(`watch: ${(error as Error).message}`, 1);
        await new Promise((resolve) => setTimeout(resolve, PAUSE_AFTER_REFUSAL_MS));
      }
    }
  }
}

const versionOf = (change: string): number => Number(change.split(" ")[1]);
