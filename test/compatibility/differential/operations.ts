// Generates random operations from a seed, to which two servers must respond alike. The generator knows only
// the current revision, which lets it ask for past, compacted and future revisions in useful proportions.
//
// Left out, because two correct servers may answer differently: sorting with ties under a limit, leases that
// run out during the run, ids chosen by the server.

import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { SeededRandom, utf8 } from "#base";
import { RandomRequests } from "../../../src/mvcc/testing/random-requests.js";
import {
  CompactionRequestSchema,
  type DeleteRangeRequest,
  DeleteRangeRequestSchema,
  HashKVRequestSchema,
  LeaseGrantRequestSchema,
  LeaseLeasesRequestSchema,
  LeaseRevokeRequestSchema,
  LeaseTimeToLiveRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
  TxnRequestSchema,
} from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";

export interface Operation {
  /** As in `KV.Put`. */
  readonly method: string;
  readonly bytes: Uint8Array;
  /** May change state; everything else may be sent together with its neighbours. */
  readonly write: boolean;
  /** The order of equal elements in the answer is not promised. */
  readonly unordered: boolean;
}

const LEASES = 12;
const LEASE_TTL_SECONDS = 100_000;
const KEYS = [
  ...Array.from({ length: 48 }, (_, i) => utf8(`k${String(i).padStart(2, "0")}`)),
  new Uint8Array(1),
  Buffer.from([0xff, 1]),
  utf8("k7\0tail"),
];
const VALUES = [100, 20_000].map((length) => Buffer.alloc(length, 0xf0));

export class Operations extends RandomRequests {
  constructor(seed: number) {
    const leases = Array.from({ length: LEASES }, (_, i) => BigInt(1 + i));
    super(new SeededRandom(seed), { keys: KEYS, leases, values: VALUES });
  }

  next(): Operation {
    const draw = this.random.below(1000);
    if (draw < 340) return this.#range();
    if (draw < 600) return make("KV.Put", PutRequestSchema, this.put(), true);
    if (draw < 690) return make("KV.DeleteRange", DeleteRangeRequestSchema, this.delete(), true);
    if (draw < 850)
      return make("KV.Txn", TxnRequestSchema, this.oneIn(100) ? this.#tooMuch() : this.txn(2), true);
    if (draw < 965) return this.#leaseOperation();
    if (draw < 990) return this.#hash();
    return this.#compact();
  }

  /**
   * Never everything from a key on: etcd crashes when the same transaction then keeps the value of one of
   * these keys.
   */
  override delete(): DeleteRangeRequest {
    const request = super.delete();
    if (request.rangeEnd.length === 1) request.rangeEnd = utf8("l");
    return request;
  }

  /** A put outside the key space. */
  fence(): Operation {
    return make("KV.Put", PutRequestSchema, { key: utf8("fence") }, true);
  }

  #range(): Operation {
    const request = this.range();
    return make("KV.Range", RangeRequestSchema, request, false, request.sortTarget !== 0);
  }

  #tooMuch(): MessageInitShape<typeof TxnRequestSchema> {
    return { success: Array.from({ length: 129 }, () => ({ request: this.operation(0) })) };
  }

  #compact(): Operation {
    const draw = this.random.below(10);
    const ahead = Math.max(1, this.revision - this.compacted);
    let revision = this.compacted + this.random.below(ahead + 1);
    if (draw === 0) revision = this.revision + 5;
    if (draw === 1) revision = this.compacted;
    // After a compaction at 0 etcd answers every HashKV of the current revision, asked for as 0, with the
    // hash it left.
    revision = Math.max(revision, 1);
    return make("KV.Compact", CompactionRequestSchema, { revision: BigInt(revision), physical: true }, true);
  }

  // ---- the rest

  #hash(): Operation {
    const revision = this.oneIn(2) ? 0n : this.otherRevision();
    return make("Maintenance.HashKV", HashKVRequestSchema, { revision }, true);
  }

  #leaseOperation(): Operation {
    const ID = BigInt(1 + this.random.below(LEASES + 2));
    switch (this.pick([0, 0, 0, 1, 2, 2, 2, 3])) {
      case 0: {
        const wrong = this.oneIn(40);
        const TTL = BigInt(wrong ? 9_000_000_001 : LEASE_TTL_SECONDS * Number(ID));
        return make("Lease.LeaseGrant", LeaseGrantRequestSchema, { ID, TTL }, true);
      }
      case 1:
        return make("Lease.LeaseRevoke", LeaseRevokeRequestSchema, { ID }, true);
      case 2:
        return make(
          "Lease.LeaseTimeToLive",
          LeaseTimeToLiveRequestSchema,
          { ID, keys: this.oneIn(2) },
          false,
        );
      default:
        return make("Lease.LeaseLeases", LeaseLeasesRequestSchema, {}, false);
    }
  }
}

function make<D extends DescMessage>(
  method: string,
  schema: D,
  request: MessageInitShape<D>,
  write: boolean,
  unordered = false,
): Operation {
  return { method, bytes: toBinary(schema, create(schema, request)), write, unordered };
}
