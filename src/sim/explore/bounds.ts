// The scenarios that the Raft model checker searches exhaustively. Each limits the size of the cluster and
// how often each kind of event may happen, which keeps the number of states finite.
// docs/development/testing.md lists the state counts, and `npm run explore -- --all --markdown
// docs/development/testing.md` updates them.

import type { Bounds } from "./layout.js";

export interface Row extends Bounds {
  readonly what: string;
  /** `npm run explore` searches only these. */
  readonly isQuick?: boolean;
}

/**
 * All members have served. Then the power of all machines fails, and one comes back with less than it had.
 */
const FORGETFUL = { members: 3, messages: 3, asks: true, isOld: true, blackouts: 1, writes: 1, timeouts: 1 };

/** A write and a read, each of which may take one round trip. */
const SHORTCUTS = { members: 3, messages: 2, isOld: true, shortcuts: true, writes: 1, reads: 1 };

export const BOUNDS: readonly Row[] = [
  {
    name: "pair",
    what: "two members, power failures before and after each fsync",
    members: 2,
    messages: 4,
    timeouts: 2,
    writes: 1,
    crashes: 1,
    beats: 1,
    isQuick: true,
  },
  {
    name: "elections",
    what: "three members from their first election on",
    members: 3,
    messages: 3,
    timeouts: 2,
    writes: 1,
    isQuick: true,
  },
  {
    name: "ahead",
    what: "members apply entries that their disks do not have yet, and the power fails",
    members: 3,
    messages: 2,
    isOld: true,
    pendingWrites: 2,
    writes: 1,
    beats: 1,
    crashes: 1,
    isQuick: true,
  },
  {
    name: "ahead-elections",
    what: "the leader changes while writes are pending",
    members: 3,
    messages: 2,
    isOld: true,
    pendingWrites: 1,
    timeouts: 1,
    writes: 1,
  },
  {
    name: "lost-disk",
    what: "the disk of one member is lost, and all restart in any order",
    ...FORGETFUL,
    lostDisks: 1,
    isQuick: true,
  },
  {
    name: "old-copy",
    what: "one member gets an old copy of its disk, and all restart together",
    ...FORGETFUL,
    startsTogether: true,
    oldCopies: 1,
  },
  {
    name: "reads",
    what: "linearizable reads while the leader changes",
    members: 3,
    messages: 3,
    isOld: true,
    timeouts: 1,
    writes: 1,
    reads: 1,
  },
  {
    name: "power",
    what: "three members, a power failure before or after any fsync",
    members: 3,
    messages: 3,
    timeouts: 2,
    writes: 1,
    crashes: 1,
  },
  {
    name: "changes",
    what: "members are added, promoted and removed",
    members: 3,
    voters: 2,
    messages: 2,
    isOld: true,
    timeouts: 1,
    writes: 1,
    changes: 2,
  },
  {
    name: "transfers",
    what: "the leader transfers leadership",
    members: 3,
    messages: 3,
    isOld: true,
    timeouts: 1,
    writes: 1,
    transfers: 1,
  },
  {
    name: "pre-votes",
    what: "elections in two rounds",
    members: 3,
    messages: 3,
    timeouts: 2,
    preVote: true,
  },
  {
    name: "duplicates",
    what: "messages arrive twice",
    members: 3,
    messages: 3,
    timeouts: 2,
    duplicates: 1,
  },
  {
    name: "short-power",
    what: "reads and writes in one round trip, and the power fails before any fsync",
    ...SHORTCUTS,
    pendingWrites: 1,
    crashes: 1,
    isQuick: true,
  },
  {
    name: "short-lowered",
    what: "the same shortcuts while heartbeats lower a read index",
    ...SHORTCUTS,
    beats: 1,
  },
  { name: "short-elections", what: "the same while the leader changes", ...SHORTCUTS, timeouts: 1 },
  {
    name: "short-duplicates",
    what: "the same while messages arrive twice",
    ...SHORTCUTS,
    pendingWrites: 1,
    duplicates: 1,
  },
  {
    name: "short-changes",
    what: "the same while a fourth member is promoted, or a voter is removed",
    ...SHORTCUTS,
    members: 4,
    voters: 3,
    hasLearners: true,
    messages: 1,
    pendingWrites: 1,
    changes: 1,
  },
  {
    name: "short-old-copy",
    what: "early commits, and then one member gets an old copy of its disk",
    ...FORGETFUL,
    messages: 2,
    shortcuts: true,
    startsTogether: true,
    oldCopies: 1,
  },
];
