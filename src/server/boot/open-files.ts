// The types that the steps of a member's startup share: their inputs (configuration, data directory and
// database), their result, and the list of files that have been opened. The files are closed in reverse
// order, both after a failed start and when the server stops.

import type { Clock, Disk, Logger, Random } from "#base";
import type { Member } from "#cluster";
import type { EtcdConfig } from "#config";
import type { MembersResponse } from "#peer";
import type { Origin } from "#replica";
import type { DataDir, Snapshotter, StorageBackend, Wal, WalContents } from "#storage";
import type { HistoryFile } from "../history/history-file.js";
import type { Questions } from "../peers.js";
import type { RemovalMark } from "./removal-mark.js";

/** The functions that close each file, in the order in which the files were opened. */
export type OpenFiles = (() => Promise<void>)[];

/** Closes every file even if some fail, and then throws the first failure. */
export function closeAll(files: OpenFiles): Promise<void> {
  return inTurn(files.splice(0).reverse());
}

/** Runs every step in order even if some fail, and then throws the first failure. */
export async function inTurn(steps: readonly (() => Promise<void>)[]): Promise<void> {
  const failures: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}

export type BootQuestions = Pick<Questions, "autoJoinReport" | "members" | "version" | "isDowngradeEnabled">;

export interface MemberFiles {
  readonly config: EtcdConfig;
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  /** Each step adds the files that it opens, so that they are closed if the start fails. */
  readonly files: OpenFiles;
  readonly dataDir: DataDir;
  readonly snapshotter: Snapshotter;
  readonly backend: StorageBackend;
  readonly historyFile: HistoryFile;
  readonly removalMark: RemovalMark;
  readonly walOptions: Parameters<typeof Wal.create>[3];
  readonly logger: Logger;
}

export interface BootContext extends MemberFiles {
  /** Queries other members, before a first start and before a new cluster is forced. */
  readonly ask: BootQuestions;
  /** Called before a new cluster is forced. From then on, the peer port must give this response to `ask.members`. */
  readonly onForcing?: ((members: MembersResponse) => void) | undefined;
}

/** This member's IDs and its open WAL. */
export interface LocalMember
  extends Pick<Origin, "clusterId" | "localId" | "wal" | "contents" | "snapshot" | "peers"> {
  /** The members of a running cluster that this one joins. */
  readonly learned: readonly Member[];
  /** Whether --force-new-cluster has acted at this start. */
  readonly isForced?: boolean | undefined;
  /** After --force-new-cluster, the `parentIndex` of the new history. */
  readonly parentIndex?: number | undefined;
}

/** An open WAL and the IDs of its owner. Without a snapshot, it contains all entries from the first one. */
export interface MemberLog extends Omit<LocalMember, "peers" | "learned"> {
  readonly contents: WalContents;
}
