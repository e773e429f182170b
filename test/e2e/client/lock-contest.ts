// Competition for one lock between this package's client and etcdctl, etcdctl of Go and the JSON gateway,
// with holders that crash. At any moment one of them holds the lock at most, and fencing revisions only grow.

import { spawn } from "node:child_process";
import { join } from "node:path";
import { SeededRandom } from "#base";
import { Client, compare, EtcdError, Mutex, op, Session } from "#client";
import { ownBin, referenceBin } from "../../support/index.js";

/** Share of the holders that crash: their locks end with their leases. */
const CRASHES = 0.1;
const TTL = 2;
const NAME = "rounds";

export interface ContestResult {
  /** The fencing revision of each round, in the order in which the holders entered. */
  readonly revisions: readonly number[];
  readonly crashes: number;
}

/** A lock that a competitor holds. */
interface Held {
  readonly key: string;
  release(): Promise<void>;
  /** Stops renewing the lease, and does nothing else. */
  crash(): void;
}

export class LockContest {
  readonly #endpoints: readonly string[];
  readonly #client: Client;
  #turn = 0;

  /** @param endpoints of members, which the competitors ask in turn */
  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
    this.#client = new Client({ endpoints: [...endpoints] });
  }

  /** Throws when two hold the lock at once. */
  async run(rounds: number): Promise<ContestResult> {
    const random = new SeededRandom(rounds);
    const revisions: number[] = [];
    let crashes = 0;
    const compete = async (lock: () => Promise<Held>): Promise<void> => {
      while (revisions.length < rounds) {
        // On a busy machine a lease may expire while its owner waits.
        const held = await lock().catch((error: EtcdError) => {
          if (!/session is expired|lease not found/.test(error.message)) throw error;
        });
        if (held === undefined) continue;
        const revision = await this.#enter(held.key);
        if (revision !== undefined) revisions.push(revision);
        if (random.float() < CRASHES) {
          crashes++;
          held.crash();
          continue;
        }
        await this.#client.kv.txn({
          compare: [compare.value("inside", "=", held.key)],
          success: [op.delete("inside")],
        });
        await held.release().catch((error: EtcdError) => {
          if (!/lease not found/.test(error.message)) throw error;
        });
      }
    };
    const ours = (): Promise<Held> => this.#lockClient();
    const ourTool = (): Promise<Held> => this.#lockTool([process.execPath, join(ownBin(), "etcdctl")]);
    const goTool = (): Promise<Held> => this.#lockTool([join(referenceBin(), "etcdctl")]);
    const json = (): Promise<Held> => this.#lockJson();
    await Promise.all([ours, goTool, json, ourTool, goTool, json].map(compete));
    return { revisions, crashes };
  }

  close(): void {
    this.#client.close();
  }

  #nextEndpoint(): string {
    return this.#endpoints[this.#turn++ % this.#endpoints.length];
  }

  async #lockClient(): Promise<Held> {
    const session = await Session.create(this.#client, { ttl: TTL });
    const { key } = await new Mutex(session, NAME).lock();
    return {
      key: Buffer.from(key).toString(),
      release: () => session.close(),
      crash: () => session.orphan(),
    };
  }

  async #lockTool([program, ...first]: readonly string[]): Promise<Held> {
    const args = [...first, "--endpoints", this.#nextEndpoint(), "lock", NAME, `--ttl=${TTL}`];
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] });
    const ended = new Promise<void>((resolve) => child.once("exit", () => resolve()));
    let text = "";
    await new Promise<void>((resolve, reject) => {
      child.stdout.on("data", (chunk) => {
        text += chunk;
        if (text.includes("\n")) resolve();
      });
      child.once("exit", () => reject(new EtcdError(2, "mutex: session is expired")));
    });
    return {
      key: text.split("\n")[0],
      release: async () => {
        child.kill("SIGINT");
        await ended;
      },
      crash: () => void child.kill("SIGKILL"),
    };
  }

  async #lockJson(): Promise<Held> {
    const endpoint = this.#nextEndpoint();
    const post = async (path: string, body: object): Promise<Record<string, string>> => {
      const response = await fetch(`http://${endpoint}/v3/${path}`, {
        method: "POST",
        body: JSON.stringify(body),
      });
      if (!response.ok) throw new EtcdError(2, await response.text());
      return (await response.json()) as Record<string, string>;
    };
    const lease = (await post("lease/grant", { TTL }))["ID"];
    const kept = this.#client.lease.keepAlive(BigInt(lease));
    const { key } = await post("lock/lock", { name: Buffer.from(NAME).toString("base64"), lease });
    return {
      key: Buffer.from(key, "base64").toString(),
      release: async () => {
        kept.close();
        await post("lock/unlock", { key });
        await this.#client.lease.revoke(BigInt(lease));
      },
      crash: () => kept.close(),
    };
  }

  /**
   * Enters the protected section: creates the key `inside` under the lease of the lock. It vanishes with the
   * lock in one revision. Returns the fencing revision, or undefined when the lock has expired meanwhile.
   */
  async #enter(key: string): Promise<number | undefined> {
    const lease = BigInt(`0x${key.slice(NAME.length + 1)}`);
    const { kvs } = await this.#client.kv.get(key);
    const revision = kvs[0]?.createRevision;
    if (revision === undefined) return undefined;
    const held = compare.createRevision(key, "=", revision);
    const { succeeded } = await this.#client.kv.txn({
      compare: [held, compare.version("inside", "=", 0)],
      success: [op.put("inside", key, { lease })],
    });
    if (succeeded) return revision;
    const { succeeded: isHeld, responses } = await this.#client.kv.txn({
      compare: [held],
      success: [op.get("inside")],
    });
    if (isHeld) throw new Error(`${key} holds the lock, and another is inside: ${JSON.stringify(responses)}`);
    return undefined;
  }
}
