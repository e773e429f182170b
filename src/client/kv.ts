// `client.kv`: the calls of etcd's KV service, which get, put and delete keys, run transactions and compact
// the history. range.ts and txn.ts build the requests, and kv-messages.ts encodes them.

import { type LeaseId, rpcpb, StatusCode, type TxnRequest } from "#proto";
import { ServiceClient } from "./caller.js";
import { type BytesLike, secondsOf, wholeNumber } from "./check.js";
import { CALL_OPTIONS, type CallOptions } from "./config.js";
import { EtcdError } from "./errors.js";
import type { DeleteResponse, GetResponse, PutResponse, TxnResponse } from "./kv-messages.js";
import * as codec from "./kv-messages.js";
import { headerOf, type WithHeader } from "./messages.js";
import { checkOptions } from "./options.js";
import {
  type DeleteOptions,
  deleteRequest,
  type GetOptions,
  type PutOptions,
  putRequest,
  rangeRequest,
} from "./range.js";
import { isSerializableRead, type Txn, txnRequest } from "./txn.js";

/**
 * Builds the operations of a transaction. The arguments are those of the `KvClient` methods of the same name.
 */
export const op = {
  /** Builds an operation that reads a key or a range. */
  get: rangeRequest,
  /** Builds an operation that writes a key. */
  put: putRequest,
  /** Builds an operation that deletes a key or a range. */
  delete: deleteRequest,
  /** Builds a nested transaction. */
  txn: txnRequest,
} as const;

const COMPACT_OPTIONS = { physical: true, ...CALL_OPTIONS };

/** The option of `put` that makes its key expire. */
export interface TtlOptions {
  /**
   * Deletes the key after this many seconds, unless it is written again. The call grants a lease for the key,
   * so it costs two writes. It cannot be combined with `lease`.
   */
  ttl?: number | undefined;
}

/** One chunk of a range that is read with `rangeStream`. */
export interface GetChunk {
  /** The keys of this chunk, with their values. */
  kvs: GetResponse["kvs"];
  /** The header, `more` and `count` of the whole range. It is set only in the last chunk. */
  last: Pick<GetResponse, "header" | "more" | "count"> | undefined;
}

/** Reads and writes keys. It is available as `client.kv`. */
export class KvClient extends ServiceClient {
  /**
   * Reads one key or a range. The read is linearizable unless `serializable` is set.
   * @throws EtcdError with row ErrCompacted or ErrFutureRev if the requested revision is not available
   */
  async get(key: BytesLike, options: GetOptions & CallOptions = {}): Promise<GetResponse> {
    const request = codec.encodeRange(rangeRequest(key, options));
    const response = await this.caller.unary("/etcdserverpb.KV/Range", request, callOptionsOf(options));
    return codec.decodeGetResponse(response);
  }

  /**
   * Streams a range of any size in chunks, in key order and at a single revision. It requires etcd 3.7 or
   * later, and does not support revision filters.
   */
  async *rangeStream(key: BytesLike, options: GetOptions & CallOptions = {}): AsyncGenerator<GetChunk, void> {
    const request = codec.encodeRange(rangeRequest(key, options));
    const responses = this.caller.serverStream(
      "/etcdserverpb.KV/RangeStream",
      request,
      callOptionsOf(options),
    );
    for await (const bytes of responses) {
      const { kvs, header, more, count } = codec.decodeGetResponse(codec.rangeResponseIn(bytes));
      yield { kvs, last: header.clusterId === 0n ? undefined : { header, more, count } };
    }
  }

  /**
   * Writes one key. After an Unavailable error the key may or may not have been written, so the client does
   * not retry the put unless `repeatable` is set.
   */
  async put(
    key: BytesLike,
    value: BytesLike,
    options: PutOptions & TtlOptions & CallOptions = {},
  ): Promise<PutResponse> {
    if (options?.ttl !== undefined) return this.putWithTtl(key, value, options);
    const request = codec.encodePut(putRequest(key, value, options));
    return codec.decodePutResponse(await this.caller.unary("/etcdserverpb.KV/Put", request, options));
  }

  /** If the put fails, its lease is left to expire, because the key may have been written all the same. */
  private async putWithTtl(
    key: BytesLike,
    value: BytesLike,
    { ttl, ...options }: PutOptions & TtlOptions & CallOptions,
  ): Promise<PutResponse> {
    const request = putRequest(key, value, options);
    if (options.lease !== undefined) throw new TypeError("put cannot have both `ttl` and `lease`");
    if (request.ignoreLease) throw new TypeError("put cannot have both `ttl` and `ignoreLease`");
    const began = performance.now();
    request.lease = await this.grant(secondsOf(ttl as number, "ttl"), options);
    const limitMs = options.timeoutMs ?? this.caller.config.callTimeoutMs;
    const rest = { ...options, timeoutMs: limitMs && limitMs - (performance.now() - began) };
    const response = await this.caller.unary("/etcdserverpb.KV/Put", codec.encodePut(request), rest);
    return codec.decodePutResponse(response);
  }

  private async grant(ttl: number, options: CallOptions): Promise<LeaseId> {
    // The options have been checked as those of a put.
    const granted = await this.caller.call(
      rpcpb.Lease.method.leaseGrant,
      { TTL: BigInt(ttl) },
      options,
      options,
    );
    if (granted.error !== "") throw new EtcdError(StatusCode.Unknown, granted.error);
    return granted.ID;
  }

  /** Deletes one key or a range. A missing key is not an error; check `deleted` in the response. */
  async delete(key: BytesLike, options: DeleteOptions & CallOptions = {}): Promise<DeleteResponse> {
    const request = codec.encodeDelete(deleteRequest(key, options));
    return codec.decodeDeleteResponse(
      await this.caller.unary("/etcdserverpb.KV/DeleteRange", request, options),
    );
  }

  /** Runs a transaction. All its changes share one revision. If an operation fails, nothing is changed. */
  async txn(txn: Txn, options: CallOptions = {}): Promise<TxnResponse> {
    checkOptions(options, CALL_OPTIONS, "txn");
    const request = txnRequest(txn);
    const callOptions = isSerializable(request) ? callOptionsOf({ ...options, serializable: true }) : options;
    const response = await this.caller.unary("/etcdserverpb.KV/Txn", codec.encodeTxn(request), callOptions);
    return codec.decodeTxnResponse(response);
  }

  /**
   * Discards the history before `revision`.
   * @param options with `physical`, the call waits until the history has been removed from the backend
   */
  async compact(
    revision: number,
    options: {
      /** Waits until the member has removed the compacted revisions from its database. Default: false. */
      physical?: boolean | undefined;
    } & CallOptions = {},
  ): WithHeader {
    const request = {
      revision: BigInt(wholeNumber(revision, "the revision")),
      physical: options.physical ?? false,
    };
    const { header } = await this.caller.call(rpcpb.KV.method.compact, request, options, COMPACT_OPTIONS);
    return { header: headerOf(header) };
  }
}

/** Lets serializable reads go to a member without a leader, which can still serve them. */
function callOptionsOf(options: GetOptions & CallOptions): CallOptions {
  return options.serializable === true ? { requireLeader: false, ...options } : options;
}

/**
 * Whether the transaction consists only of serializable reads, which a member serves from its local state.
 */
function isSerializable({ success, failure }: TxnRequest): boolean {
  const isEmpty = success.length + failure.length === 0;
  return !isEmpty && success.every(isSerializableRead) && failure.every(isSerializableRead);
}
