// The loads of the capacity suite. values.go, growth.go and keys.go send them.

/**
 * @typedef {object} Load
 * @property {string} title what the size counts, for the table in docs/development/measurements.md
 * @property {string} [role] the role of the Go program, if it is not the name of the load
 * @property {number} [descriptors] the member's limit on open files
 * @property {boolean} [fillsWithKeys] whether an overload ends at the alert about the keys, and is then cleaned up
 */

/** @type {Record<string, Load>} */
export const LOADS = {
  watchedDelete: { title: "values of 10 KB in one delete, watched with `prev_kv`" },
  readTxn: { title: "values of 10 KB that a read-only transaction returns" },
  deleteTxn: { title: "values of 10 KB that a deleting transaction returns" },
  jsonList: { title: "values of 10 KB in one JSON list" },
  pausedWatchers: { title: "paused watchers that each miss 100 values of 10 KB" },
  putBurst: { title: "concurrent puts of 1 MB" },
  connections: { title: "connections with one watcher each" },
  fewDescriptors: { title: "the same with 1,024 file descriptors", role: "connections", descriptors: 1024 },
  watchers: { title: "watchers on 100 connections" },
  leases: { title: "leases" },
  smallKeys: { title: "keys of 40 bytes with values of 16 bytes", fillsWithKeys: true },
  longKeys: { title: "keys of 1,000 bytes", fillsWithKeys: true },
  leasedKeys: { title: "keys of 100 bytes on 50 leases", fillsWithKeys: true },
  revisions: { title: "revisions of 14,000 keys", fillsWithKeys: true },
};
