// The helpers that all suites in test/ share: members and clusters under test, and a client for them.

export * from "./client.js";
export * from "./cluster.js";
export * from "./etcd-process.js";
export * from "./eventually.js";
export { ioThreadsSwitch } from "./io-threads.js";
export * from "./member.js";
export * from "./needs.js";
export { runInOwnNetwork } from "./network-namespace.js";
export * from "./place.js";
export * from "./ports.js";
export * from "./programs.js";
export { serverOf } from "./server-of.js";
export * from "./services.js";
export * from "./shortcuts.js";
export * from "./targets.js";
