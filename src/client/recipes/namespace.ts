// Keys below a prefix, by names without it, and with values of one type.

import type { BaseClient } from "../base-client.js";
import { type BytesLike, bytesOf } from "../check.js";
import { type Codec, checkCodec, encodeValue, renamed } from "../codec.js";
import { CALL_OPTIONS, type CallOptions } from "../config.js";
import { checkOptions, type OptionNames } from "../options.js";
import type { PutOptions } from "../range.js";
import { type Change, changeOf, readValue } from "./change.js";
import { keyOf, nameOf } from "./key-name.js";
import { wholeOf } from "./pages.js";
import { TRANSACTION_OPTIONS, type Transaction, type TransactionOptions, transact } from "./transaction.js";
import { type FollowOptions, type Scope, View } from "./view.js";

/** Options of `Namespace.watch`. */
export interface ChangesOptions {
  /** First revision whose changes are reported. Default: the one after the latest. */
  startRevision?: number | undefined;
  /** Ends the loop when it is aborted, without an error. */
  signal?: AbortSignal | undefined;
}

const CHANGES_OPTIONS: OptionNames<ChangesOptions> = { startRevision: true, signal: true };
const VIEW_OPTIONS: OptionNames<FollowOptions> = { signal: true, onRetry: true };
const PUT_OPTIONS = { lease: true, ...CALL_OPTIONS };

/** The keys with one prefix. Everything here names them without it. */
export class Namespace<T = string> {
  private readonly prefix: Uint8Array;

  constructor(
    private readonly client: BaseClient,
    prefix: BytesLike,
    private readonly codec: Codec<T>,
  ) {
    checkCodec(codec);
    this.prefix = bytesOf(prefix, "the prefix");
  }

  /** The same keys with values of another type, such as `json(parse)`. */
  as<U>(codec: Codec<U>): Namespace<U> {
    return new Namespace(this.client, this.prefix, codec);
  }

  /** The keys of this namespace that have a further prefix. */
  namespace(prefix: string): Namespace<T> {
    const codec = renamed(this.codec, (key) => prefix + key);
    return new Namespace(this.client, this.keyOf(prefix), codec);
  }

  /** The value, or undefined if the key does not exist. @throws Error when the codec cannot read the value */
  async get(key: string, options: CallOptions = {}): Promise<T | undefined> {
    checkOptions(options, CALL_OPTIONS, "get");
    const { kvs } = await this.client.kv.get(this.keyOf(key), options);
    return kvs.length === 0 ? undefined : readValue(this.codec, key, kvs[0].value);
  }

  async put(key: string, value: T, options: Pick<PutOptions, "lease"> & CallOptions = {}): Promise<void> {
    checkOptions(options, PUT_OPTIONS, "put");
    await this.client.kv.put(this.keyOf(key), encodeValue(this.codec, value, key), options);
  }

  /** Returns whether the key existed. */
  async delete(key: string, options: CallOptions = {}): Promise<boolean> {
    checkOptions(options, CALL_OPTIONS, "delete");
    return (await this.client.kv.delete(this.keyOf(key), options)).deleted > 0;
  }

  /** All keys that start with `prefix`, as of one revision, in the order of the keys. */
  async list(prefix = "", options: { signal?: AbortSignal | undefined } = {}): Promise<Map<string, T>> {
    checkOptions(options, VIEW_OPTIONS, "list");
    const found = new Map<string, T>();
    for (const kv of (await wholeOf(this.client, this.keyOf(prefix), options)).kvs) {
      const key = nameOf(kv, this.prefix.length);
      found.set(key, readValue(this.codec, key, kv.value));
    }
    return found;
  }

  /**
   * The changes of all keys that start with `prefix`. They go on through outages, without a loss or a repetition.
   * @throws WatchCanceledError when the history has been compacted during an outage. A view goes on then.
   */
  async *watch(prefix = "", options: ChangesOptions = {}): AsyncGenerator<Change<T>, void> {
    checkOptions(options, CHANGES_OPTIONS, "watch");
    const watcher = this.client.watch.create(this.keyOf(prefix), { prefix: true, prevKv: true, ...options });
    for await (const { events } of watcher) {
      for (const event of events) yield changeOf(event, this.codec, this.prefix.length);
    }
  }

  /** All keys that start with `prefix` as a Map that is kept up to date, until `signal` is aborted or the view is closed. */
  async view(prefix = "", options: FollowOptions = {}): Promise<View<T>> {
    checkOptions(options, VIEW_OPTIONS, "view");
    return View.open(this.client, { ...this.scope, prefix: this.keyOf(prefix) }, options);
  }

  /**
   * Replaces a value by what `change` makes of it, and returns the new one. When another program was faster, `change` runs again with the
   * newer value. It gets undefined for a key that does not exist; if it returns what it got, unchanged, nothing is written.
   */
  update(
    key: string,
    change: (value: T | undefined) => T | Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    return this.stm(async (transaction) => {
      const before = await transaction.get(key);
      // The function may change the object that it gets, and return it.
      const written = typeof before === "object" ? this.copyOf(before, key) : undefined;
      const after = await change(before);
      if (after === undefined)
        throw new TypeError(`update of ${key}: the function must return the new value, not undefined`);
      if (after !== before || written?.equals(this.copyOf(after, key)) === false) transaction.put(key, after);
      return after;
    }, options);
  }

  /**
   * Reads and writes several keys as if nothing else happened meanwhile: `work` runs again when a key that it has read was changed. Its
   * writes happen together at its end, or not at all. Returns what `work` returns.
   */
  async stm<R>(
    work: (transaction: Transaction<T>) => R | Promise<R>,
    options: TransactionOptions = {},
  ): Promise<R> {
    checkOptions(options, TRANSACTION_OPTIONS, "stm");
    return transact(this.client, this.scope, work, options);
  }

  /** The encoding of a value as it is now. */
  private copyOf(value: T, key: string): Buffer {
    return Buffer.from(bytesOf(encodeValue(this.codec, value, key), "the value"));
  }

  private get scope(): Scope<T> {
    return { prefix: this.prefix, hiddenBytes: this.prefix.length, codec: this.codec };
  }

  private keyOf(key: string): Uint8Array {
    return keyOf(this.prefix, key);
  }
}
