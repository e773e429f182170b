// Puts and deletes random keys. Each write also returns the previous version, so that a lost write is noticed
// even if it is overwritten. No revision of the soak changes more than one key.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { compare, EtcdError, op, utf8Text } from "../../../dist/client/index.js";
import { History, Register } from "./ledger.mjs";

/** @typedef {import("../../../dist/client/index.js").KeyValue} KeyValue */

const PREFIX = "/app/data-";
const KEYS = 400;
/** The metrics list the 20 fullest prefixes. With more than that, the number of their series is constant. */
const PREFIXES = 32;
/** At the paced rate, this fills a WAL segment in about nine minutes. */
const VALUE_BYTES_MAX = 8192;
const DELETE_EVERY = 20;
const BURST_WRITES = 1200;
const BURST_WRITERS = 200;
const ELECTION_TIMEOUT_MS = 1000;

/** @param {Uint8Array | string} value @returns {string} */
export function digestOf(value) {
  return createHash("sha1").update(value).digest("base64");
}

/** @param {KeyValue | undefined} kv @returns {import("./ledger.mjs").Version | undefined} */
function versionOf(kv) {
  return kv && { value: digestOf(kv.value), revision: kv.modRevision };
}

export class Writer {
  history = new History();
  /** The keys without a write in flight. */
  #idle = Array.from({ length: KEYS }, (_, i) => new Register(`${PREFIX}${i % PREFIXES}/${i}`));
  #puts = 0;

  /**
   * @param {import("./cluster.mjs").Cluster} cluster
   * @param {import("../../../dist/base/index.js").SeededRandom} random
   */
  constructor(cluster, random) {
    this.cluster = cluster;
    this.client = cluster.connect("tenant");
    this.random = random;
  }

  async write() {
    const [register] = this.#idle.splice(this.random.below(this.#idle.length), 1);
    const deletes = register.known !== undefined && this.random.below(DELETE_EVERY) === 0;
    await (deletes ? this.#delete(register) : this.#put(register)).finally(() => this.#idle.push(register));
  }

  /** Writes at the full rate. Only a stall or an election excuses a failure. */
  async burst() {
    const term = async () => Math.max(...(await this.cluster.statuses()).map(({ raftTerm }) => raftTerm));
    const termBefore = await term();
    const failures = [];
    let [left, slowestMs] = [BURST_WRITES, 0];
    const writeAll = async () => {
      while (left > 0 && failures.length < BURST_WRITES) {
        const startMs = performance.now();
        await this.write().then(
          () => left--,
          (error) => failures.push(error),
        );
        slowestMs = Math.max(slowestMs, performance.now() - startMs);
      }
    };
    await Promise.all(Array.from({ length: BURST_WRITERS }, writeAll));
    const wasDisturbed = slowestMs > ELECTION_TIMEOUT_MS || (await term()) > termBefore;
    assert.ifError(failures.find((error) => !wasDisturbed || !(error instanceof EtcdError)));
  }

  /** @param {KeyValue[]} kvs all keys of the cluster, after the last write */
  check(kvs) {
    assert.equal(this.#idle.length, KEYS);
    const found = new Map(kvs.map((kv) => [utf8Text(kv.key), kv]).filter(([key]) => key.startsWith(PREFIX)));
    for (const register of this.#idle) {
      register.check(versionOf(found.get(register.key)));
      found.delete(register.key);
    }
    assert.deepEqual([...found.keys()], []);
  }

  /** @param {Register} register */
  async #put(register) {
    const value = Buffer.alloc(16 + this.random.below(VALUE_BYTES_MAX), `${++this.#puts} `);
    const digest = digestOf(value);
    register.uncertain.add(digest);
    const { header, prevKv } = await this.client.kv.put(register.key, value, { prevKv: true });
    this.#settle(register, prevKv, digest, header.revision);
  }

  /** @param {Register} register */
  async #delete(register) {
    const { key, known } = register;
    const request = {
      compare: [compare.modRevision(key, "=", known.revision)],
      success: [op.get(key), op.delete(key)],
      failure: [op.get(key)],
    };
    const { header, succeeded, responses } = await this.client.kv.txn(request).catch((error) => {
      register.mayBeDeleted = true;
      throw error;
    });
    if (succeeded) this.#settle(register, responses[0].kvs[0], undefined, header.revision);
    else register.check(versionOf(responses[0].kvs[0]));
  }

  /**
   * @param {Register} register
   * @param {KeyValue | undefined} previous
   * @param {string | undefined} value
   * @param {number} revision
   */
  #settle(register, previous, value, revision) {
    try {
      register.check(versionOf(previous));
    } finally {
      register.acknowledge(value, revision);
    }
    this.history.report(revision, register.key, value);
  }
}
