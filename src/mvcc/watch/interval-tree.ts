// An interval tree that finds all watched ranges that contain a key. It is a treap (Seidel and Aragon, 1996)
// ordered by (begin, end). Each node also stores the greatest end in its subtree, so a query skips subtrees
// that end before the key. A query costs O(log n), plus O(log n) for each range found. Priorities are random,
// so clients cannot unbalance the tree through the order in which they create watches. Watchers of the same
// range share a node.

import { compareBytes, type Random } from "#base";
import { WatcherGroup } from "./watcher.js";

class Node {
  maxEnd: Uint8Array | undefined;
  left: Node | undefined = undefined;
  right: Node | undefined = undefined;

  constructor(
    readonly begin: Uint8Array,
    /** The exclusive end of the range, or undefined if it is unbounded. */
    readonly end: Uint8Array | undefined,
    readonly priority: number,
    readonly group: WatcherGroup,
  ) {
    this.maxEnd = end;
  }
}

export class IntervalTree {
  private root: Node | undefined = undefined;
  /** The number of distinct ranges. */
  size = 0;

  constructor(private readonly random: Random) {}

  /** Returns the group for the range [begin, end), creating an empty one if necessary. */
  ensure(begin: Uint8Array, end: Uint8Array | undefined): WatcherGroup {
    for (let node = this.root; node !== undefined; ) {
      const order = compareRanges(begin, end, node);
      if (order === 0) return node.group;
      node = order < 0 ? node.left : node.right;
    }
    const group = new WatcherGroup(begin, end);
    this.root = insert(this.root, new Node(begin, end, this.random.uint32(), group));
    this.size++;
    return group;
  }

  /** Removes a range. Its group must be empty. */
  remove(begin: Uint8Array, end: Uint8Array | undefined): void {
    this.root = remove(this.root, begin, end);
    this.size--;
  }

  /** Appends the groups of all ranges that contain `key`, in key order. */
  collect(key: Uint8Array, into: WatcherGroup[]): void {
    if (this.root !== undefined) collect(this.root, key, into);
  }
}

function collect(node: Node, key: Uint8Array, into: WatcherGroup[]): void {
  if (!beyond(node.maxEnd, key)) return;
  if (node.left !== undefined) collect(node.left, key, into);
  if (compareBytes(node.begin, key) > 0) return;
  if (beyond(node.end, key)) into.push(node.group);
  if (node.right !== undefined) collect(node.right, key, into);
}

/** Whether the exclusive end lies after `key`. */
function beyond(end: Uint8Array | undefined, key: Uint8Array): boolean {
  return end === undefined || compareBytes(key, end) < 0;
}

function compareEnds(a: Uint8Array | undefined, b: Uint8Array | undefined): number {
  if (a === undefined) return b === undefined ? 0 : 1;
  return b === undefined ? -1 : compareBytes(a, b);
}

function compareRanges(begin: Uint8Array, end: Uint8Array | undefined, node: Node): number {
  const order = compareBytes(begin, node.begin);
  return order !== 0 ? order : compareEnds(end, node.end);
}

function refresh(node: Node): void {
  let max = node.end;
  if (node.left !== undefined && compareEnds(node.left.maxEnd, max) > 0) max = node.left.maxEnd;
  if (node.right !== undefined && compareEnds(node.right.maxEnd, max) > 0) max = node.right.maxEnd;
  node.maxEnd = max;
}

function rotateRight(node: Node): Node {
  const top = node.left!;
  node.left = top.right;
  top.right = node;
  refresh(node);
  refresh(top);
  return top;
}

function rotateLeft(node: Node): Node {
  const top = node.right!;
  node.right = top.left;
  top.left = node;
  refresh(node);
  refresh(top);
  return top;
}

function insert(node: Node | undefined, fresh: Node): Node {
  if (node === undefined) return fresh;
  if (compareRanges(fresh.begin, fresh.end, node) < 0) {
    node.left = insert(node.left, fresh);
    if (node.left.priority > node.priority) return rotateRight(node);
  } else {
    node.right = insert(node.right, fresh);
    if (node.right.priority > node.priority) return rotateLeft(node);
  }
  refresh(node);
  return node;
}

function remove(node: Node | undefined, begin: Uint8Array, end: Uint8Array | undefined): Node | undefined {
  if (node === undefined) return undefined;
  const order = compareRanges(begin, end, node);
  if (order === 0) return merge(node.left, node.right);
  if (order < 0) node.left = remove(node.left, begin, end);
  else node.right = remove(node.right, begin, end);
  refresh(node);
  return node;
}

/** Merges two treaps. Every range in `left` must sort before every range in `right`. */
function merge(left: Node | undefined, right: Node | undefined): Node | undefined {
  if (left === undefined) return right;
  if (right === undefined) return left;
  if (left.priority > right.priority) {
    left.right = merge(left.right, right);
    refresh(left);
    return left;
  }
  right.left = merge(left, right.left);
  refresh(right);
  return right;
}
