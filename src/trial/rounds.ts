// Makes one comparison of each subject between the copy and the member. Requests are sent one at a time,
// each after a pause. Samples move on from round to round, so that a long trial reads everything.

import { OPEN_END, sleep } from "#base";
import type { RevisionHash } from "#mvcc";
import { type Change, changeOf, describeVersions, firstUnequal } from "./changes.js";
import { asksFor, type EntryTest, ofKind } from "./entries.js";
import {
  accountListFacts,
  alarmFacts,
  authFacts,
  type Fact,
  leaseListFacts,
  leaseTtlFact,
  matchFacts,
  memberFacts,
  type OpenFacts,
  roleFact,
  userFact,
} from "./facts.js";
import { findingsInState, isReplaced } from "./findings.js";
import { type Follower, quoteKey } from "./follower.js";
import type { Ledger } from "./ledger.js";
import { ACCOUNTS, LEASES_PER_ROUND, RANGE_BYTES, RANGE_KEYS, RANGES, REQUEST_PAUSE_MS } from "./limits.js";
import { type Member, MemberError, type Status, type TrialEnvironment } from "./ports.js";
import { type Difference, DifferenceFound, type Subject } from "./report.js";

export class Rounds {
  private nextKey: Uint8Array = OPEN_END;
  private nextLease = 0;
  private nextHashMs = 0;
  /** The auth revision at which each user and role was last found equal, and at which all of them were. */
  private readonly accountRevisions = new Map<string, number>();
  private equalAuthRevision = -1;

  constructor(
    private readonly environment: TrialEnvironment,
    private readonly ledger: Ledger,
    private readonly follower: Follower,
  ) {}

  /** Hashes are costly for the member, and reading users adds entries to its log. */
  isDue(subject: Subject, isLast: boolean): boolean {
    if (subject === "hash")
      return this.ledger.comparesHashes && (isLast || this.environment.clock.now() >= this.nextHashMs);
    return subject !== "users" || isLast || this.follower.copy.state.auth.revision !== this.equalAuthRevision;
  }

  /**
   * Returns if the subject is equal.
   * @throws DifferenceFound, or MemberError if it could not be compared
   */
  async compare(subject: Subject, isLast: boolean): Promise<void> {
    const status = await this.follower.catchUp();
    const { state } = this.follower.copy;
    for (const finding of findingsInState(state)) this.ledger.addFinding(finding);
    switch (subject) {
      case "ranges":
        return this.compareRanges(RANGES.perRound);
      case "leases":
        return this.compareLeases(status);
      case "users":
        return this.compareUsers(isLast);
      case "members":
        return this.settle(subject, memberFacts(await this.ask((member) => member.members()), state));
      case "alarms":
        return this.settle(subject, alarmFacts(status.alarms));
      case "hash":
        return this.compareHashes();
      case "revision":
        return this.compareRevisions();
    }
  }

  private async ask<T>(request: (member: Member) => Promise<T>): Promise<T> {
    await sleep(this.environment.clock, REQUEST_PAUSE_MS);
    return request(this.environment.member);
  }

  /** Reads ranges at the copy's revision. Our keys bound each, because the member counts all keys in it. */
  private async compareRanges(count: number): Promise<void> {
    const { copy } = this.follower;
    for (let i = 0; i < count && (i === 0 || this.nextKey !== OPEN_END); i++) {
      const { ours, end } = this.nextRange();
      const kvs = await this.ask((member) => member.range(this.nextKey, end, copy.revision, ours.length + 1));
      const unequal = firstUnequal(ours, kvs.map(changeOf));
      this.nextKey = end;
      if (unequal === undefined) continue;
      const { ours: a, theirs: b } = unequal;
      const change = a === undefined || (b !== undefined && b.key <= a.key) ? b! : a;
      const only = `the key exists only in ${change === a ? "etcd-ts" : "etcd"}`;
      const description = a?.key === b?.key ? describeVersions(a!, b!) : only;
      const place = { key: quoteKey(change), revision: copy.revision };
      throw await this.different("ranges", description, asksFor(change), place);
    }
  }

  private nextRange(): { ours: Change[]; end: Uint8Array } {
    const ours: Change[] = [];
    let bytes = 0;
    for (const kv of this.follower.copy.replayer.keys({ key: this.nextKey, rangeEnd: OPEN_END })) {
      if (ours.length === RANGE_KEYS || bytes >= RANGE_BYTES) return { ours, end: Uint8Array.from(kv.key) };
      ours.push(changeOf(kv));
      bytes += kv.value.length;
    }
    return { ours, end: OPEN_END };
  }

  private async compareLeases(before: Status): Promise<void> {
    const { state } = this.follower.copy;
    const ids = state.leases.list();
    const facts = leaseListFacts(await this.ask((member) => member.leases()), state);
    for (let i = 0; i < Math.min(LEASES_PER_ROUND, ids.length); i++) {
      const id = ids[this.nextLease++ % ids.length];
      facts.push(leaseTtlFact(id, await this.ask((member) => member.leaseTtl(id))));
    }
    // The leader reports the TTLs. This read makes the member's commit index cover the leader's state.
    await this.ask((member) => member.revision());
    await this.settle("leases", facts, before.term);
  }

