// What every part of a member works in, whatever its task: the settings, and the ports to the machine.

import type { Clock, Failure, Logger, Random } from "#base";
import type { EtcdConfig } from "./settings.js";

export interface Environment {
  readonly config: EtcdConfig;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Ends the member: its state cannot be trusted any more. */
  readonly failure: Pick<Failure, "report">;
  readonly bounds?: Bounds | undefined;
}

/** Limits that the simulation lowers in order to reach them. A missing field keeps the production value. */
export interface Bounds {
  /** Bytes of a segment of the log. */
  readonly walSegmentBytes?: number;
  /** Bytes that a member may hold in memory for a disk that is behind. */
  readonly diskBacklogBytes?: number;
  /** The cost of the writes, and of the reads, that may be in flight. */
  readonly windowMax?: number;
  readonly watchQueueResponses?: number;
  /** Watch responses above this size go out in fragments to clients that asked for them. */
  readonly watchFragmentBytes?: number;
  readonly leaseCheckpointIntervalMs?: number;
  /** Bytes of a database from which on the member keeps what a start needs of it. */
  readonly keptHeadsBytes?: number;
  /** Keys from which on a member that stops keeps their index. */
  readonly keptIndexKeys?: number;
  /** Bytes of a database from which on a leader keeps entries in a file for members that lag. */
  readonly spillFromBytes?: number;
  /** Of raft's configuration: sizes of what it sends and of what it lets wait. */
  readonly raft?: {
    readonly messageBytesMax?: number;
    readonly inflightMessagesMax?: number;
    readonly applyingBytesMax?: number;
  };
}
