// Checks and proposes membership changes: adding, removing, updating and promoting members. Before proposing
// a change, the member that received the request verifies that the cluster will still have a quorum
// afterwards (--strict-reconfig-check). Every member validates the change again when it applies it.

import { EMPTY_BYTES, sleep, WorkQueue } from "#base";
import {
  addError,
  type Connectivity,
  changeContext,
  hexId,
  type Member,
  type Membership,
  memberIdOf,
  promoteError,
  quorumOf,
  readyError,
  removeError,
} from "#cluster";
import { ConfigError, type Environment, isParsedByGo, parsePeerUrls } from "#config";
import {
  ConfChangeType,
  ErrLeaderChanged,
  ErrMemberBadURLs,
  ErrMemberNotFound,
  ErrMemberNotLearner,
  ErrNotLeader,
  ErrTimeout,
  type MemberId,
  type Outcome,
  type RpcError,
  withStandbyMark,
} from "#proto";
import { OutcomeCallbacks, REQUEST_TIMEOUT_MS, type Replica, TICK_MS } from "#replica";
import type { DiskCheck } from "./disk-check.js";
import type { MaintenanceStatistics } from "./metrics/maintenance-statistics.js";
import { confirmed } from "./own-requests.js";
import type { AskPeerStatus } from "./peers.js";
import { isElectable } from "./placement/objection.js";
import { type LogPosition, notReplicating } from "./replication-check.js";
import { sha1 } from "./sha1.js";
import type { NoSpace } from "./tasks/no-space.js";

/** Resolves once a change is applied, or to the reason why it was rejected. */
type Applied = Promise<Outcome<undefined>>;

type Check = (members: readonly Member[], view: Connectivity) => RpcError | undefined;

interface ReconfigureTasks {
  readonly statistics: MaintenanceStatistics;
  readonly askPeerStatus: AskPeerStatus;
  readonly diskCheck: Pick<DiskCheck, "fault">;
  readonly noSpace: Pick<NoSpace, "isKnown">;
}

export class Reconfigure {
  private readonly turns = new WorkQueue();

  constructor(
    private readonly members: Membership,
    private readonly replica: Replica,
    private readonly tasks: ReconfigureTasks,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger">,
  ) {}

  /** @returns the new member, which has no name until it starts */
  add(peerUrls: readonly string[], isLearner: boolean, id?: MemberId): Promise<Outcome<Member>> {
    return this.inTurn(() => this.tryAdd(peerUrls, isLearner, (urls) => id ?? this.newId(urls)));
  }

  addStandby(peerUrls: readonly string[]): Promise<Outcome<Member>> {
    return this.inTurn(() => this.tryAdd(peerUrls, true, (urls) => this.newId(urls, withStandbyMark)));
  }

  remove(id: MemberId): Applied {
    return this.inTurn(() => this.tryRemove(id));
  }

  update(id: MemberId, peerUrls: readonly string[]): Applied {
    return this.inTurn(() => this.tryUpdate(id, peerUrls));
  }

  /**
   * Promotes a learner to a voter. Only the leader can, because only it knows how far the learner has caught
   * up.
   */
  async promote(id: MemberId): Applied {
    const outcome = await this.inTurn(() => this.tryPromote(id));
    this.tasks.statistics.onPromotion(outcome.ok ? undefined : outcome.error.message);
    return outcome;
  }

  /**
   * Runs changes one at a time. Raft drops a change while another one is pending, so its client would time
   * out. This also checks each change against the membership that the previous one has produced.
   */
  private inTurn<T>(change: () => Promise<Outcome<T>>): Promise<Outcome<T>> {
    const { clock } = this.environment;
    const latest = clock.now() + REQUEST_TIMEOUT_MS;
    return this.turns.run(async () => (clock.now() < latest ? change() : { ok: false, error: ErrTimeout }));
  }

  private async tryAdd(
    peerUrls: readonly string[],
    isLearner: boolean,
    idFor: (urls: readonly string[]) => MemberId,
  ): Promise<Outcome<Member>> {
    const urls = readUrls(peerUrls);
    if (urls === undefined || (await this.mayStopGoMember(urls)))
      return { ok: false, error: ErrMemberBadURLs };
    const strict = () => this.ifStrict((members, view) => addError(members, isLearner, view), this.voters());
    const rejection = await strict();
    if (rejection !== undefined) return { ok: false, error: rejection };
    const id = idFor(urls);
    const member: Member = { id, name: "", peerUrls: urls, clientUrls: [], isLearner };
    const type = isLearner ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode;
    const applied = await this.change(type, id, changeContext(member, false), strict);
    return applied.ok ? { ok: true, value: member } : applied;
  }

  /**
   * An ID is derived from the URLs and the current second, so it can collide with a member that was just
   * removed.
   */
  private newId(urls: readonly string[], mark = (id: MemberId): MemberId => id): MemberId {
    let seconds = this.environment.clock.wallTime() / 1000;
    let id = mark(memberIdOf(urls, "", sha1, seconds));
    while (this.members.isRemoved(id)) id = mark(memberIdOf(urls, "", sha1, ++seconds));
    return id;
  }

