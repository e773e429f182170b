// The files that a server holds open. They are closed in the reverse order of their opening.

import type { Clock, Disk, Logger } from "#base";
import type { Member } from "#cluster";
import type { EtcdConfig } from "#config";
import type { Origin } from "#replica";
import type { DataDir, Snapshotter, StorageBackend, Wal } from "#storage";
import type { Questions } from "../peers.js";

/** How to close each file, in the order of their opening. */
export type OpenFiles = (() => Promise<void>)[];

/** Closes everything, also after a failure; then throws the first one. */
export function closeAll(files: OpenFiles): Promise<void> {
  return inTurn(files.splice(0).reverse());
}

/** Takes every step in order, also after one that failed; then throws the first failure. */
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

export type BootQuestions = Pick<Questions, "members" | "version" | "isDowngradeEnabled">;

export interface BootContext {
  readonly config: EtcdConfig;
  readonly clock: Clock;
  readonly disk: Disk;
  /** Closes what a start has opened, should it fail. */
  readonly files: OpenFiles;
  readonly dataDir: DataDir;
  readonly snapshotter: Snapshotter;
  readonly backend: StorageBackend;
  readonly walOptions: Parameters<typeof Wal.create>[3];
  readonly logger: Logger;
  /** Asks other members whether they know this one, before its first start, and before a new cluster is forced. */
  readonly ask: BootQuestions;
}

/** The member's ids and its log. */
export interface LocalMember
  extends Pick<Origin, "clusterId" | "localId" | "wal" | "contents" | "snapshot" | "peers"> {
  /** The members of a running cluster that this one joins. */
  readonly learned: readonly Member[];
}