  private async compareUsers(isLast: boolean): Promise<void> {
    const { state } = this.follower.copy;
    const { users, roles, revision } = state.auth;
    const facts = [
      ...accountListFacts("user", await this.ask((member) => member.users()), state),
      ...accountListFacts("role", await this.ask((member) => member.roles()), state),
    ];
    const lastEqual = ({ id }: { id: string }): number => this.accountRevisions.get(id) ?? -1;
    const all = [
      ...users.names().map((name) => ({ id: `user ${name}`, name, isUser: true })),
      ...roles.names().map((name) => ({ id: `role ${name}`, name, isUser: false })),
    ];
    const due = all.filter((one) => lastEqual(one) < revision).sort((a, b) => lastEqual(a) - lastEqual(b));
    // A name whose bytes were replaced cannot be asked for.
    const read = due
      .filter(({ name }) => !isReplaced(name))
      .slice(0, ACCOUNTS[isLast ? "inLastRound" : "perRound"]);
    for (const { name, isUser } of read) {
      if (isUser) facts.push(userFact(name, await this.ask((member) => member.rolesOf(name))));
      else facts.push(roleFact(name, await this.ask((member) => member.permissionsOf(name))));
    }
    facts.push(...authFacts(await this.ask((member) => member.auth())));
    await this.settle("users", facts);
    const existing = new Set(all.map(({ id }) => id));
    for (const id of this.accountRevisions.keys()) if (!existing.has(id)) this.accountRevisions.delete(id);
    for (const { id } of read) this.accountRevisions.set(id, revision);
    if (read.length < ACCOUNTS.perRound) this.equalAuthRevision = revision;
    if (isLast && read.length < due.length)
      throw new MemberError(`${due.length - read.length} users and roles were not read`);
  }

  /**
   * Applies the entries of the facts' window (facts.ts). The copy must still be at its beginning.
   * @param term if given, the facts are valid only if the leader is still that of this term
   */
  private async settle(subject: Subject, facts: readonly Fact[], term?: number): Promise<void> {
    const { state } = this.follower.copy;
    const open: OpenFacts = new Map(facts.map((fact) => [fact, new Set()]));
    matchFacts(open, state);
    if (open.size === 0) return;
    const after = await this.follower.catchUpWithCommitted(() => {
      matchFacts(open, state);
      return undefined;
    });
    if (open.size === 0) return;
    if (term !== undefined && after.term !== term) throw new MemberError("the leader changed meanwhile");
    const [[{ name, theirs, concerns }, values]] = open;
    const ours = [...values].join(", then ");
    throw await this.different(subject, `${name} is ${theirs} in etcd, and ${ours} in etcd-ts`, concerns);
  }

  /** The member hashes its current state. The copy is hashed when it passes through the same one. */
  private async compareHashes(): Promise<void> {
    const { clock, hashIntervalMs } = this.environment;
    const { copy } = this.follower;
    const { store } = copy.state;
    const theirs = await this.ask(async (member) => {
      const beganMs = clock.now();
      // A hash that fails may have cost the member as much as one that succeeds.
      this.nextHashMs = beganMs + hashIntervalMs;
      const hash = await member.hash();
      this.ledger.longestHashMs = Math.max(this.ledger.longestHashMs, clock.now() - beganMs);
      return hash;
    });
    let ours: RevisionHash | undefined;
    let hasKeys = true;
    const hash = async (): Promise<void> => {
      hasKeys = store.keyCount > 0;
      ours = await copy.hash(() => new Promise((resolve) => clock.setNext(resolve)));
    };
    const isThere = (): boolean =>
      ours === undefined &&
      copy.revision === theirs.revision &&
      store.compactedRevision === theirs.compactRevision;
    if (isThere()) await hash();
    else await this.follower.catchUpWithCommitted(() => (isThere() ? hash() : undefined));
    if (ours?.hash === theirs.hash) return;
    if (!hasKeys) throw new MemberError("etcd's hash of no keys depends on the progress of its compaction");
    if (ours === undefined && theirs.compactRevision < 0 && store.compactedRevision >= 0)
      throw new MemberError(
        "etcd repeats the hash of a compaction at revision 0. Restarting the member ends that",
      );
    await this.searchKey();
    const at = `revision ${theirs.revision}, compacted at ${theirs.compactRevision}`;
    const description =
      ours === undefined ? `etcd was at ${at}, and etcd-ts never was` : `the hashes differ at ${at}`;
    // Each write was compared, so a compaction is the likely cause.
    throw await this.different("hash", description, ofKind(/^Compaction$/), { revision: theirs.revision });
  }

  /** Looks for a more exact difference than that of two hashes, and throws it. */
  private async searchKey(): Promise<void> {
    this.nextKey = OPEN_END;
    try {
      await this.compareRevisions();
      await this.compareRanges(RANGES.afterHash);
    } catch (error) {
      if (error instanceof DifferenceFound) throw error;
      // The hashes differ even if the search cannot be finished.
    }
  }

  /** Finds a last write that had an effect on only one side, which no later revision would reveal. */
  private async compareRevisions(): Promise<void> {
    const { follower } = this;
    const { copy } = follower;
    const theirs = await this.ask((member) => member.revision());
    let isEqual = copy.revision === theirs;
    if (isEqual) return;
    await follower.catchUpWithCommitted(() => {
      isEqual ||= copy.revision === theirs;
      return undefined;
    });
    if (isEqual) return;
    await follower.waitForWatch();
    follower.changes.blame(Math.min(theirs, copy.revision) + 1);
    const description = `the revision is ${theirs} in etcd, and ${copy.revision} in etcd-ts`;
    throw await this.different("revision", description, () => false);
  }

  /** Blames the last entry since the previous comparison that concerns the difference. */
  private async different(
    subject: Subject,
    description: string,
    concerns: EntryTest,
    place: Pick<Difference, "key" | "revision"> = {},
  ): Promise<DifferenceFound> {
    const { follower } = this;
    const afterIndex = Math.max(follower.snapshotIndex, this.ledger.comparisons[subject].lastIndex);
    const entry = (await follower.find(afterIndex, concerns)).at(-1);
    const foundAtIndex = follower.copy.index;
    return new DifferenceFound({ subject, description, entry, ...place, afterIndex, foundAtIndex });
  }
}
