// Tells what a log entry is about, without applying it: its kind for the report's counts, and whether it
// concerns a given key, lease, user or member, so that a difference can be traced to an entry. This file is
// pure.

import { Identity } from "#auth";
import { crc32c, latin1Text } from "#base";
import {
  DeleteRangeRequest,
  decodeConfChange,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeTxnRequest,
  type Entry,
  EntryType,
  type LogOperation,
  Operation,
  ParsedRequest,
  PutRequest,
  parseRequest,
  type RequestOp,
  TxnRequest,
  V2_REQUEST,
} from "#proto";
import { publisherIn, WRAPPED_V2_FIELD } from "#state";
import type { Change } from "./changes.js";

export type EntryTest = (entry: Entry) => boolean;

const KINDS = new Map<number, string>([
  ...Object.entries(Operation).map(([name, { field }]): [number, string] => [field, name]),
  [V2_REQUEST, "V2Request"],
  [WRAPPED_V2_FIELD, "V2Request"],
]);

/** The result of the last `kindOf`. */
const parsed = new ParsedRequest();

/** Returns the name of the entry's operation, such as "Put". */
export function kindOf({ type, data }: Entry): string {
  if (type !== EntryType.Normal) return "ConfChange";
  if (data.length === 0) return "Empty";
  parseRequest(data, parsed);
  return KINDS.get(parsed.field) ?? "Unknown";
}

/** Returns the user who sent the request in an entry. */
export function senderOf({ data }: Entry): Identity {
  parseRequest(data, parsed);
  return new Identity(parsed.username, parsed.authRevision);
}

/** Decodes a put, a delete or a transaction. Returns undefined for any other entry. */
export function writeIn(entry: Entry): RequestOp {
  const kind = kindOf(entry);
  const { start, end } = parsed;
  if (kind === "Put") return decodePutRequest(entry.data, start, end);
  if (kind === "DeleteRange") return decodeDeleteRangeRequest(entry.data, start, end);
  return kind === "Txn" ? decodeTxnRequest(entry.data, start, end) : undefined;
}

/**
 * Selects the entries that ask for this change in any branch.
 * @param lease the lease of the key before the change, whose revocation deletes it
 */
export function asksFor(change: Change, lease?: bigint): EntryTest {
  const isDelete = change.version === 0;
  const asks = (op: RequestOp): boolean => {
    if (op instanceof TxnRequest) return op.success.some(asks) || op.failure.some(asks);
    if (op instanceof DeleteRangeRequest) return isDelete && covers(op, change.key);
    if (!(op instanceof PutRequest) || latin1Text(op.key) !== change.key) return false;
    return !isDelete && (op.ignoreValue || crc32c(0, op.value) === change.value);
  };
  return (entry) =>
    asks(writeIn(entry)) || (isDelete && kindOf(entry) === "LeaseRevoke" && fieldsOf(entry)["ID"] === lease);
}

function covers({ key, rangeEnd }: DeleteRangeRequest, other: string): boolean {
  const [from, to] = [latin1Text(key), latin1Text(rangeEnd)];
  return to === "" ? other === from : other >= from && (to === "\0" || other < to);
}

export function ofKind(pattern: RegExp): EntryTest {
  return (entry) => pattern.test(kindOf(entry));
}

export function namesLease(id: bigint): EntryTest {
  return (entry) => /^Lease(Grant|Revoke)$/.test(kindOf(entry)) && fieldsOf(entry)["ID"] === id;
}

/** Selects the entries that can change users or roles. */
export const CHANGES_AUTH: EntryTest = ofKind(/^Auth(?!enticate|Status)(?!.*(Get|List)$)/);

export function namesAccount(kind: "user" | "role", name: string): EntryTest {
  const isOfKind = ofKind(kind === "user" ? /^AuthUser/ : /^AuthRole/);
  return (entry) =>
    isOfKind(entry) && CHANGES_AUTH(entry) && ["name", kind].some((key) => fieldsOf(entry)[key] === name);
}

export function namesMember(id: bigint): EntryTest {
  return (entry) =>
    (entry.type === EntryType.ConfChange ? decodeConfChange(entry.data).nodeId : publisherIn(entry)) === id;
}

function fieldsOf(entry: Entry): Readonly<Record<string, unknown>> {
  const operation: LogOperation = Operation[kindOf(entry) as keyof typeof Operation];
  return operation.decode(entry.data, parsed.start, parsed.end);
}
