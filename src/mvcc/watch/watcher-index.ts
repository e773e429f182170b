// Finds the watchers of a key. Single-key watchers are in a hash map and range watchers in an interval tree.
// Watchers of the same key or range form one group. The cost of a lookup depends mainly on the groups that
// match, not on the total number of watchers. A watcher knows its slot in its group, so adding or removing it
// there is O(1).

import { latin1Text, panic, type Random } from "#base";
import { IntervalTree } from "./interval-tree.js";
import { type Watcher, WatcherGroup } from "./watcher.js";

export class WatcherIndex {
  private readonly keys = new Map<string, WatcherGroup>();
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
    if (watcher.interval.single) this.keys.delete(latin1Text(group.begin));
    else this.ranges.remove(group.begin, group.end);
  }

  /** Appends all groups that watch `key`. */
  collect(key: Uint8Array, into: WatcherGroup[]): void {
    const group = this.keys.size > 0 ? this.keys.get(latin1Text(key)) : undefined;
    if (group !== undefined) into.push(group);
    if (this.ranges.size > 0) this.ranges.collect(key, into);
  }

  private ensureKey(key: Uint8Array): WatcherGroup {
    const name = latin1Text(key);
    let group = this.keys.get(name);
    if (group === undefined) {
      group = new WatcherGroup(key, undefined);
      this.keys.set(name, group);
    }
    return group;
  }
}
