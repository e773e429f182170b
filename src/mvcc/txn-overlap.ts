// Rejects transactions with duplicate keys. A branch may not put a key twice, or put a key that it also
// deletes, because the outcome would depend on the order of operations within one revision. The success and
// failure branches are checked separately.
//
// The algorithm reproduces etcd's, including its dependence on order. For each list of operations:
// 1. Collect the list's own deletes.
// 2. For each nested transaction in turn, check the puts of both branches against the puts and deletes
//    collected so far, and then add its puts and deletes. Its two branches never both run, so they cannot
//    conflict with each other.
// 3. Check the list's own puts against everything collected.
//
// As a result, a put in one nested transaction followed by a delete in a later one is accepted, but the
// reverse order is not. Another etcd quirk is preserved too: an open-ended delete (range_end "\0") is
// interpreted literally, as an empty range, and conflicts with nothing. The one exception is ours: a later put
// may not keep the value or lease of a key that such a delete removes, because etcd's members exit when they
// apply that.
//
// Keys are compared as Latin-1 strings, which sort like their bytes. The smaller set of puts is merged into
// the larger one, because deep nesting would otherwise take quadratic time.

import { exclusiveEndOf, latin1Text, partitionPoint } from "#base";
import {
  DeleteRangeRequest,
  ErrDuplicateKey,
  PutRequest,
  type RequestOp,
  type RpcError,
  TxnRequest,
} from "#proto";
import { hashBytes } from "./keys/hash.js";

/** Checks both branches of a transaction. */
export function checkOverlaps(req: TxnRequest): RpcError | undefined {
  return hasConflict(req.success) || hasConflict(req.failure) ? ErrDuplicateKey : undefined;
}

function hasConflict(ops: readonly RequestOp[]): boolean {
  return mayOverlap(ops) && (footprint(ops) === undefined || deletedFrom(ops, NO_KEY) === undefined);
}

/** Sorts after every Latin-1 string. */
const NO_KEY = "\u0100";

/**
 * Returns the key from which open-ended deletes may have removed everything after `ops`, or undefined if a put
 * needs one of those keys.
 * @param before the same key for the operations before `ops`
 */
function deletedFrom(ops: readonly RequestOp[], before: string): string | undefined {
  let from = before;
  for (const op of ops) {
    if (op instanceof TxnRequest) {
      const [success, failure] = [deletedFrom(op.success, from), deletedFrom(op.failure, from)];
      if (success === undefined || failure === undefined) return undefined;
      from = firstKey(success, failure);
    } else if (op instanceof PutRequest) {
      if ((op.ignoreValue || op.ignoreLease) && latin1Text(op.key) >= from) return undefined;
    } else if (op instanceof DeleteRangeRequest && exclusiveEndOf(op.key, op.rangeEnd) === undefined) {
      from = firstKey(from, latin1Text(op.key));
    }
  }
  return from;
}

function firstKey(a: string, b: string): string {
  if (a < b) return a;
  return b;
}

/** A fast path that needs no strings. A single write cannot conflict, nor can puts whose keys' hashes differ. */
function mayOverlap(ops: readonly RequestOp[]): boolean {
  let puts = 0;
  let deletes = 0;
  for (const op of ops) {
    if (op instanceof TxnRequest) return true;
    if (op instanceof PutRequest) puts++;
    else if (op instanceof DeleteRangeRequest) deletes++;
  }
  if (deletes > 0) return puts > 0;
  if (puts <= 1) return false;
  const hashes = new Int32Array(puts);
  for (const op of ops) if (op instanceof PutRequest) hashes[--puts] = hashBytes(op.key);
  return hashes.sort().some((hash, i) => i > 0 && hash === hashes[i - 1]);
}

class Footprint {
  puts = new Set<string>();
  readonly deletes = new DeletedKeys();
}

