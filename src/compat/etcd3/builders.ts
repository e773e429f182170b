// The fluent request builders of the npm package etcd3, reimplemented on our client, for gets, puts, deletes
// and transactions. Except for a transaction, which needs `commit()`, a builder sends its request when it is
// awaited: `await client.get("key")`.

import type { ICallable } from "./calls.js";
import { CompareResult, CompareTarget, SortOrder, SortTarget } from "./enums.js";
import type { GrpcCallOptions } from "./options.js";
import { type Rangable, Range, toBuffer, within, without } from "./range.js";
import type {
  ICompare,
  IDeleteRangeRequest,
  IDeleteRangeResponse,
  IKeyValue,
  IPutRequest,
  IPutResponse,
  IRangeRequest,
  IRangeResponse,
  IRequestOp,
  IResponseHeader,
  ITxnRequest,
  ITxnResponse,
} from "./types.js";

/**
 * Throws TypeError for an unknown name. In untyped code, a typo would otherwise silently sort or compare by
 * another field.
 */
function checkName(name: string, table: object, what: string): void {
  if (Object.hasOwn(table, name)) return;
  const names = Object.keys(table).filter((known) => !/^\d/.test(known));
  throw new TypeError(`${what} must be one of ${names.join(", ")}, not ${name}`);
}

/** The object that executes a request, and the namespace prefix for its keys. */
export interface Target {
  readonly calls: ICallable;
  readonly prefix: Buffer;
}

export interface IOperation {
  op(): Promise<IRequestOp>;
}

abstract class Builder<T> implements PromiseLike<T> {
  protected callOptions: GrpcCallOptions | undefined;

  constructor(protected readonly target: Target) {}

  /** Sets the deadline and metadata of the call. */
  options(options: GrpcCallOptions | undefined): this {
    this.callOptions = options;
    return this;
  }

  // biome-ignore lint/suspicious/noThenProperty: builders of etcd3 are sent when they are awaited
  then<R = T, V = never>(
    onFulfilled?: ((value: T) => R | PromiseLike<R>) | null,
    onRejected?: ((error: unknown) => V | PromiseLike<V>) | null,
  ): Promise<R | V> {
    return this.createPromise().then(onFulfilled, onRejected);
  }

  catch<R>(onRejected: (error: unknown) => R | PromiseLike<R>): Promise<T | R> {
    return this.createPromise().catch(onRejected);
  }

  protected abstract createPromise(): Promise<T>;

  protected send<Response>(method: string, request: object): Promise<Response> {
    return this.target.calls.exec("KV", method, request, this.callOptions);
  }
}

export abstract class RangeBuilder<T> extends Builder<T> implements IOperation {
  protected request: IRangeRequest = {};

  revision(revision: number | string): this {
    return this.set({ revision });
  }
  serializable(serializable: boolean): this {
    return this.set({ serializable });
  }
  minModRevision(revision: number | string): this {
    return this.set({ min_mod_revision: revision });
  }
  maxModRevision(revision: number | string): this {
    return this.set({ max_mod_revision: revision });
  }
  minCreateRevision(revision: number | string): this {
    return this.set({ min_create_revision: revision });
  }
  maxCreateRevision(revision: number | string): this {
    return this.set({ max_create_revision: revision });
  }

  /** Sends the request and returns the raw response. */
  exec(): Promise<IRangeResponse> {
    return this.send("range", within(this.target.prefix, this.request));
  }

  async op(): Promise<IRequestOp> {
    return { request_range: within(this.target.prefix, this.request) };
  }

  protected set(fields: IRangeRequest): this {
    this.request = { ...this.request, ...fields };
    return this;
  }
}

/** Gets one key. Awaiting it returns the value as a string, or null if the key does not exist. */
export class SingleRangeBuilder extends RangeBuilder<string | null> {
  constructor(target: Target, key: string | Buffer) {
    super(target);
    this.set({ key: toBuffer(key) });
  }

  async json(): Promise<unknown> {
    const text = await this.string();
    return text === null ? null : JSON.parse(text);
  }

  async string(encoding: BufferEncoding = "utf8"): Promise<string | null> {
    return (await this.buffer())?.toString(encoding) ?? null;
  }

