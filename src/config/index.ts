// The config module defines a member's settings with their defaults, and parses URLs and the initial cluster.
// It is pure, and does not know what a setting does. Start reading at settings.ts.

export * from "./environment.js";
export * from "./features.js";
export * from "./initial-cluster.js";
export * from "./io-threads.js";
export * from "./memory-plan.js";
export * from "./passwords.js";
export * from "./prefix-quotas.js";
export { type Extras, isRow, type Kind, type Row, type Rows } from "./row.js";
export * from "./settings.js";
export * from "./urls.js";
