// Finds the state at a time, and how far it is known to be complete. A mark is never earlier than its entries'
// commit, so the last mark before the time includes no later write. But a mark can be late, and then that
// state lacks writes from before the time. An idle cluster leaves the same picture: a long interval between
// two marks. So the result carries the time that is certain, and it is rejected if anything shows that the next
// mark is late. It is also rejected if the archive passes the time twice, because a clock was set back.

import { CLOCK_SKEW_MS, formatTime, isInFuture } from "#base";
import { OfflineError } from "#offline";
import {
  type Entry,
  EntryType,
  NO_OPERATION,
  Operation,
  ParsedRequest,
  parseRequest,
  V2_REQUEST,
} from "#proto";
import type { Mark } from "#server";
import { type Base, chainFrom, type History, type SegmentFile } from "../archive/index.js";
import { pointText } from "./inventory.js";
import { isFileFault, type SegmentReader } from "./segment-reader.js";

/** Members record a mark on every tick, so a state may fall short of a time by this much in any case. */
export const RESOLUTION_MS = 1000;
/** How far the clocks of two members may differ unnoticed. */
const MEMBER_SKEW_MS = 5000;
/** A member thins out only marks that are older than this. */
const THINNED_AFTER_MS = 100_000;

/** The only voter elects itself within this time of its first mark. No restart is as fast. */
const ELECTION_MS = 250;

/** A member proposes one of these entries when it has started, unless it is the only voter. */
const STARTS: readonly number[] = [Operation.ClusterMemberAttrSet.field, V2_REQUEST];
/** The other entries that change nothing which a client has written. */
const HOUSEKEEPING: readonly number[] = [
  NO_OPERATION,
  Operation.Authenticate.field,
  Operation.ClusterVersionSet.field,
  Operation.LeaseCheckpoint.field,
];

export interface StateAtTime extends Mark {
  /** The segments that lead there from the base. */
  readonly segments: readonly SegmentFile[];
  /** The time of the next mark, if there is one. */
  readonly nextMs: number | undefined;
}

/** What the archive has after the last mark that is not later than the time. */
interface Rest {
  /** The first later mark, and its segment. */
  next: { readonly mark: Mark; readonly file: SegmentFile } | undefined;
  /** The index of the first entry that a client may have written. */
  firstWrite: number | undefined;
  /** Whether a member started after that entry, and before it was archived. */
  hasRestart: boolean;
}

/** @throws OfflineError if writes from before the time may be missing */
export async function findStateAtTime(
  reader: SegmentReader,
  history: History,
  base: Base,
  timeMs: number,
  nowMs: number,
): Promise<StateAtTime> {
  const { chain, count, reached, rest } = await readUpTo(reader, history, base, timeMs);
  await assertPassedOnce(reader, history, base, reached, timeMs, nowMs);
  const read = Math.max(chain[count - 1]?.last ?? 0, base.index);
  const ceilingMs = ceilingFrom(history, rest.next?.mark.index ?? read + 1, nowMs);
  const completeMs = endsOf(history)
    .filter(({ last, timeMs }) => last < (rest.firstWrite ?? read + 1) && timeMs <= ceilingMs)
    .reduce((most, end) => Math.max(most, Math.min(end.timeMs, timeMs)), reached.timeMs);
  const { index, revision } = reached;
  const isShort = timeMs - completeMs > RESOLUTION_MS;
  if (isShort && rest.next !== undefined)
    rest.hasRestart ||= await beginsWithElection(
      reader,
      chain.slice(count, count + 1),
      rest.next.mark.timeMs,
    );
  const doubt = isShort ? doubtOf(rest, reached, ceilingMs) : undefined;
  if (doubt !== undefined) {
    const next =
      rest.next === undefined ? "" : ` The next one that it records is ${pointText(rest.next.mark)}.`;
    throw new OfflineError(
      `the state at ${formatTime(timeMs)} is not known, because ${doubt}. The last state that the archive shows to be earlier is ` +
        `${pointText({ revision, timeMs: completeMs })}.${next} Ask for one of these revisions, or for one between them`,
    );
  }
  return {
    index,
    revision,
    timeMs: completeMs,
    segments: chain.slice(0, count),
    nextMs: rest.next?.mark.timeMs,
  };
}

/**
 * Reads the segments after a base, until one has passed the time. `count` is the number that were read.
 * @param lastIndex the marks of later entries count as after the time, whatever their dates
 */
