// Lets a follower confirm its own reads when it and the leader are not a quorum (`readWitnesses`). It asks the
// leader for its index and, at the same time, other voters whether they are still in that leader's term.
//
// "Reads in one round trip" in DESIGN.md has the argument, and explains the races by which a follower chooses
// whom to ask. Ticks decide only that choice.

import { equalBytes, WireWriter } from "#base";
import { type Entry, type MemberId, MessageType, NO_MEMBER, RaftMessage } from "#proto";
import { visibleIndex } from "./early-commit.js";
import type { JointQuorum } from "./quorum.js";
import type { Raft } from "./raft.js";
import { ReadState, type WitnessedRead } from "./read-queue.js";
import { committedInCurrentTerm } from "./replication.js";
import { Role } from "./role.js";

/** The result of a race is used for this many ticks. */
const RACE_TICKS = 5;
/** A read of this age that only lacks a witness is sent again as an ordinary request. */
const PATIENCE_TICKS = 2;
/** That witness is then left out for this long, because a link that loses packets would still win most races. */
const SUSPECT_TICKS = 100;

/** Asks witnesses for a read of this follower, if that pays. Returns true if no ordinary request is needed. */
export function askWitnesses(raft: Raft, entries: readonly Entry[]): boolean {
  const { config, witnesses } = raft;
  const { voters } = raft.tracker.configuration;
  if (!config.readWitnesses || voters.incoming.size <= 3 || raft.abstains) return false;
  const isRace = witnesses.ticksToRace === 0;
  const asked = isRace ? voters.ids() : witnesses.chosen;
  if (asked.length === 0 || witnesses.reads.length >= config.pendingReadsMax) return false;
  if (isRace) witnesses.ticksToRace = RACE_TICKS;
  witnesses.reads.push({
    entries,
    voters,
    asked,
    isRace,
    confirmedBy: [raft.id],
    index: undefined,
    ticks: 0,
  });
  for (const id of asked) {
    if (id === raft.id || witnesses.suspects.has(id)) continue;
    const request = witnessMessage(MessageType.ReadIndex, id, entries);
    request.logTerm = raft.term;
    raft.send(request);
  }
  return !isRace;
}

/** Confirms that this member is in the requester's term. One that may have lost a later term cannot tell. */
export function respondAsWitness(raft: Raft, request: RaftMessage): void {
  if (request.logTerm !== raft.term || raft.abstains || request.from === raft.id) return;
  const response = witnessMessage(MessageType.ReadIndexResp, request.from, request.entries);
  if (raft.role === Role.Leader) {
    if (!committedInCurrentTerm(raft)) return;
    response.index = visibleIndex(raft);
    response.context = encoded(raft.tracker.configuration.voters);
  }
  raft.send(response);
}

/** Counts a response of the current term. The leader's has an index, and the voters that it knows. */
export function onWitnessResponse(raft: Raft, m: RaftMessage): void {
  const read = readOf(raft, m);
  if (read === undefined || read.confirmedBy.includes(m.from)) return;
  if (m.index > 0) {
    if (!equalBytes(m.context, encoded(read.voters))) return abandon(raft, read);
    read.index = m.index;
  }
  read.confirmedBy.push(m.from);
  if (read.index === undefined || !read.voters.isQuorum(read.confirmedBy)) return;
  forget(raft, read);
  if (read.isRace) raft.witnesses.chosen = smallestQuorum(read, raft.leader);
  raft.shortcuts.reads++;
  raft.readStates.push(new ReadState(read.index, read.entries[0].data));
}

/** Notes the response to an ordinary request. If that has won a race, the witnesses are too slow. */
export function onOrdinaryResponse(raft: Raft, m: RaftMessage): void {
  const read = readOf(raft, m);
  if (read !== undefined) abandon(raft, read);
}

export function tickWitnesses(raft: Raft): void {
  const { witnesses } = raft;
  if (witnesses.ticksToRace > 0) witnesses.ticksToRace--;
  if (witnesses.suspectTicks > 0 && --witnesses.suspectTicks === 0) witnesses.suspects.clear();
  for (const read of witnesses.reads) {
    const lacksWitness = read.index !== undefined && !read.isRace;
    if (++read.ticks < (lacksWitness ? PATIENCE_TICKS : raft.config.electionTicks)) continue;
    if (lacksWitness) {
      for (const id of read.asked) if (!read.confirmedBy.includes(id)) witnesses.suspects.add(id);
      witnesses.suspectTicks = SUSPECT_TICKS;
    }
    abandon(raft, read);
  }
}

/** Leaves a read to the leader's heartbeats, and so all others until the next race. */
function abandon(raft: Raft, read: WitnessedRead): void {
  forget(raft, read);
  raft.witnesses.chosen = [];
  if (read.isRace || raft.leader === NO_MEMBER) return;
  const request = new RaftMessage(MessageType.ReadIndex, raft.leader);
  request.entries = read.entries;
  raft.send(request);
}

/** Returns the leader, and as many of the fastest others as it takes. */
function smallestQuorum({ confirmedBy, voters }: WitnessedRead, leader: MemberId): MemberId[] {
  const ids = leader === NO_MEMBER ? [] : [leader, ...confirmedBy.filter((id) => id !== leader)];
  while (ids.length > 1 && voters.isQuorum(ids.slice(0, -1))) ids.pop();
  return ids;
}

function readOf({ witnesses }: Raft, response: RaftMessage): WitnessedRead | undefined {
  return witnesses.reads.find(({ entries }) => equalBytes(entries[0].data, response.entries[0].data));
}

function forget({ witnesses }: Raft, read: WitnessedRead): void {
  witnesses.reads = witnesses.reads.filter((other) => other !== read);
}

function witnessMessage(type: MessageType, to: MemberId, entries: readonly Entry[]): RaftMessage {
  const m = new RaftMessage(type, to);
  m.reject = true;
  m.entries = entries;
  return m;
}

const encodings = new WeakMap<JointQuorum, Uint8Array>();

/** Returns bytes that are equal exactly for equal sets of voters. */
function encoded(voters: JointQuorum): Uint8Array {
  let bytes = encodings.get(voters);
  if (bytes === undefined) {
    const out = new WireWriter();
    for (const id of [...voters.incoming.ids, NO_MEMBER, ...voters.outgoing.ids]) out.bigint(id);
    bytes = out.finish();
    encodings.set(voters, bytes);
  }
  return bytes;
}
