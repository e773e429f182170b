// Builds and validates transaction requests. A transaction has a list of conditions, the operations to run if
// all of them are true, and the operations to run otherwise.

import { markInstances } from "#base";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  Operand,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from "#proto";
import { type BytesLike, bytesOf, choice, leaseIdOf, mustBe, wholeNumber } from "./check.js";
import { checkOptions, type OptionNames } from "./options.js";
import { RANGE_OPTIONS, type RangeOptions, rangeOf } from "./range.js";

/** The operator of a condition in a transaction: `=`, `!=`, `>` or `<`. */
export type CompareOperator = keyof typeof RESULTS;

/** A transaction as plain data. */
export interface Txn {
  /** The conditions, which must all be true. An empty list is always true. Build them with `compare`. */
  compare?: readonly Compare[] | undefined;
  /** The operations to run if all conditions are true. Build them with `op`. */
  success?: readonly TxnOp[] | undefined;
  /** The operations to run otherwise. */
  failure?: readonly TxnOp[] | undefined;
}

const TXN: OptionNames<Txn> = { compare: true, success: true, failure: true };

/** One operation of a transaction. Build it with `op`. */
export type TxnOp = NonNullable<RequestOp>;

const RESULTS = {
  "=": CompareResult.Equal,
  "!=": CompareResult.NotEqual,
  ">": CompareResult.Greater,
  "<": CompareResult.Less,
} as const;

/** @param read validates and converts the value to compare with */
function comparing<Field extends keyof typeof Operand, Value>(
  field: Field,
  target: number,
  read: (value: Value) => Compare[Field],
): (key: BytesLike, operator: CompareOperator, value: Value, range?: RangeOptions) => Compare {
  return (key, operator, value, range = {}) => {
    checkOptions(range, RANGE_OPTIONS, "compare");
    const { key: start, end } = rangeOf(key, range);
    const compare = new Compare();
    compare.key = start;
    compare.rangeEnd = end;
    compare.result = choice(RESULTS, operator, "the operator of a comparison");
    compare.target = target;
    compare.unionField = Operand[field];
    compare[field] = read(value);
    return compare;
  };
}

const revisionOf = (revision: number): number => wholeNumber(revision, "the revision");

/**
 * Builds the conditions of a transaction. With a range, every key in it must meet the condition. For a
 * missing key, the version, revisions and lease are 0, and a value comparison is false with every operator.
 */
export const compare = {
  /** Compares the key's version, which counts its writes since it was created. */
  version: comparing("version", CompareTarget.Version, (version: number) =>
    wholeNumber(version, "the version"),
  ),
  /** Compares the revision at which the key was created. */
  createRevision: comparing("createRevision", CompareTarget.Create, revisionOf),
  /** Compares the revision at which the key was last written. */
  modRevision: comparing("modRevision", CompareTarget.Mod, revisionOf),
  /** Compares the key's value, byte by byte. */
  value: comparing("value", CompareTarget.Value, (value: BytesLike) => bytesOf(value, "the value")),
  /** Compares the ID of the lease that the key is attached to. */
  lease: comparing("lease", CompareTarget.Lease, leaseIdOf),
} as const;

function listOf<T>(value: readonly T[] | undefined, what: string): readonly T[] {
  if (value === undefined || Array.isArray(value)) return value ?? [];
  throw mustBe(what, "a list", value);
}

/** Builds the request of a transaction, which is also usable as an operation in another transaction. */
export function txnRequest(txn: Txn): TxnRequest {
  checkOptions(txn, TXN, "a transaction");
  const request = new TxnRequest();
  request.compare = Array.from(listOf(txn.compare, "compare"), conditionOf);
  request.success = Array.from(listOf(txn.success, "success"), operationOf);
  request.failure = Array.from(listOf(txn.failure, "failure"), operationOf);
  return request;
}

/** Whether the operation is a read that a member serves from its local state. */
export function isSerializableRead(operation: RequestOp): boolean {
  return isMarked(operation, RANGE) && (operation as RangeRequest).serializable;
}

// Another copy of the package may have built a condition or an operation. The encoder knows only the classes
// of this copy, so such an object is recognized by its mark, and converted.

const COMPARE = markInstances(Compare, "Compare");
const RANGE = markInstances(RangeRequest, "RangeRequest");
const NESTED = markInstances(TxnRequest, "TxnRequest");
const FLAT_OPERATIONS = [
  { Kind: RangeRequest, mark: RANGE },
  { Kind: PutRequest, mark: markInstances(PutRequest, "PutRequest") },
  { Kind: DeleteRangeRequest, mark: markInstances(DeleteRangeRequest, "DeleteRangeRequest") },
];

function isMarked(value: unknown, mark: symbol): boolean {
  return typeof value === "object" && value !== null && mark in value;
}

function conditionOf(condition: Compare): Compare {
  if (!isMarked(condition, COMPARE)) throw mustBe("a condition", "made with `compare`", condition);
  return condition instanceof Compare ? condition : Object.assign(new Compare(), condition);
}

function operationOf(operation: TxnOp): TxnOp {
  if (operation instanceof TxnRequest) return operation;
  if (isMarked(operation, NESTED)) return txnRequest(operation as Txn);
  const Kind = FLAT_OPERATIONS.find(({ mark }) => isMarked(operation, mark))?.Kind;
  if (Kind === undefined) throw mustBe("an operation", "made with `op`", operation);
  return operation instanceof Kind ? operation : Object.assign(new Kind(), operation);
}
