// Implements --force-new-cluster, which turns a member into a cluster of one after the others are permanently
// lost. Committed configuration changes that remove every other member are appended to the WAL, and the
// member applies them like any other entries. This is unsafe if a former member still runs, because it would
// continue as a separate cluster.
//
// Uncommitted entries at the end of the log are kept, up to the first membership change that does not just
// remove another member. A member records commits with a delay, so these entries may have been acknowledged to
// clients by a quorum that included it.

import { sleep } from "#base";
import { changeContext, hexId, type Member, Membership, membersJson, parseMembers, quorumOf } from "#cluster";
import { ConfigError } from "#config";
import {
  ConfChange,
  ConfChangeType,
  decodeConfChange,
  Entry,
  EntryType,
  HardState,
  type MemberId,
} from "#proto";
import { BOOTSTRAP_TERM, confChangeEntry } from "#raft";
import { RECOVERY_TERMS, readApplied, readConfState } from "#replica";
import { listOf } from "../auto-join/poll.js";
import { type Listed, sharesUrl } from "../auto-join/report.js";
import { identify } from "../identify.js";
import { ForceMark } from "./force-mark.js";
import type { BootContext, LocalMember, MemberLog } from "./open-files.js";

/** If a running quorum has rejected the flag before, one lost request must not pass for the loss of that quorum. */
const REPEATED_POLLS = 3;
const POLL_PAUSE_MS = 1000;
const NONCE = '"nonce":';

/** A member that has responded. */
interface Responder extends Listed {
  /** Undefined for a process at an address that only --initial-cluster lists. */
  readonly id?: MemberId;
  /** The members that it knows. If it cannot be asked, they are assumed to be those that this member knows. */
  readonly list: readonly Member[];
  /** Why it cannot be asked. */
  readonly failure?: string;
}

/**
 * Rejects the flag if another voter responds, even with an error, because two clusters would continue with the same data, or if
 * it is known to be left over from an earlier recovery.
 * @throws ConfigError
 */
async function rejectBesideOthers(
  { ask, clock, config, onForcing, random }: BootContext,
  { clusterId, localId }: MemberLog,
  { members, isRemoved }: Replayed,
  mark: ForceMark,
): Promise<void> {
  const others = members.filter(({ id }) => id !== localId);
  // Data from before the cluster grew does not know the members that have joined since.
  const unknown = (config.autoJoin ? listOf(config) : []).filter(
    (entry) => entry.name !== config.name && !others.some((member) => sharesUrl(member, entry)),
  );
  // Another member's address leads to this process if the data has moved to that member's machine. The process
  // recognizes its own response by a random field, which others ignore. A clone would have the same member ID.
  const ownJson = membersJson(members).replace("{", `{${NONCE}${random.uint32()},`);
  // Each member responds before it asks. Of two that start with the flag, at least one therefore finds the other.
  onForcing?.({ clusterId, json: ownJson });
  const poll = async (address: Member | Listed): Promise<Responder[]> => {
    const there = await identify(ask, address.peerUrls);
    if (there.state === "unidentified") return [{ ...address, list: members, failure: there.reason }];
    if (there.state !== "member" || there.clusterId !== clusterId || there.json === ownJson) return [];
    const list = parseMembers(there.json) ?? [];
    // A learner cannot continue the cluster, unless it is being forced too.
    const isLearner = list.some((one) => one.isLearner && sharesUrl(one, address));
    if (isLearner && !there.json.includes(NONCE)) return [];
    if ("id" in address) return [{ ...address, list }];
    // A member that an earlier force has removed stops when it reaches this one.
    return list
      .filter((one) => sharesUrl(one, address) && !isRemoved(one.id))
      .map((one) => ({ ...one, list }));
  };
  const pollAll = async () => (await Promise.all([...others, ...unknown].map(poll))).flat();
  let alive = await pollAll();
  for (let left = (await mark.isWaiting()) ? REPEATED_POLLS : 0; left > 0 && alive.length === 0; left--) {
    await sleep(clock, POLL_PAUSE_MS);
    alive = await pollAll();
  }
  if (alive.length === 0) {
    if (!(await mark.isLeftOver())) return;
    throw new ConfigError(
      "--force-new-cluster is left over from an earlier recovery: the other members have since run without this one, so it may lack " +
        "their writes. Remedy: start without the flag. If they are permanently lost, do that once, and then use the flag again",
    );
  }
  const absent = new Set(members.map(({ id }) => id).filter((id) => !alive.some((one) => one.id === id)));
  const isByQuorum = alive.some(({ list }) => hasQuorumWithout(absent, list));
  await mark.onRejected(isByQuorum, clock.wallTime());
  const names = alive.map(describeResponder).join(", ");
  const advice = alive.some(({ failure }) => failure !== undefined)
    ? "If they cannot be asked, check the peer certificates, and whether only a proxy responds for them. "
    : "";
  throw new ConfigError(
    `--force-new-cluster is only for a cluster whose other members are permanently lost, but these still answer: ${names}. Remedy: start without the flag, or stop them permanently first. ${advice}` +
      "--force-new-cluster-beside-others overrides this check, but they exit when they reach this member, even if they have a quorum. " +
      "To get a second cluster instead, use it on a copy of the data at a peer URL that they do not know",
  );
}

