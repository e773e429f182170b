// The server module implements one member of a cluster, without its listeners. boot/ opens the member's
// files, server.ts connects its parts, api/ has the gRPC services, http/ the HTTP endpoints, and tasks/ the
// background tasks.

export type { SharingCall, UnaryCall } from "./api/call.js";
export { METHODS, type MethodRow, pathOf, registerMethods } from "./api/methods.js";
export { Services } from "./api/services.js";
export { type AuditOutput, AuditQueue, auditMetrics } from "./audit/queue.js";
export { JwtTokens } from "./auth/jwt.js";
export { createJwtSigner } from "./auth/jwt-keys.js";
export { admitsLogin, BCRYPT_COST_DEFAULT, isBcryptCost, PasswordHasher } from "./auth/password-hash.js";
export { RivalError } from "./auto-join/guard.js";
export { type Identity, Joiner } from "./auto-join/joiner.js";
export { pollListed, whyUnidentified } from "./auto-join/poll.js";
export { listText, sharesUrl } from "./auto-join/report.js";
export { waitText } from "./auto-join/wait-texts.js";
export { EarlyStartError } from "./boot/beside-backups.js";
export { type Booted, type BootOptions, boot } from "./boot/boot.js";
export { completeDatabase } from "./boot/complete-database.js";
export type { FirstCluster } from "./boot/first-start.js";
export { checkInitialCluster, resolveUrl } from "./boot/initial-cluster.js";
export { installRecovered, RECOVERED_DATABASE } from "./boot/recovered-database.js";
export { ownerOf } from "./boot/restart.js";
export { type StoppedMember, withStoppedMember } from "./boot/stopped-member.js";
export { conflictOf } from "./history/decide.js";
export {
  HISTORY_KEY,
  type HistoryRecord,
  historyBytes,
  historyOfDatabase,
  parseHistory,
  parseRecord,
  writeHistoryToDatabase,
} from "./history/record.js";
export { OtherHistoryError } from "./history/texts.js";
export { type Exchange, type Route, respond, respondWithError } from "./http/exchange.js";
export { HealthChecks } from "./http/health.js";
export { HttpApi, routeOf } from "./http/routes.js";
export { IDENTIFY_TIMEOUT_MS, identify } from "./identify.js";
export { RECOMMENDED_QUOTA_BYTES_MAX, RECOMMENDED_REQUEST_BYTES_MAX } from "./limits.js";
export { LostDataError } from "./lost-data.js";
export { MemoryGuard, type MemoryLimit } from "./memory-guard.js";
export { type MetricRows, Metrics } from "./metrics/registry.js";
export { registerMetrics } from "./metrics/table.js";
export { confirmed, proposeOwn } from "./own-requests.js";
export type { PeerLinks, Questions } from "./peers.js";
export { openServer, type Server, type ServerEnvironment } from "./server.js";
export { sha1 } from "./sha1.js";
export { RemovedError } from "./tasks/removal.js";
export { type Mark, Timeline } from "./timeline.js";
export { findV2Keys, mayServeV2, v2KeysProblem } from "./v2-keys.js";
export { type AtStart, judge, PROOF_TIMEOUTS } from "./voting/judge.js";
export { peerStatusOf } from "./voting/peer-status.js";
