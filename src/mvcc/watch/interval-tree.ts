// An interval tree that finds all watched ranges that contain a key. It is a treap (Seidel and Aragon, 1996)
// ordered by (begin, end). Each node also stores the greatest end in its subtree, so a query skips subtrees
// that end before the key. A query costs O(log n), plus O(log n) for each range found. Priorities are random,
// so clients cannot unbalance the tree through the order in which they create watches. Watchers of the same
// range share a node, and a query also skips subtrees that have no synced watchers, or no lagging ones.

import { compareBytes, compareEnds, copyBytes, type Random } from "#base";
import { WatchedRange, type WatcherGroup } from "./watcher.js";

class Node extends WatchedRange {
  /** These three fields describe the node's subtree. */
  hasSynced = false;
  hasLagging = false;
  maxEnd: Uint8Array | undefined;
  parent: Node | undefined = undefined;
  left: Node | undefined = undefined;
  right: Node | undefined = undefined;

  constructor(
    readonly begin: Uint8Array,
    /** The exclusive end of the range, or undefined if it is unbounded. */
    readonly end: Uint8Array | undefined,
    readonly priority: number,
  ) {
    super();
    this.maxEnd = end;
  }

  override onChange(): void {
    if (this.refreshKinds()) this.parent?.onChange();
  }

  /** Returns true if the kinds of watchers in the subtree have changed. */
  refreshKinds(): boolean {
    const { hasLagging, hasSynced, left, right } = this;
    this.hasSynced = Boolean(this.synced || left?.hasSynced || right?.hasSynced);
    this.hasLagging = Boolean(this.lagging || left?.hasLagging || right?.hasLagging);
    return this.hasSynced !== hasSynced || this.hasLagging !== hasLagging;
  }
}

export class IntervalTree {
  private root: Node | undefined = undefined;

  constructor(private readonly random: Random) {}

  /** Returns the range [begin, end), creating an empty one with copies of the keys if necessary. */
  ensure(begin: Uint8Array, end: Uint8Array | undefined): WatchedRange {
    for (let node = this.root; node !== undefined;) {
      const order = compareRanges(begin, end, node);
      if (order === 0) return node;
      node = order < 0 ? node.left : node.right;
    }
    const fresh = new Node(copyBytes(begin), end && copyBytes(end), this.random.uint32());
    this.root = insert(this.root, fresh);
    this.root.parent = undefined;
    return fresh;
  }

  /** Removes a range. It must have no watchers. */
  remove(begin: Uint8Array, end: Uint8Array | undefined): void {
    this.root = remove(this.root, begin, end);
    if (this.root !== undefined) this.root.parent = undefined;
  }

  /** Appends the synced or the lagging groups of all ranges that contain `key`, in key order. */
  collect(key: Uint8Array, synced: boolean, into: WatcherGroup[]): void {
    if (this.root !== undefined) collect(this.root, key, synced, into);
  }
}

function collect(node: Node, key: Uint8Array, synced: boolean, into: WatcherGroup[]): void {
  if (!(synced ? node.hasSynced : node.hasLagging) || !beyond(node.maxEnd, key)) return;
  if (node.left !== undefined) collect(node.left, key, synced, into);
  if (compareBytes(node.begin, key) > 0) return;
  const group = synced ? node.synced : node.lagging;
  if (group !== undefined && beyond(node.end, key)) into.push(group);
  if (node.right !== undefined) collect(node.right, key, synced, into);
}

/** Whether the exclusive end lies after `key`. */
function beyond(end: Uint8Array | undefined, key: Uint8Array): boolean {
  return end === undefined || compareBytes(key, end) < 0;
}

function compareRanges(begin: Uint8Array, end: Uint8Array | undefined, node: Node): number {
  const order = compareBytes(begin, node.begin);
  return order !== 0 ? order : compareEnds(end, node.end);
}

function refresh(node: Node): void {
  node.maxEnd = node.end;
  if (node.left !== undefined) adopt(node, node.left);
  if (node.right !== undefined) adopt(node, node.right);
  node.refreshKinds();
}

function adopt(parent: Node, child: Node): void {
  child.parent = parent;
  if (compareEnds(child.maxEnd, parent.maxEnd) > 0) parent.maxEnd = child.maxEnd;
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
