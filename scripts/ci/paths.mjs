// The parts of the checkout on which the long suites depend. Each entry is the beginning of a path. A suite
// also lists its own directory, in steps.mjs.

/** The release packages, and how the programs in them start. */
export const PACKAGING = ["bin/", "contrib/debian/", "contrib/systemd/"];

/** What builds the programs, and runs or supports the tests of every suite. */
export const COMMON = [
  "package",
  "scripts/",
  "test/compatibility/releases/checkout.ts",
  "test/support/",
  "tsconfig",
];

/** What a member stores, and what it sends to other members. */
export const FORMATS = [
  "src/auth/",
  "src/backup/",
  "src/base/",
  "src/cluster/",
  "src/lease/",
  "src/mvcc/",
  "src/offline/",
  "src/peer/",
  "src/proto/",
  "src/raft/",
  "src/replica/",
  "src/state/",
  "src/storage/",
];

/** How a member starts, stops, joins and leaves. */
export const LIFECYCLE = [
  "src/cli/etcd/",
  "src/cli/flags/",
  "src/cluster/",
  "src/config/",
  "src/embed/",
  "src/server/auto-join/",
  "src/server/boot/",
  "src/server/history/",
  "src/server/http/",
  "src/server/placement/",
  "src/server/reconfigure.ts",
  "src/server/server.ts",
  "src/server/tasks/",
  "src/server/voting/",
];

/** The commands with which operators and their scripts change a cluster. */
export const TOOLS = [
  "src/backup/",
  "src/ca/",
  "src/certificates/",
  "src/cli/",
  "src/client/",
  "src/diagnosis/",
  "src/offline/",
  "src/rpc/net/",
  "src/system/",
  "src/takeover/",
  "src/text/",
];

/** What a client of any language sees of a member. */
export const API = ["src/proto/", "src/rpc/", "src/server/api/"];

/** The I/O threads, and the layers that they run or feed. */
export const THREADS = [
  "src/config/io-threads.ts",
  "src/embed/io-threads.ts",
  "src/embed/listeners.ts",
  "src/rpc/",
];

export const CLIENT = ["src/client/", "src/compat/", "src/proto/", "src/rpc/", "examples/"];

/** What keeps one client from harming the others. */
export const SHARES = [
  "src/config/memory-plan.ts",
  "src/fairness/",
  "src/mvcc/watch/",
  "src/server/clients/",
  "src/server/memory",
  "src/server/quotas/",
];

/** `etcdutl setup` and `apply`, their guide, and all that they run. */
export const SETUP = [
  ...PACKAGING,
  ...LIFECYCLE,
  ...TOOLS,
  "src/adopt/",
  "src/apply/",
  "src/setup/",
  "src/ssh/",
  "docs/production.md",
];
