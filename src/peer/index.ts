// The peer module: etcd's HTTP transport between members. It does not interpret log entries. Start reading at
// DESIGN.md and peers.ts.

export { Ask, type MembersResponse } from "./ask.js";
export { PeerHttpClient, type PeerTls } from "./http-client.js";
export { PROBED_PEER_STATUS_MS_MAX, RENEWAL_BATCH_MAX } from "./limits.js";
export { Peers } from "./peers.js";
export * from "./ports.js";
export type { ClockOffset } from "./probing.js";
export type { PeerStatistics } from "./statistics.js";
export { APPENDS, MESSAGES } from "./streams.js";
export { writeTimeToLive } from "./time-to-live.js";
