// Implements `client.enqueue`: it validates the options, and builds the writes that add a job to a work
// queue. producer.ts sends them so that the job is added at most once.

import { randomBytes } from "node:crypto";
import type { BaseClient } from "../../base-client.js";
import { duration, mustBe, textOf } from "../../check.js";
import { type Codec, checkCodec, json } from "../../codec.js";
import { CALL_OPTIONS, type CallOptions } from "../../config.js";
import { op } from "../../kv.js";
import { checkOptions, type OptionNames } from "../../options.js";
import { Shutdown } from "../../shutdown.js";
import { idValue, type Position, PRIORITY_DEFAULT, PRIORITY_MAX, QueueKeys, TIME_MAX } from "./keys.js";
import { Producer } from "./producer.js";

export interface EnqueueOptions<T = unknown> extends CallOptions {
  /** How the job is encoded. Default: `json()`. */
  codec?: Codec<T> | undefined;
  /**
   * Time before the job may begin. It is added to this machine's clock and compared with the workers' clocks.
   * Default 0.
   */
  delayMs?: number | undefined;
  /**
   * Names the job for `cancelJob`, and keeps other jobs with this key out until it has ended. Default: no
   * key.
   */
  key?: string | undefined;
  /** From 0, which runs first, to 9. Default: 5. */
  priority?: number | undefined;
}

const ENQUEUE_OPTIONS: OptionNames<EnqueueOptions> = {
  ...CALL_OPTIONS,
  codec: true,
  delayMs: true,
  key: true,
  priority: true,
};

/** Jobs that this process has added. The count keeps those of one millisecond in order. */
let added = 0;

/** Returns whether the job was added: false if one with its key is in the queue. */
export async function enqueue<T>(
  client: BaseClient,
  queue: string,
  job: T,
  options: EnqueueOptions<T>,
): Promise<boolean> {
  checkOptions(options, ENQUEUE_OPTIONS, "enqueue");
  const { codec = json<T>(), delayMs = 0, key, priority = PRIORITY_DEFAULT } = options;
  const { timeoutMs, signal, requireLeader, endpoint, repeatable, metadata } = options;
  checkCodec(codec);
  if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX)
    throw mustBe("priority", `a whole number from 0 to ${PRIORITY_MAX}`, priority);
  const now = Date.now();
  if (typeof delayMs === "string" || !(delayMs >= 0 && now + delayMs < TIME_MAX))
    throw mustBe("delayMs", "a number of milliseconds", delayMs);
  if (timeoutMs !== undefined) duration(timeoutMs, "timeoutMs");

  const keys = new QueueKeys(queue);
  const ticket = `${(added++ % 2 ** 32).toString(16).padStart(8, "0")}-${randomBytes(8).toString("hex")}`;
  const id = key === undefined ? ticket : textOf(key, "key");
  const position: Position = { priority, time: Math.ceil(now + delayMs), failures: 0, id };
  const jobKey = delayMs > 0 ? keys.delayedKey(position) : keys.waitingKey(position);
  const encoded = codec.encode(job);
  // The request is sent later, and the caller may reuse its buffer as soon as this function has been called.
  const puts = [op.put(jobKey, encoded instanceof Uint8Array ? Buffer.from(encoded) : encoded)];
  const idKey = key === undefined ? undefined : keys.idKey(key);
  if (idKey !== undefined) puts.push(op.put(idKey, idValue(ticket, position)));
  const call = { timeoutMs, signal, requireLeader, endpoint, repeatable, metadata };
  const producer = Producer.of(client, keys, metadata);
  return Shutdown.of(client).running.during(() => producer.add({ ticket, idKey, puts }, call));
}