  private async tryRemove(id: MemberId): Applied {
    // The quorum does not depend on a learner, and will not depend on the member that leaves.
    const staying = () =>
      this.members.member(id)?.isLearner ? [] : this.voters().filter((voter) => voter !== id);
    const check: Check = (members, view) => removeError(members, id, view);
    const strict = () => this.ifStrict(check, staying(), id === this.replica.localId);
    const { hasLeader } = this.replica;
    let rejection = await strict();
    // A part of the check needs a leader.
    if (!hasLeader) rejection ??= (await confirmed(this.replica, false)) ?? (await strict());
    if (rejection !== undefined) return { ok: false, error: rejection };
    return this.change(ConfChangeType.RemoveNode, id, EMPTY_BYTES, strict);
  }

  private async tryUpdate(id: MemberId, peerUrls: readonly string[]): Applied {
    // etcd does not validate the URLs here, and its members crash when they apply invalid ones.
    const known = this.members.member(id);
    if (
      known !== undefined &&
      (readUrls(peerUrls) === undefined || (await this.mayStopGoMember(peerUrls, id)))
    )
      return { ok: false, error: ErrMemberBadURLs };
    // Only the URLs change, but members of etcd up to 3.5.30 and 3.6.11 also copy the learner flag.
    const member: Member = { id, name: "", peerUrls, clientUrls: [], isLearner: known?.isLearner === true };
    return this.change(ConfChangeType.UpdateNode, id, changeContext(member, false));
  }

  /**
   * A Go member panics when it applies a URL that it cannot parse, and again at every start. Earlier releases
   * accepted and used such URLs, so they remain valid if every other member responds as one of etcd-ts.
   * @param movedId the member that gets these URLs, which may no longer respond at its former ones
   */
  private async mayStopGoMember(urls: readonly string[], movedId?: MemberId): Promise<boolean> {
    if (urls.every(isParsedByGo)) return false;
    const others = this.members.list().filter(({ id }) => id !== this.replica.localId);
    const statuses = await Promise.all(others.map(({ id }) => this.tasks.askPeerStatus(id)));
    const mayBeGo = statuses.some(
      (status, i) => status === "unsupported" || (status === undefined && others[i].id !== movedId),
    );
    this.environment.logger.warn("the Go etcd cannot parse this peer URL, and would exit on it", {
      "peer-urls": urls,
      outcome: mayBeGo
        ? "rejected, because a member runs the Go etcd or does not respond"
        : "not rejected for that",
    });
    return mayBeGo;
  }

  private async tryPromote(id: MemberId): Applied {
    const learner = this.members.member(id);
    if (learner === undefined) return { ok: false, error: ErrMemberNotFound };
    if (!learner.isLearner) return { ok: false, error: ErrMemberNotLearner };
    const check: Check = (members, view) => promoteError(members, id, view);
    const strict = () => this.ifStrict(check, [...this.voters(), id]);
    const rejection = this.notReady(id) ?? (await strict());
    if (rejection !== undefined) return { ok: false, error: rejection };
    const promoted: Member = { ...learner, isLearner: false };
    return this.change(ConfChangeType.AddNode, id, changeContext(promoted, true), strict, true);
  }

  private notReady(id: MemberId): RpcError | undefined {
    return readyError(this.matchOf(id), this.matchOf(this.replica.localId) ?? 0);
  }

  /**
   * @param strict the check that has just passed. It is repeated if another member's change comes first.
   * @param onlyAsLeader give up if another member leads by now, which may already have rejected a retry
   */
  private async change(
    type: ConfChangeType,
    id: MemberId,
    context: Uint8Array,
    strict?: () => Promise<RpcError | undefined>,
    onlyAsLeader = false,
  ): Applied {
    const { clock, config } = this.environment;
    const latest = clock.now() + REQUEST_TIMEOUT_MS;
    let checked = String(this.voters());
    // A change that is lost with its leader is proposed to the next one. Without a leader it would be
    // dropped, so wait for one first.
    for (;;) {
      const error = await confirmed(this.replica, false);
      if (error !== undefined) return { ok: false, error };
      if (onlyAsLeader && !this.replica.isLeader) return { ok: false, error: ErrNotLeader };
      const isChecked = strict !== undefined && config.strictReconfigCheck;
      if (isChecked && (this.replica.node.hasPendingConfChange || String(this.voters()) !== checked)) {
        if (clock.now() >= latest) return { ok: false, error: ErrTimeout };
        await sleep(clock, TICK_MS);
        checked = String(this.voters());
        const rejection = await strict();
        if (rejection !== undefined) return { ok: false, error: rejection };
        continue;
      }
      // The leader drops this change if another one reaches it first.
      const applied = await this.propose(type, id, context, isChecked ? this.replica.node.commitIndex : 0);
      if (applied.ok || applied.error !== ErrLeaderChanged) return applied;
    }
  }

