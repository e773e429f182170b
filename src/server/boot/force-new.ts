// Implements --force-new-cluster, which turns a member into a cluster of one after the others are permanently
// lost. Committed configuration changes that remove every other member are appended to the WAL, and the
// member applies them like any other entries. This is unsafe if a former member still runs, because it would
// continue as a separate cluster.
//
// Uncommitted entries at the end of the log are kept, up to the first membership change. A follower learns of
// commits with a delay, so these entries may have been acknowledged to clients by a quorum that included it.

import { WireWriter } from "#base";
import { changeContext, hexId, type Member, Membership, membersJson, parseMembers, quorumOf } from "#cluster";
import { ConfigError } from "#config";
import {
  ConfChange,
  ConfChangeType,
  decodeConfChange,
  Entry,
  EntryType,
  encodeConfChange,
  HardState,
  type MemberId,
} from "#proto";
import { readApplied, readConfState } from "#replica";
import type { StorageBackend } from "#storage";
import { ForceMark } from "./force-mark.js";
import type { BootContext, LocalMember } from "./open-files.js";
import type { MemberLog } from "./restart.js";

/** A member that is starting accepts the connection, and responds once it has loaded its data. */
const RESPONSE_TIMEOUT_MS = 3000;

/**
 * Rejects the flag if another member responds, because two clusters would continue with the same data, or if
 * it is known to be left over from an earlier recovery.
 * @throws ConfigError
 */
async function rejectBesideOthers(
  { ask, clock, onForcing, random }: BootContext,
  { clusterId, localId }: MemberLog,
  members: readonly Member[],
  mark: ForceMark,
): Promise<void> {
  const others = members.filter(({ id }) => id !== localId);
  // Another member's address leads to this process if the data has moved to that member's machine. The process
  // recognizes its own response by a random field, which others ignore. A clone would have the same member ID.
  const ownJson = membersJson(members).replace("{", `{"nonce":${random.uint32()},`);
  // Each member responds before it asks. Of two that start with the flag, at least one therefore finds the other.
  onForcing?.({ clusterId, json: ownJson });
  const responses = await Promise.all(
    others.map(({ peerUrls }) => ask.members(peerUrls, RESPONSE_TIMEOUT_MS)),
  );
  const lists = responses.map((one) =>
    one.ok && one.value.clusterId === clusterId && one.value.json !== ownJson ? one.value.json : undefined,
  );
  const alive = others.filter((_, i) => lists[i] !== undefined);
  if (alive.length === 0) {
    if (!(await mark.isLeftOver())) return;
    throw new ConfigError(
      "--force-new-cluster is left over from an earlier recovery: the other members have since run without this one, so it may lack " +
        "their writes. Remedy: start without the flag. If they are permanently lost, do that once, and then use the flag again",
    );
  }
  const absent = new Set(members.filter((member) => !alive.includes(member)).map(({ id }) => id));
  const isByQuorum = lists.some((json) => json && hasQuorumWithout(absent, parseMembers(json) ?? []));
  await mark.onRejected(isByQuorum, clock.wallTime());
  const names = alive
    .map(({ id, name, peerUrls }) => `${name} (${hexId(id)}, ${peerUrls.join(",")})`)
    .join(", ");
  throw new ConfigError(
    `--force-new-cluster is only for a cluster whose other members are permanently lost, but these still answer: ${names}. Remedy: start without the flag; or stop them permanently first; or, if two clusters are meant to continue with the same data, add --force-new-cluster-beside-others`,
  );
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
  const applied = readApplied(backend);
  const { term, vote, commit } = contents.hardState;
  const committed = Math.max(commit, applied.index);
  const change = contents.entries.find(({ index, type }) => index > committed && type !== EntryType.Normal);
  const kept = contents.entries.filter(({ index }) => change === undefined || index < change.index);
  const last = Math.max(committed, kept.at(-1)?.index ?? 0);
  const membership = membershipAfter(parts, kept);
  // A change that is discarded here may have been committed by the others.
  const latest = membershipAfter(parts, contents.entries).list();
  const members = [...membership.list(), ...latest.filter(({ id }) => membership.member(id) === undefined)];
  if (!config.forceNewClusterBesideOthers) await rejectBesideOthers(parts, log, members, mark);
  const ids = idsAfter(backend, kept, applied.index);
  if (!ids.has(localId))
    throw new ConfigError(
      "--force-new-cluster continues the cluster of a member, but this one was removed from its cluster. Remedy: " +
        `\`etcdutl snapshot restore ${dataDir.snapDirectory}/db --skip-hash-check --data-dir NEW\` makes a new data directory with its keys`,
    );
  const changes = removals(ids, membership.member(localId), localId);
  const added = changes.map((change, i) => {
    return new Entry(term, last + 1 + i, EntryType.ConfChange, encoded(change));
  });
  const hardState = new HardState(term, vote, last + added.length);
  await mark.onForced();
  await parts.historyFile.withdraw();
  await wal.save(hardState, added);
  logger.warn("forcing a new cluster of one member", {
    "local-member-id": localId.toString(16),
    "discarded-entries": contents.entries.length - kept.length,
    removed: changes.filter(({ nodeId }) => nodeId !== localId).map(({ nodeId }) => nodeId.toString(16)),
  });
  return { ...log, contents: { ...contents, hardState, entries: [...kept, ...added] } };
}

/** Returns the membership after these entries, without changing the database, which may lag or be empty. */
function membershipAfter({ backend, config }: BootContext, entries: readonly Entry[]): Membership {
  const readOnly = {
    get: backend.get.bind(backend),
    scan: backend.scan.bind(backend),
    put() {},
    delete() {},
  };
  const membership = new Membership(readOnly, config.maxLearners);
  membership.restore();
  const applied = readApplied(backend);
  for (const { index, type, data } of entries)
    if (index > applied.index && type === EntryType.ConfChange) membership.apply(decodeConfChange(data));
  return membership;
}

/** Returns the members that exist after the last entry is applied. */
function idsAfter(backend: StorageBackend, entries: readonly Entry[], appliedIndex: number): Set<MemberId> {
  const { voters, learners } = readConfState(backend);
  const ids = new Set([...voters, ...learners]);
  for (const { index, type, data } of entries) {
    if (index <= appliedIndex || type !== EntryType.ConfChange) continue;
    const change = decodeConfChange(data);
    if (change.type === ConfChangeType.RemoveNode) ids.delete(change.nodeId);
    else if (change.type !== ConfChangeType.UpdateNode) ids.add(change.nodeId);
  }
  return ids;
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

function encoded(change: ConfChange): Uint8Array {
  const out = new WireWriter(256);
  encodeConfChange(out, change);
  return out.finish();
}