/** Returns the keys that a list of operations puts and deletes, or undefined if the list has a conflict. */
function footprint(ops: readonly RequestOp[]): Footprint | undefined {
  const all = new Footprint();
  all.deletes.add(KeyIntervals.of(ops));
  for (const op of ops) {
    if (op instanceof TxnRequest && !addNested(all, op)) return undefined;
  }
  for (const op of ops) {
    if (!(op instanceof PutRequest)) continue;
    const key = latin1Text(op.key);
    if (all.puts.has(key) || all.deletes.contains(key)) return undefined;
    all.puts.add(key);
  }
  return all;
}

function addNested(all: Footprint, txn: TxnRequest): boolean {
  const success = footprint(txn.success);
  const failure = footprint(txn.failure);
  if (success === undefined || failure === undefined) return false;
  const puts = union(success.puts, failure.puts);
  if (intersects(all.puts, puts)) return false;
  if (!all.deletes.isEmpty) for (const key of puts) if (all.deletes.contains(key)) return false;
  all.puts = union(all.puts, puts);
  all.deletes.addAll(success.deletes);
  all.deletes.addAll(failure.deletes);
  return true;
}

function intersects(a: Set<string>, b: Set<string>): boolean {
  const [small, large] = a.size < b.size ? [a, b] : [b, a];
  for (const key of small) if (large.has(key)) return true;
  return false;
}

/** Merges two sets. Neither argument may be used afterwards. */
function union(a: Set<string>, b: Set<string>): Set<string> {
  const [small, large] = a.size < b.size ? [a, b] : [b, a];
  for (const key of small) large.add(key);
  return large;
}

/** A growing set of keys. Only runs of a similar size are merged, so each interval is copied only a few times. */
class DeletedKeys {
  /** At most one run for each power of two. */
  private readonly runs = new Map<number, KeyIntervals>();

  get isEmpty(): boolean {
    return this.runs.size === 0;
  }

  contains(key: string): boolean {
    for (const run of this.runs.values()) if (run.contains(key)) return true;
    return false;
  }

  add(run: KeyIntervals): void {
    if (run.size === 0) return;
    const magnitude = Math.clz32(run.size);
    const similar = this.runs.get(magnitude);
    if (similar === undefined) return void this.runs.set(magnitude, run);
    this.runs.delete(magnitude);
    this.add(similar.union(run));
  }

  addAll(other: DeletedKeys): void {
    for (const run of other.runs.values()) this.add(run);
  }
}

/** A set of keys made of half-open intervals, kept sorted and disjoint. */
class KeyIntervals {
  private starts: string[] = [];
  private ends: string[] = [];

  static of(ops: readonly RequestOp[]): KeyIntervals {
    const found: { start: string; end: string }[] = [];
    for (const op of ops) {
      if (!(op instanceof DeleteRangeRequest)) continue;
      const start = latin1Text(op.key);
      const end = op.rangeEnd.length === 0 ? `${start}\0` : latin1Text(op.rangeEnd);
      if (start < end) found.push({ start, end });
    }
    found.sort((a, b) => (a.start < b.start ? -1 : 1));
    const intervals = new KeyIntervals();
    for (const { start, end } of found) intervals.append(start, end);
    return intervals;
  }

  get size(): number {
    return this.starts.length;
  }

  contains(key: string): boolean {
    const next = partitionPoint(this.starts, (start) => start <= key);
    return next > 0 && key < this.ends[next - 1];
  }

  union(other: KeyIntervals): KeyIntervals {
    const all = new KeyIntervals();
    for (let i = 0, j = 0; i < this.starts.length || j < other.starts.length;) {
      const mine = j === other.starts.length || (i < this.starts.length && this.starts[i] <= other.starts[j]);
      if (mine) all.append(this.starts[i], this.ends[i++]);
      else all.append(other.starts[j], other.ends[j++]);
    }
    return all;
  }

  /** Adds an interval whose start is at or after the start of all others. */
  private append(start: string, end: string): void {
    const last = this.ends.length - 1;
    if (last >= 0 && start <= this.ends[last]) {
      if (end > this.ends[last]) this.ends[last] = end;
      return;
    }
    this.starts.push(start);
    this.ends.push(end);
  }
}
