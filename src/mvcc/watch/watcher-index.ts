// Finds the watchers of a key. Single-key watchers are in a hash map and range watchers in an interval tree.
// Watchers of the same key or range form one group. The cost of a lookup depends mainly on the groups that
// match, not on the total number of watchers. A watcher knows its slot in its group, so adding or removing it
// there is O(1).

import { crc32c, latin1Text, panic, type Random } from "#base";
import { IntervalTree } from "./interval-tree.js";
import { type Watcher, WatcherGroup } from "./watcher.js";

export class WatcherIndex {
  private readonly keys = new Map<string, WatcherGroup>();
  /**
   * How many of those keys have each hash. Only a key with such a hash is looked up, because on Node 26 a million
   * lookups by new strings include single ones of 200 ms.
   */
  private readonly hashes = new Map<number, number>();
  private readonly ranges: IntervalTree;
  /** The number of watchers in the index. */
  size = 0;

  constructor(random: Random) {
    this.ranges = new IntervalTree(random);
  }

  add(watcher: Watcher): void {
    const { key, end, single } = watcher.interval;
    const group = single ? this.ensureKey(key) : this.ranges.ensure(key, end);
    group.add(watcher);
    this.size++;
  }

  remove(watcher: Watcher): void {
    const group = watcher.group;
    if (group === undefined) panic("watcher is in no index", { id: watcher.id });
    group.remove(watcher);
    this.size--;
    if (group.watchers.length > 0) return;
    if (watcher.interval.single) {
      this.keys.delete(latin1Text(group.begin));
      this.countHash(group.begin, -1);
    } else this.ranges.remove(group.begin, group.end);
  }

  /** Appends all groups that watch `key`. */
  collect(key: Uint8Array, into: WatcherGroup[]): void {
    const mayBeWatched = this.keys.size > 0 && this.hashes.has(hashOf(key));
    const group = mayBeWatched ? this.keys.get(latin1Text(key)) : undefined;
    if (group !== undefined) into.push(group);
    if (this.ranges.size > 0) this.ranges.collect(key, into);
  }

  private ensureKey(key: Uint8Array): WatcherGroup {
    const name = latin1Text(key);
    let group = this.keys.get(name);
    if (group === undefined) {
      group = new WatcherGroup(key, undefined);
      this.keys.set(name, group);
      this.countHash(key, 1);
    }
    return group;
  }

  private countHash(key: Uint8Array, by: 1 | -1): void {
    const hash = hashOf(key);
    const count = (this.hashes.get(hash) ?? 0) + by;
    if (count === 0) this.hashes.delete(hash);
    else this.hashes.set(hash, count);
  }
}

/** It has 20 bits, so that no choice of keys can make the map of hashes large or slow. */
function hashOf(key: Uint8Array): number {
  return crc32c(0, key) & 0xfffff;
}