async function readUpTo(
  reader: SegmentReader,
  history: History,
  base: Base,
  timeMs: number,
  lastIndex = Number.POSITIVE_INFINITY,
): Promise<{ chain: SegmentFile[]; count: number; reached: Mark; rest: Rest }> {
  const chain = chainFrom(history, base.index);
  let reached: Mark = base;
  let rest: Rest = { next: undefined, firstWrite: undefined, hasRestart: false };
  let count = 0;
  for await (const { entries, marks } of reader.readChain(chain)) {
    const file = chain[count++];
    for (const mark of marks) {
      if (mark.index <= reached.index || rest.next !== undefined) continue;
      if (mark.timeMs > timeMs || mark.index > lastIndex) rest.next = { mark, file };
      else [reached, rest] = [mark, { next: undefined, firstWrite: undefined, hasRestart: false }];
    }
    for (const entry of entries) if (entry.index > reached.index) noteEntry(rest, entry);
    if (rest.next !== undefined || file.timeMs >= timeMs) break;
  }
  return { chain, count, reached, rest };
}

/**
 * Nothing shows whether a clock was wrong before it was set back or after that, unless the earlier dates are
 * still in the future. A base that is dated too early would bring writes from after the time.
 * @throws OfflineError if a file with fewer entries than `base` is dated after the time
 */
async function assertPassedOnce(
  reader: SegmentReader,
  history: History,
  base: Base,
  reached: Mark,
  timeMs: number,
  nowMs: number,
): Promise<void> {
  const passed = endsOf(history)
    .filter((end) => end.timeMs > timeMs + MEMBER_SKEW_MS && !isInFuture(end.timeMs, nowMs))
    .reduce((least, { last }) => Math.min(least, last), base.index);
  if (passed === base.index) return;
  const earlier = history.bases.findLast((one) => one.index <= passed && one.timeMs <= timeMs);
  // In an idle cluster, only a full backup or an empty segment has passed the time, and no mark ends the reading.
  const first = earlier && (await readUpTo(reader, history, earlier, timeMs, passed)).reached;
  const before =
    first === undefined ? "precedes the oldest full backup" : `has ${pointText(first)} as its last state`;
  throw new OfflineError(
    `the state at ${formatTime(timeMs)} is not known, because a clock was set back. By the clock before that step, this time ${before}. ` +
      `By the clock after it, the last state is ${pointText(reached)}. Ask for the revision by the clock that was right`,
  );
}

/** A full backup shows, like a segment, that the log had no further entry at its time. */
function endsOf({ segments, bases }: History): Pick<SegmentFile, "last" | "timeMs">[] {
  return [...segments, ...bases.map(({ index, timeMs }) => ({ last: index, timeMs }))];
}

/** Returns the latest time that the entry `index` can have, by the segments from there on and by the clock. */
function ceilingFrom({ segments }: History, index: number, nowMs: number): number {
  return segments
    .filter(({ last }) => last >= index)
    .reduce((least, { timeMs }) => Math.min(least, timeMs + MEMBER_SKEW_MS), nowMs + CLOCK_SKEW_MS);
}

/** Returns why writes after `reached` may be older than their marks, or undefined if nothing shows that. */
function doubtOf(
  { next, firstWrite, hasRestart }: Rest,
  reached: Mark,
  ceilingMs: number,
): string | undefined {
  if (next === undefined) return "no file of the archive confirms that it is complete up to then";
  if (firstWrite === undefined) return undefined;
  const { mark, file } = next;
  if (hasRestart) return "the next writes were archived only after a restart, which lost their times";
  if (mark.isLate && firstWrite <= mark.index)
    return "the next writes were archived by a member that had fallen behind, so their times are not known";
  const isThinned = file.timeMs - mark.timeMs > THINNED_AFTER_MS && mark.index > reached.index + 1;
  if (isThinned || file.timeMs < mark.timeMs - MEMBER_SKEW_MS)
    return "the next writes were archived late, and their times are not exact";
  return mark.timeMs > ceilingMs ? "the next writes were dated by a clock that was ahead" : undefined;
}

/**
 * The start of the only voter shows as the empty entry of a new term. No segment ends in an empty entry, so it
 * can be the first of the following one.
 */
async function beginsWithElection(
  reader: SegmentReader,
  following: readonly SegmentFile[],
  markedMs: number,
): Promise<boolean> {
  try {
    for await (const { entries, marks } of reader.readChain(following))
      return entries[0].data.length === 0 && marks.length > 0 && marks[0].timeMs - markedMs <= ELECTION_MS;
  } catch (error) {
    // The state does not need this segment, and its time is reported without it.
    if (!isFileFault(error)) throw error;
  }
  return false;
}

const request = new ParsedRequest();

function noteEntry(rest: Rest, { type, data, index }: Entry): void {
  if (type !== EntryType.Normal) return;
  const isElection = data.length === 0;
  if (!isElection) parseRequest(data, request);
  const isStart = isElection ? index <= (rest.next?.mark.index ?? index) : STARTS.includes(request.field);
  if (isStart) rest.hasRestart = rest.firstWrite !== undefined;
  else if (!isElection && !HOUSEKEEPING.includes(request.field)) rest.firstWrite ??= index;
}
