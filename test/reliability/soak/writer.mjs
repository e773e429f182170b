// Generates the soak test's load: puts and deletes of random keys, as fast as the member responds. It tracks
// the length of every stored value, so it knows the exact size of the live data without asking the member.

import { bytesField, PUT, putRequest } from "../../../tools/bench/messages.mjs";

const DELETE_RANGE = "/etcdserverpb.KV/DeleteRange";
const CONNECTIONS = 10;
const CALLS_PER_CONNECTION = 20;
const KEY_BYTES = 20;
/** Of this many writes one is a delete. */
const DELETE_EVERY = 20;
const VALUE_BYTES_MIN = 128;
/** Revisions between two notes of how much was superseded. */
const NOTE_REVISIONS = 256;
const ABSENT = -1;

export class Writer {
  /** @param {number} keys @param {number} valueBytesMax @param {() => number} random */
  constructor(keys, valueBytesMax, random) {
    this.valueBytesMax = valueBytesMax;
    this.random = random;
    /** Bytes of each key's value. */
    this.lengths = new Int32Array(keys).fill(ABSENT);
    /** Keys with a write under way: another one could be applied before it. */
    this.busy = new Uint8Array(keys);
    this.text = Buffer.from(Array.from({ length: 4 * valueBytesMax }, () => 32 + Math.floor(random() * 95)));
    /** Keys below this one were put at least once. */
    this.filled = 0;
    this.liveKeys = 0;
    /** Bytes of all keys and values that are current. */
    this.liveBytes = 0;
    /**
     * Bytes of those that were, up to now, and at every NOTE_REVISIONS-th write. Each write makes a revision.
     */
    this.supersededBytes = 0;
    this.notes = [0];
    this.writes = 0;
    /** @type {Error | undefined} */
    this.failure = undefined;
  }

  /**
   * Writes until `isOver` says so; resolves when every call is answered. At first each key is put once, in
   * order.
   */
  async run(endpoint, isOver) {
    const clients = await Promise.all(Array.from({ length: CONNECTIONS }, () => endpoint.dial()));
    const chains = clients.flatMap((client) =>
      Array.from({ length: CALLS_PER_CONNECTION }, () => this.chain(client, isOver)),
    );
    await Promise.all(chains);
    for (const client of clients) client.close();
  }

  /** One write after the other. */
  chain(client, isOver) {
    return new Promise((resolve) => {
      const next = () => {
        if (this.failure !== undefined || isOver()) return resolve();
        const key = this.chooseKey();
        const length = this.chooseLength(key);
        this.busy[key] = 1;
        const name = Buffer.from(`soak/${String(key).padStart(KEY_BYTES - 5, "0")}`);
        const onEnd = (error) => {
          this.busy[key] = 0;
          if (error === undefined) this.count(key, length);
          else this.failure ??= error;
          next();
        };
        const observer = { onMessage() {}, onEnd };
        if (length === ABSENT) client.call(DELETE_RANGE, bytesField(1, name), observer);
        else client.call(PUT, putRequest(name, this.value(length)), observer);
      };
      next();
    });
  }

  chooseKey() {
    const { lengths, busy, random } = this;
    if (this.filled < lengths.length) return this.filled++;
    for (;;) {
      const key = Math.floor(random() * lengths.length);
      if (busy[key] === 0) return key;
    }
  }

  chooseLength(key) {
    const { lengths, random, valueBytesMax } = this;
    if (lengths[key] !== ABSENT && random() * DELETE_EVERY < 1) return ABSENT;
    // As many between 1 and 2 KiB as between 16 and 32.
    return Math.floor(VALUE_BYTES_MIN * (valueBytesMax / VALUE_BYTES_MIN) ** random());
  }

  value(length) {
    const start = Math.floor(this.random() * (this.text.length - length));
    return this.text.subarray(start, start + length);
  }

  /** Bytes of what was superseded after this revision, and can still be read at it. */
  historySince(revision) {
    const note = Math.floor(Math.max(revision, 0) / NOTE_REVISIONS);
    return this.supersededBytes - (this.notes[note] ?? this.supersededBytes);
  }

  count(key, length) {
    const before = this.lengths[key];
    this.liveKeys += (length === ABSENT ? 0 : 1) - (before === ABSENT ? 0 : 1);
    this.liveBytes += sizeOf(length) - sizeOf(before);
    this.supersededBytes += sizeOf(before);
    this.lengths[key] = length;
    if (++this.writes % NOTE_REVISIONS === 0) this.notes.push(this.supersededBytes);
  }
}

function sizeOf(length) {
  return length === ABSENT ? 0 : KEY_BYTES + length;
}
