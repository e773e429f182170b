// The engine of `etcdutl apply`, which takes a cluster and its machines to the state that a setup directory
// describes. See DESIGN.md.

export { type Access, ClientCluster, type Detour } from "./client-cluster.js";
export { isNamed } from "./decide.js";
export { peerUrlsIn } from "./facts.js";
export { CA_FILES, type Goal, type Origin, ownCertificates, SETTINGS_FILE, type Wanted } from "./goal.js";
export { differences, formatHistory, parseHistory, withRevision } from "./history.js";
export * from "./kept-files.js";
export { differing } from "./later-changes.js";
export * from "./ports.js";
export { Run, RunFailed } from "./run.js";
export { withoutStaging } from "./staging.js";
export * from "./steps.js";