  /** Returns the value as a number, NaN if it is not numeric, or null if the key does not exist. */
  async number(): Promise<number | null> {
    const text = await this.string();
    return text === null ? null : Number(text);
  }

  async buffer(): Promise<Buffer | null> {
    return (await this.exec()).kvs[0]?.value ?? null;
  }

  async exists(): Promise<boolean> {
    return (await this.exec()).count !== "0";
  }

  protected createPromise(): Promise<string | null> {
    return this.string();
  }
}

/** Gets several keys. Awaiting it returns an object that maps each key to its value as a string. */
export class MultiRangeBuilder extends RangeBuilder<{ [key: string]: string }> {
  constructor(target: Target) {
    super(target);
    this.prefix("");
  }

  prefix(value: string | Buffer): this {
    return this.inRange({ prefix: value });
  }
  inRange(range: Rangable): this {
    const { start, end } = Range.from(range);
    return this.set({ key: start, range_end: end });
  }
  all(): this {
    return this.prefix("");
  }
  limit(count: number): this {
    return this.set({ limit: Number.isFinite(count) ? count : 0 });
  }
  sort(target: keyof typeof SortTarget, order: keyof typeof SortOrder): this {
    checkName(target, SortTarget, "what keys are sorted by");
    checkName(order, SortOrder, "the order of keys");
    return this.set({ sort_target: target, sort_order: order });
  }

  /** Sends the request and returns the raw response, with the namespace prefix removed from the keys. */
  override async exec(): Promise<IRangeResponse> {
    const response = await super.exec();
    const { prefix } = this.target;
    return { ...response, kvs: response.kvs.map((kv) => ({ ...kv, key: without(prefix, kv.key) })) };
  }

  async count(): Promise<number> {
    return Number((await this.set({ count_only: true }).exec()).count);
  }

  async keys(encoding: BufferEncoding = "utf8"): Promise<string[]> {
    return (await this.keyBuffers()).map((key) => key.toString(encoding));
  }

  async keyBuffers(): Promise<Buffer[]> {
    const { kvs } = await this.set({ keys_only: true }).exec();
    return kvs.map(({ key }) => key);
  }

  json(): Promise<{ [key: string]: unknown }> {
    return this.valuesBy((value) => JSON.parse(value.toString()));
  }
  strings(encoding: BufferEncoding = "utf8"): Promise<{ [key: string]: string }> {
    return this.valuesBy((value) => value.toString(encoding));
  }
  numbers(): Promise<{ [key: string]: number }> {
    return this.valuesBy((value) => Number(value.toString()));
  }
  buffers(): Promise<{ [key: string]: Buffer }> {
    return this.valuesBy((value) => value);
  }

  protected createPromise(): Promise<{ [key: string]: string }> {
    return this.strings();
  }

  private async valuesBy<V>(convert: (value: Buffer) => V): Promise<{ [key: string]: V }> {
    const { kvs } = await this.exec();
    return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), convert(value)]));
  }
}

export class DeleteBuilder extends Builder<IDeleteRangeResponse> implements IOperation {
  private request: IDeleteRangeRequest = {};

  key(value: string | Buffer): this {
    this.request = { key: toBuffer(value) };
    return this;
  }
  prefix(value: string | Buffer): this {
    return this.inRange({ prefix: value });
  }
  range(range: Range): this {
    return this.inRange(range);
  }
  all(): this {
    return this.prefix("");
  }
  inRange(range: Rangable): this {
    const { start, end } = Range.from(range);
    this.request = { key: start, range_end: end };
    return this;
  }

  /** Deletes the keys and returns their previous key-value pairs. */
  async getPrevious(): Promise<IKeyValue[]> {
    this.request.prev_kv = true;
    return (await this.exec()).prev_kvs;
  }

  exec(): Promise<IDeleteRangeResponse> {
    return this.send("deleteRange", within(this.target.prefix, this.request));
  }

  async op(): Promise<IRequestOp> {
    return { request_delete_range: within(this.target.prefix, this.request) };
  }

  protected createPromise(): Promise<IDeleteRangeResponse> {
    return this.exec();
  }
}