  private propose(type: ConfChangeType, id: MemberId, context: Uint8Array, checkedAt: number): Applied {
    return new Promise((resolve) => {
      const done = (error: RpcError | undefined): void =>
        resolve(error === undefined ? { ok: true, value: undefined } : { ok: false, error });
      const waiter = new OutcomeCallbacks((outcome) => done(outcome.error), done);
      this.replica.proposeConfChange(type, id, context, waiter, checkedAt);
    });
  }

  private voters(): MemberId[] {
    return this.members.list().flatMap(({ id, isLearner }) => (isLearner ? [] : [id]));
  }

  /**
   * A member whose disk hangs stays connected and serves clients, but is of no use to a quorum. So if the
   * check passes by the connections alone, it is repeated after a probe of the disks and logs that matter.
   * @param isLeaving this member's own links will be gone, so the needed members must reach each other
   */
  private async ifStrict(
    check: Check,
    needed: readonly MemberId[],
    isLeaving = false,
  ): Promise<RpcError | undefined> {
    const { replica } = this;
    const { clock, config, logger } = this.environment;
    if (!config.strictReconfigCheck) return undefined;
    const activeSince = (id: MemberId): number | undefined => replica.links.activeSince(id);
    // Without a leader, a change waits for one and times out, as in etcd.
    const reaches = replica.hasLeader ? (id: MemberId): boolean => replica.links.reaches(id) : undefined;
    const stalled = new Set<MemberId>();
    const run = (): RpcError | undefined =>
      check(this.members.list(), {
        selfId: replica.localId,
        nowMs: clock.now(),
        activeSince,
        reaches,
        stalled,
      });
    let rejection = run();
    if (rejection === undefined) {
      const [behind, unreliable] = await Promise.all([
        notReplicating(needed, (id) => this.positionOf(id), clock),
        this.unreliable(needed, isLeaving ? needed : []),
      ]);
      for (const id of [...unreliable, ...behind]) stalled.add(id);
      rejection = run();
    }
    if (rejection === undefined) return undefined;
    const ids = [...stalled].map(hexId).join(",");
    const fields = ids === "" ? {} : { "hung-full-behind-or-silent-member-ids": ids };
    logger.warn("rejecting a change of the members", { error: rejection.message, ...fields });
    return rejection;
  }

  /** Only the leader knows the position of a Go member. */
  private async positionOf(id: MemberId): Promise<LogPosition> {
    const { isLeader, links, localId, node } = this.replica;
    if (id === localId) return { commit: node.commitIndex, last: node.last.index };
    if (links.activeSince(id) === undefined) return undefined;
    if (isLeader) return { commit: node.commitIndex, last: this.matchOf(id) ?? 0 };
    const peerStatus = await this.tasks.askPeerStatus(id);
    return peerStatus === "unsupported" ? undefined : peerStatus;
  }

  private matchOf(id: MemberId): number | undefined {
    return this.replica.node.status().members.find((member) => member.id === id)?.match;
  }

  /**
   * Returns those of the members on which a quorum cannot rely. That includes one with a full disk, unless the
   * cluster already depends on full disks. It then has the NOSPACE alarm, and the change may be the remedy.
   * @param voters those of which each member must reach a quorum, if any
   */
  private async unreliable(ids: readonly MemberId[], voters: readonly MemberId[]): Promise<MemberId[]> {
    const faults = await Promise.all(ids.map((id) => this.faultOf(id, voters)));
    const isExcused =
      faults.includes("full") && this.tasks.noSpace.isKnown && !(await this.hasQuorumWithSpace());
    return ids.filter((_, i) => faults[i] === "down" || (faults[i] === "full" && !isExcused));
  }

  private async hasQuorumWithSpace(): Promise<boolean> {
    const { links, localId } = this.replica;
    const voters = this.voters();
    const connected = voters.filter((id) => id === localId || links.activeSince(id) !== undefined);
    const faults = await Promise.all(connected.map((id) => this.faultOf(id, [])));
    return faults.filter((fault) => fault === undefined).length >= quorumOf(voters.length);
  }

  /** The Go etcd and earlier releases cannot be probed, so their connection has to do. */
  private async faultOf(id: MemberId, voters: readonly MemberId[]): Promise<"down" | "full" | undefined> {
    const { links, localId } = this.replica;
    if (id === localId) {
      const fault = await this.tasks.diskCheck.fault();
      return fault === undefined || fault === "full" ? fault : "down";
    }
    // A member that is reached only through its own connections cannot be probed.
    if (links.activeSince(id) === undefined) return links.reaches(id) ? "down" : undefined;
    const peerStatus = await this.tasks.askPeerStatus(id, true);
    if (peerStatus === "unsupported") return undefined;
    const quorum = voters.length === 0 ? 0 : quorumOf(voters.length);
    if (peerStatus?.hasLostFiles || !isElectable(peerStatus, voters, quorum)) return "down";
    return peerStatus?.isDiskFull ? "full" : undefined;
  }
}

/** Parses peer URLs, and returns undefined if they are invalid. */
function readUrls(urls: readonly string[]): string[] | undefined {
  try {
    return parsePeerUrls(urls);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return undefined;
  }
}