function describeResponder({ id, name, peerUrls, failure }: Responder): string {
  const details = [
    id === undefined ? "" : hexId(id),
    peerUrls.join(","),
    failure && `cannot be asked: ${failure}`,
  ];
  return `${name} (${details.filter(Boolean).join(", ")})`;
}

/** @param members a peer's membership, which may be newer than ours */
function hasQuorumWithout(absent: ReadonlySet<MemberId>, members: readonly Member[]): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.filter(({ id }) => !absent.has(id)).length >= quorumOf(voters.length);
}

export async function forceNewCluster(
  parts: BootContext,
  log: LocalMember & MemberLog,
): Promise<LocalMember> {
  const { backend, config, dataDir, disk, logger } = parts;
  const { wal, contents, localId } = log;
  const mark = new ForceMark(disk, dataDir.memberDirectory);
  const { term, vote, commit } = contents.hardState;
  const committed = Math.max(commit, readApplied(backend).index);
  const replayed = replayChanges(parts, log, committed);
  const { kept, ids, local } = replayed;
  const last = Math.max(committed, kept.at(-1)?.index ?? 0);
  if (!config.forceNewClusterBesideOthers) await rejectBesideOthers(parts, log, replayed, mark);
  if (!ids.has(localId))
    throw new ConfigError(
      "--force-new-cluster continues the cluster of a member, but this one was removed from its cluster. Remedy: " +
        `\`etcdutl snapshot restore ${dataDir.snapDirectory}/db --skip-hash-check --data-dir NEW\` makes a new data directory with its keys`,
    );
  const changes = removals(ids, local, localId);
  const added = changes.map((change, i) => {
    return new Entry(term, last + 1 + i, EntryType.ConfChange, confChangeEntry(change).data);
  });
  // A log that has seen no election is recognized by its term.
  const skipped = ids.size > 1 && term > BOOTSTRAP_TERM ? RECOVERY_TERMS : 0;
  const hardState = new HardState(term + skipped, vote, last + added.length);
  await parts.removalMark.clear();
  await parts.historyFile.withdraw();
  await wal.save(hardState, added);
  // After a crash before this, the flag acts again. The member has not served in between.
  await mark.onForced();
  logger.warn("forcing a new cluster of one member", {
    "local-member-id": localId.toString(16),
    "discarded-entries": contents.entries.length - kept.length,
    removed: changes.filter(({ nodeId }) => nodeId !== localId).map(({ nodeId }) => nodeId.toString(16)),
  });
  // Other members may have committed different entries after `committed`.
  const parentIndex = ids.size === 1 ? last : committed;
  return {
    ...log,
    isForced: true,
    parentIndex,
    contents: { ...contents, hardState, entries: [...kept, ...added] },
  };
}

interface Replayed {
  /** The entries that stay in the log. */
  readonly kept: readonly Entry[];
  /** Raft's voters and learners after those entries. */
  readonly ids: ReadonlySet<MemberId>;
  /** This member after those entries. */
  readonly local: Member | undefined;
  /** Every member that may still run, whether or not the others have committed the end of this log. */
  readonly members: readonly Member[];
  readonly isRemoved: (id: MemberId) => boolean;
}

/** Replays the configuration changes without changing the database, which may lag or be empty. */
function replayChanges(
  { backend, config }: BootContext,
  { contents, localId }: MemberLog,
  committed: number,
): Replayed {
  const readOnly = {
    get: backend.get.bind(backend),
    scan: backend.scan.bind(backend),
    put() {},
    delete() {},
  };
  const membership = Membership.load(readOnly, config.maxLearners);
  const applied = readApplied(backend);
  const { voters, learners } = readConfState(backend);
  const ids = new Set([...voters, ...learners]);
  let members = membership.list();
  let local = membership.member(localId);
  let end = Number.POSITIVE_INFINITY;
  for (const { index, type, data } of contents.entries) {
    if (index <= applied.index || type === EntryType.Normal) continue;
    const change = type === EntryType.ConfChange ? decodeConfChange(data) : undefined;
    const removesOther = change?.type === ConfChangeType.RemoveNode && change.nodeId !== localId;
    // On a learner, that could be the removal of the last voter.
    if (index > committed && !(removesOther && local?.isLearner === false)) end = Math.min(end, index);
    if (change === undefined || !membership.apply(change).ok) continue;
    if (index <= committed) members = membership.list();
    if (index >= end) continue;
    local = membership.member(localId);
    if (change.type === ConfChangeType.RemoveNode) ids.delete(change.nodeId);
    else if (change.type !== ConfChangeType.UpdateNode) ids.add(change.nodeId);
  }
  const added = membership.list().filter(({ id }) => !members.some((member) => member.id === id));
  return {
    kept: contents.entries.filter(({ index }) => index < end),
    ids,
    local,
    members: [...members, ...added],
    isRemoved: (id) => membership.isRemoved(id),
  };
}

function removals(ids: ReadonlySet<MemberId>, local: Member | undefined, localId: MemberId): ConfChange[] {
  const changes: ConfChange[] = [];
  // A learner must be promoted before the last voter is removed.
  if (local?.isLearner === true) {
    const promoted = { ...local, isLearner: false };
    changes.push(new ConfChange(0n, ConfChangeType.AddNode, localId, changeContext(promoted, true)));
  }
  for (const id of ids)
    if (id !== localId) changes.push(new ConfChange(0n, ConfChangeType.RemoveNode, id, new Uint8Array(0)));
  return changes;
}
