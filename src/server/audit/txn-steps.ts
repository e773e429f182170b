// Flattens a transaction into the list of comparisons and operations that its audit line shows.

import { EMPTY_BYTES, type KeyRange } from "#base";
import type { WriteTrace } from "#mvcc";
import { DeleteRangeRequest, NO_LEASE, PutRequest, RangeRequest, type TxnRequest } from "#proto";
import type { LineWriter } from "./line-writer.js";

type Branch = "success" | "failure";

export class TxnStep implements KeyRange {
  lease = NO_LEASE;
  /** Whether a put or delete also reads the values that it replaces. */
  prevKv = false;
  /** The number of keys that an executed delete has deleted. */
  deleted: number | undefined = undefined;

  /** @param branch of the outermost transaction; undefined if it is known which branch was executed */
  constructor(
    readonly op: "compare" | "range" | "put" | "delete",
    readonly key: Uint8Array,
    readonly rangeEnd: Uint8Array,
    readonly branch: Branch | undefined,
  ) {}

  writeTo(line: LineWriter): void {
    line.literal('{"op":"');
    line.literal(this.op);
    line.literal('"');
    if (this.branch !== undefined) line.word("branch", this.branch);
    line.range(this.key, this.rangeEnd);
    if (this.lease !== NO_LEASE) line.id("lease", this.lease);
    if (this.prevKv) line.value("prev_kv", true);
    if (this.deleted !== undefined) line.value("keys", this.deleted);
    line.literal("}");
  }
}

/** Returns the steps that were executed or, without a trace, those of both branches. */
export function stepsOf(request: TxnRequest, trace: WriteTrace | undefined): TxnStep[] {
  const steps: TxnStep[] = [];
  let txns = 0;
  let deletes = 0;
  const visitBranch = (ops: TxnRequest["success"], branch: Branch | undefined): void => {
    for (const op of ops) {
      if (op instanceof RangeRequest) steps.push(new TxnStep("range", op.key, op.rangeEnd, branch));
      else if (op instanceof PutRequest) {
        steps.push(new TxnStep("put", op.key, EMPTY_BYTES, branch));
        steps[steps.length - 1].lease = op.lease;
        steps[steps.length - 1].prevKv = op.prevKv;
      } else if (op instanceof DeleteRangeRequest) {
        steps.push(new TxnStep("delete", op.key, op.rangeEnd, branch));
        steps[steps.length - 1].deleted = trace?.deleted[deletes++];
        steps[steps.length - 1].prevKv = op.prevKv;
      } else if (op !== undefined) visit(op, branch);
    }
  };
  const visit = ({ compare, success, failure }: TxnRequest, branch: Branch | undefined): void => {
    for (const { key, rangeEnd } of compare) steps.push(new TxnStep("compare", key, rangeEnd, branch));
    if (trace !== undefined) return visitBranch(trace.path[txns++] ? success : failure, undefined);
    visitBranch(success, branch ?? "success");
    visitBranch(failure, branch ?? "failure");
  };
  visit(request, undefined);
  return steps;
}