export class PutBuilder extends Builder<IPutResponse> implements IOperation {
  private request: IPutRequest;
  private leaseId: Promise<number | string> | undefined;

  constructor(target: Target, key: string | Buffer) {
    super(target);
    this.request = { key: toBuffer(key) };
  }

  value(value: string | Buffer | number): this {
    this.request.value = toBuffer(value);
    return this;
  }
  lease(lease: number | string | Promise<string | number>): this {
    this.leaseId = Promise.resolve(lease);
    // Avoid an unhandled rejection. If the lease is not granted, the request itself rejects.
    this.leaseId.catch(() => undefined);
    return this;
  }
  ignoreLease(): this {
    this.request.ignore_lease = true;
    return this;
  }

  /** Puts the key and returns its previous key-value pair. */
  async getPrevious(): Promise<IKeyValue & { header: IResponseHeader }> {
    this.request.prev_kv = true;
    const { prev_kv, header } = await this.exec();
    return { ...prev_kv, header };
  }

  /** Gives the key a new revision without changing its value. */
  touch(): Promise<IPutResponse> {
    this.request.value = undefined;
    this.request.ignore_value = true;
    return this.exec();
  }

  async exec(): Promise<IPutResponse> {
    return await this.send("put", await this.complete());
  }

  async op(): Promise<IRequestOp> {
    return { request_put: await this.complete() };
  }

  protected createPromise(): Promise<IPutResponse> {
    return this.exec();
  }

  private async complete(): Promise<IPutRequest> {
    const request = within(this.target.prefix, this.request);
    return this.leaseId === undefined ? request : { ...request, lease: await this.leaseId };
  }
}

export const comparator = {
  "==": CompareResult.Equal,
  "===": CompareResult.Equal,
  ">": CompareResult.Greater,
  "<": CompareResult.Less,
  "!=": CompareResult.NotEqual,
  "!==": CompareResult.NotEqual,
};

export interface ICompareTarget {
  value: CompareTarget;
  key: keyof ICompare;
}

/** For each comparison target, the request field that holds the operand. */
export const compareTarget: { [key in keyof typeof CompareTarget]: keyof ICompare } = {
  Version: "version",
  Create: "create_revision",
  Mod: "mod_revision",
  Value: "value",
  Lease: "lease",
};

/** Builds the transaction that `client.if(...)` starts. */
export class ComparatorBuilder {
  private readonly compare: ICompare[] = [];
  private success: Promise<IRequestOp>[] = [];
  private failure: Promise<IRequestOp>[] = [];
  private callOptions: GrpcCallOptions | undefined;

  constructor(private readonly target: Target) {}

  options(options: GrpcCallOptions | undefined): this {
    this.callOptions = options;
    return this;
  }

  and(
    key: string | Buffer,
    column: keyof typeof CompareTarget,
    cmp: keyof typeof comparator,
    value: string | Buffer | number,
  ): this {
    checkName(column, compareTarget, "what is compared");
    checkName(cmp, comparator, "the comparison");
    const fields = { key: toBuffer(key), result: comparator[cmp], target: CompareTarget[column] };
    const compared = column === "Value" ? toBuffer(value) : value;
    this.compare.push(within(this.target.prefix, { ...fields, [compareTarget[column]]: compared }));
    return this;
  }

  // biome-ignore lint/suspicious/noThenProperty: etcd3's name for what a transaction does when the comparisons hold
  then(...clauses: (IRequestOp | IOperation)[]): this {
    this.success = this.mapOperations(clauses);
    return this;
  }

  else(...clauses: (IRequestOp | IOperation)[]): this {
    this.failure = this.mapOperations(clauses);
    return this;
  }

  async commit(): Promise<ITxnResponse> {
    const [success, failure] = await Promise.all([Promise.all(this.success), Promise.all(this.failure)]);
    const request: ITxnRequest = { compare: this.compare, success, failure };
    return await this.target.calls.exec("KV", "txn", request, this.callOptions);
  }

  mapOperations(clauses: (IRequestOp | IOperation)[]): Promise<IRequestOp>[] {
    return clauses.map(async (clause) => ("op" in clause ? await clause.op() : clause));
  }
}
