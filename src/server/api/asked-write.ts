// A write between its arrival and its proposal. It looks up the facts that write-plan.ts asks for.

import { copyBytes } from "#base";
import { checkDelete, checkTxn, type Estimate, isFlat, type Store, txnCost } from "#mvcc";
import {
  type DeleteRangeRequest,
  decodeDeleteRangeRequest,
  decodeTxnRequest,
  type RpcError,
  TxnRequest,
} from "#proto";
import type { BackgroundTasks } from "../tasks/create-tasks.js";
import type { Authorizer } from "./authorizer.js";
import type { UnaryCall, Unauthorized } from "./call.js";
import type { WriteFacts } from "./write-plan.js";

export type WriteRequest = TxnRequest | DeleteRangeRequest;

/** The parts of a member that can object to a write. */
export interface WriteChecks {
  readonly store: Store;
  readonly authorizer: Authorizer;
  readonly noSpace: BackgroundTasks["noSpace"];
  readonly maxTxnOps: number;
}

export class AskedWrite implements WriteFacts {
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
    else this.request = decodeDeleteRangeRequest(this.message);
  }

  /** The estimate of a range already reads keys. */
  get needsPermission(): boolean {
    const { checks, request } = this;
    return checks.authorizer.auth.enabled && !isFlat(request);
  }

  fault(): RpcError | undefined {
    const { request } = this;
    const { maxTxnOps, noSpace } = this.checks;
    if (request instanceof TxnRequest)
      return noSpace.rejection(txnCost(request), checkTxn(request, maxTxnOps));
    return checkDelete(request);
  }

  denial(): RpcError | undefined {
    return this.checks.authorizer.requestRejection(this.call, this.request);
  }

  estimate(countedBytes: number | undefined): Estimate {
    return this.checks.store.estimate(this.request, countedBytes);
  }
}
