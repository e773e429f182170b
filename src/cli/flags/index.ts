// Flag handling for etcd, etcdctl and etcdutl: how flags are declared, how their values are parsed with Go's
// syntax, and how they are read from environment variables. This file only re-exports the directory.

export * from "./backups.js";
export * from "./environment.js";
export * from "./flag.js";
export * from "./go-flag-parser.js";
export * from "./go-values.js";
export * from "./named-flag.js";
export * from "./time.js";
