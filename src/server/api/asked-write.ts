// A write between its arrival and its proposal. It looks up the facts that write-plan.ts asks for.

import type { ClaimResult } from "#base";
import { copyBytes } from "#base";
import type { MemoryGauge } from "#fairness";
import {
  checkDelete,
  checkPut,
  checkTxn,
  type Estimate,
  isFlat,
  type PrefixCounter,
  putCost,
  type Store,
  txnCost,
} from "#mvcc";
import {
  DeleteRangeRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeTxnRequest,
  PutRequest,
  type RpcError,
  TxnRequest,
} from "#proto";
import type { Charge, Quotas } from "../quotas/quotas.js";
import type { BackgroundTasks } from "../tasks/create-tasks.js";
import type { Authorizer } from "./authorizer.js";
import type { UnaryCall, Unauthorized } from "./call.js";
import type { WriteFacts } from "./write-plan.js";

export type WriteRequest = PutRequest | TxnRequest | DeleteRangeRequest;

/** The parts of a member that can object to a write. */
export interface WriteChecks {
  readonly store: Store;
  readonly authorizer: Authorizer;
  readonly noSpace: BackgroundTasks["noSpace"];
  readonly quotas: Quotas | undefined;
  readonly memory: MemoryGauge;
  readonly maxTxnOps: number;
}

export class AskedWrite implements WriteFacts {
  /** What `fullPrefix` has last found the write to add. */
  charges: readonly Charge[] = [];

  /** The message and the request are views of the client's bytes, until `keep` is called. */
  constructor(
    private readonly checks: WriteChecks,
    readonly call: Unauthorized<UnaryCall>,
    public message: Uint8Array,
    public request: WriteRequest,
  ) {}

  /** Copies the request before a wait, during which the transport reuses its memory. */
  keep(): void {
    this.message = copyBytes(this.message);
    if (this.request instanceof TxnRequest) this.request = decodeTxnRequest(this.message)!;
    else if (this.request instanceof PutRequest) this.request = decodePutRequest(this.message);
    else this.request = decodeDeleteRangeRequest(this.message);
  }

  /** The estimate of a range already reads keys, and a stranger must neither see nor occupy a quota. */
  get needsPermission(): boolean {
    const { checks, request } = this;
    if (!checks.authorizer.auth.enabled) return false;
    if (request instanceof DeleteRangeRequest) return !isFlat(request);
    return checks.quotas !== undefined || (request instanceof TxnRequest && !isFlat(request));
  }

  fault(): RpcError | undefined {
    const { request } = this;
    const { maxTxnOps, noSpace } = this.checks;
    if (request instanceof TxnRequest)
      return noSpace.rejection(txnCost(request), checkTxn(request, maxTxnOps));
    if (request instanceof PutRequest) return noSpace.rejection(putCost(request), checkPut(request));
    return checkDelete(request);
  }

  fullPrefix(): PrefixCounter | undefined {
    const { quotas } = this.checks;
    if (quotas === undefined) return undefined;
    this.charges = quotas.chargesOf(this.request);
    return quotas.exceeded(this.charges);
  }

  claimMemory(bytes: number): ClaimResult {
    return this.checks.memory.claim(bytes);
  }

  denial(): RpcError | undefined {
    return this.checks.authorizer.requestRejection(this.call, this.request);
  }

  estimate(countedBytes: number | undefined): Estimate {
    return this.checks.store.estimate(this.request, countedBytes);
  }
}
