// The start of a member with --auto-join. A member with data starts as usual. One without usable data serves
// its report, polls the listed members, and carries out what decide-start.ts decides.

import { DiskError, errorText, sleep, WorkQueue } from "#base";
import { clusterIdOf, hexId, memberIdOf } from "#cluster";
import { ConfigError, type Environment, listedMembers } from "#config";
import type { MemberId } from "#proto";
import { BOOTSTRAP_TERM } from "#raft";
import { type Booted, type BootOptions, boot } from "../boot/boot.js";
import { type FirstCluster, newCluster } from "../boot/first-start.js";
import { closeAll } from "../boot/open-files.js";
import { isJustRecovered } from "../boot/recovered-database.js";
import { encode } from "../json.js";
import { LostDataError } from "../lost-data.js";
import { sha1 } from "../sha1.js";
import { RemovedError } from "../tasks/removal.js";
import { decideStart, type StartDecision, type StartFacts, type Wait } from "./decide-start.js";
import { JoinFile, type JoinRecord } from "./join-file.js";
import type { Joined } from "./joined.js";
import { type Owner, ownerOf, ownershipOf } from "./owner.js";
import { type AskReport, listOf, pollListed, type Response } from "./poll.js";
import { type EmptyReport, type Founder, hasPublished, type Listed, type OutdatedReport } from "./report.js";
import { waitLevel, waitText } from "./wait-texts.js";

const POLL_MS = 250;
const BACKUP_RETRY_MS = 5000;
/** How often a member repeats why it waits. */
const REMINDER_MS = 30_000;
/** Members redial a peer at least once per second, so any that are running have connected after this time. */
const LISTEN_MS = 1500;
/** How long a request from a member of some cluster prevents a bootstrap. */
const TRAFFIC_MS = 5000;
/** How long a member that refuses to start still serves its report, so that the others refuse too. */
const LINGER_MS = 5000;

/** The IDs under which a member's data was written. */
export interface Identity {
  readonly clusterId: bigint;
  readonly id: MemberId;
}

export interface JoinerPorts {
  readonly disk: BootOptions["disk"];
  readonly ask: AskReport;
  /** Resolves to instructions for restoring the newest backup, or to undefined if there is none. */
  readonly findBackup: () => Promise<string | undefined>;
  /** Called once, when the member begins to wait. From then on the peer port must serve `report`. */
  readonly onWaiting: () => void;
  /** Cancels the wait. */
  readonly signal?: AbortSignal | undefined;
}

/** Ends `boot`, so that the files are closed before they are moved or removed. */
class Interruption extends Error {
  constructor(readonly decision: StartDecision & { readonly do: "start over" | "take over" | "refuse" }) {
    super(decision.do);
  }
}

export class Joiner {
  /** Why the member is waiting. Undefined before the first decision, and once it has found its cluster. */
  wait: Wait | undefined;
  /** True if this start has added the member to a running cluster, so that it is about to be promoted. */
  hasJoined = false;
  private readonly file: JoinFile;
  private readonly list: readonly Listed[];
  private record: JoinRecord;
  private booted: Identity | undefined;
  private isRestored = false;
  /** The history of the outdated data. */
  private claim: OutdatedReport["claim"] = null;
  private clusterRecord: Joined["clusterRecord"] = null;
  /** Set if the data was written for another member. */
  private owner: Owner | undefined;
  /** The member still reports "outdated" while it opens that data again, so that no one takes it for empty. */
  private isTakingOver = false;
  private readonly writes = new WorkQueue();
  private backups: EmptyReport["backups"] = "unknown";
  private restoreInstructions: string | undefined;
  private nextBackupCheck = Number.NEGATIVE_INFINITY;
  private waitingSince: number | undefined;
  private trafficAt = Number.NEGATIVE_INFINITY;
  /** Like `trafficAt`, but only for requests that name this member's address. */
  private addressedAt = Number.NEGATIVE_INFINITY;
  /** When the previous round ended, if only peer traffic showed that a cluster exists. */
  private suspectedAt = Number.POSITIVE_INFINITY;
  private readonly startedAt: number;
  private logged = { reason: "", at: 0 };

  /** @param outdated the result of `outdatedBy`, if the previous attempt to start has failed */
  constructor(
    private readonly ports: JoinerPorts,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger" | "random">,
    private outdated?: Identity,
  ) {
    const { config, logger } = environment;
    this.file = new JoinFile(ports.disk, config, logger);
    this.list = listOf(config);
    this.startedAt = environment.clock.now();
    this.record = this.freshRecord(false);
  }

  /** Like `boot`, but waits for as long as it takes until the member has a place in a cluster. */
  async boot(options: BootOptions): Promise<Booted> {
    this.record = (await this.file.read()) ?? this.record;
    if (this.record.movingTo !== "") this.record = await this.file.moveAside(this.record);
    if (this.outdated !== undefined)
      this.claim = await this.file.claimOf(this.outdated.clusterId, this.outdated.id);
    for (;;) {
      try {
        // An outdated member leaves this call only through an Interruption.
        if (this.outdated !== undefined && !this.isTakingOver) await this.findCluster();
        const booted = await boot({ ...options, autoJoin: () => this.findCluster() });
        const joined = await this.accept(booted);
        if (joined !== undefined) return { ...booted, joined };
      } catch (error) {
        if (!(error instanceof Interruption)) throw error;
        if (error.decision.do === "refuse") throw await this.refusal(error.decision.members);
        if (error.decision.do === "start over") await this.startOver();
        else this.isTakingOver = true;
      }
    }
  }

  /** Returns the member's identity if `error` has ended its start and a new identity is the remedy. */
  outdatedBy(error: unknown): Identity | undefined {
    // A member that was just restored is not outdated: the operator may be restoring all of them.
    if (this.isRestored) return undefined;
    const isLost = error instanceof LostDataError && !error.isRestored;
    const isListed = this.list.some(({ name }) => name === this.environment.config.name);
    return isListed && (isLost || error instanceof RemovedError) ? this.booted : undefined;
  }

  /**
   * To be called when the member is ready. It retires the reserved ID, so that the file cannot claim the
   * member's identity again if someone deletes the WAL and the database next to it.
   */
  async onReady(): Promise<void> {
    const { reservedId, founders } = this.record;
    const id = founders.find((founder) => founder.reservedId === reservedId)?.id ?? reservedId;
    if (id !== this.booted?.id) return;
    const retired = { reservedId: this.freshRecord(true).reservedId, wasAdded: false, hasSeenCluster: true };
    await this.tryUpdate(retired);
  }

  /** Returns the report that the peer port serves while the member waits. */
  report(): string {
    return encode(this.ownReport());
  }

  /**
   * To be called when a member of some cluster sends a Raft request while this one waits.
   * @param isAddressed false if the request names another host, as after a stale DNS record
   */
  onPeerTraffic(isAddressed = true): void {
    this.trafficAt = this.environment.clock.now();
    if (isAddressed) this.addressedAt = this.trafficAt;
  }

  /** Resolves to undefined, and closes the files again, if they belong to another member. */
  private async accept(booted: Booted): Promise<Joined | undefined> {
    const identity = { clusterId: booted.clusterId, id: booted.localId };
    const owner = ownerOf(booted, this.record.owner);
    const ownership = ownershipOf(owner, this.self, this.list);
    const isSurvivor = booted.isForced === true || isJustRecovered(booted.origin);
    if (ownership === "foreign" && !this.isTakingOver && !isSurvivor) {
      this.outdated = identity;
      this.owner = owner;
      this.claim = await this.file.claimOf(identity.clusterId, identity.id);
      await closeAll(booted.files);
      return undefined;
    }
    this.booted = identity;
    this.isRestored = isFreshlyRestored(booted);
    return {
      founders: this.record.founders,
      isNew: booted.origin.peers.length > 0,
      isSurvivor,
      clusterRecord: this.clusterRecord,
      hasMoved: ownership !== "own",
      rivals: this.record.rivals,
      recordRivals: (rivals) => this.tryUpdate({ rivals: rivals.map(({ peerUrls }) => ({ peerUrls })) }),
    };
  }

  /** For changes without which a running member can go on, as it must on a full disk. */
  private async tryUpdate(changes: Partial<JoinRecord>): Promise<void> {
    try {
      await this.update(changes);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.environment.logger.warn("auto-join: failed to update its file", { error });
    }
  }

  private get self(): Listed {
    const { name, initialAdvertisePeerUrls } = this.environment.config;
    return { name, peerUrls: [...initialAdvertisePeerUrls].sort() };
  }

  private async findCluster(): Promise<FirstCluster> {
    const { clock, config } = this.environment;
    if (this.outdated === undefined) {
      listedMembers(config);
      // The founders of an earlier life of this directory do not concern it any more.
      const isFounder = this.record.founders.some(({ reservedId }) => reservedId === this.record.reservedId);
      await this.update(isFounder ? {} : { founders: [], rivals: [] });
    }
    if (this.waitingSince === undefined) {
      this.waitingSince = clock.now();
      this.ports.onWaiting();
    }
    for (;;) {
      const decision = decideStart(await this.gatherFacts(this.waitingSince));
      this.ports.signal?.throwIfAborted();
      await this.rememberUnlistedPeers(decision);
      this.wait = decision.do === "wait" ? decision : undefined;
      if (decision.do !== "wait") return this.carryOut(decision);
      this.logWait(decision);
      await sleep(clock, POLL_MS);
    }
  }

  /**
   * A request that arrives between two rounds in which all listed members are empty comes from an unlisted
   * member with data. That evidence is persisted, because its sender may be down for a while. A request for
   * another host delays a bootstrap only while such requests last.
   */
  private async rememberUnlistedPeers(decision: StartDecision): Promise<void> {
    const isSuspected = decision.do === "wait" && decision.cause === "peer traffic";
    // In a list of one every sender is unlisted. It may send only briefly, until it has removed this member.
    const since = this.list.length === 1 ? Number.NEGATIVE_INFINITY : this.suspectedAt;
    const isProven = isSuspected && this.addressedAt > since;
    this.suspectedAt = isSuspected ? this.environment.clock.now() : Number.POSITIVE_INFINITY;
    if (isProven && !this.record.hasSeenCluster) await this.update({ hasSeenCluster: true });
  }

  private async gatherFacts(waitingSince: number): Promise<StartFacts> {
    const { clock, config } = this.environment;
    const others = this.list.filter(({ name }) => name !== config.name);
    const polled = await Promise.all(others.map((entry) => pollListed(this.ports.ask, entry, this.list)));
    const responses = new Map(others.map(({ name }, i): [string, Response] => [name, polled[i]]));
    if (this.outdated === undefined) {
      const hasData = polled.some(
        (one) => one.state === "outdated" || (one.state === "running" && one.members.some(hasPublished)),
      );
      if (hasData && !this.record.hasSeenCluster) await this.update({ hasSeenCluster: true });
      if (!hasData) this.checkBackups();
    }
    const isAtOwnersAddress = await this.isAtOwnersAddress();
    const now = clock.now();
    const silence = now - waitingSince < LISTEN_MS ? "unknown" : "none";
    const peerTraffic = now - this.trafficAt < TRAFFIC_MS ? "seen" : silence;
    return {
      own: this.ownReport(),
      responses,
      wasAdded: this.record.wasAdded,
      owner: this.owner,
      isAtOwnersAddress,
      peerTraffic,
    };
  }

  private async isAtOwnersAddress(): Promise<boolean> {
    if (this.owner?.name !== this.environment.config.name) return false;
    const response = await this.ports.ask.autoJoinReport(this.owner.peerUrls);
    return response.state === "received" && response.json === this.report();
  }

  private async carryOut(decision: Exclude<StartDecision, Wait>): Promise<FirstCluster> {
    const { clock, config, logger } = this.environment;
    switch (decision.do) {
      case "bootstrap":
        return this.startAsFounder(
          newCluster(config).members.map(({ id, name, peerUrls }) => {
            return { id, name, peerUrls, reservedId: decision.reservedIds.get(name)! };
          }),
        );
      case "start as founder":
        return this.startAsFounder(decision.founders);
      case "join": {
        await this.update({ wasAdded: true, hasSeenCluster: true, owner: this.self });
        this.hasJoined = true;
        this.clusterRecord = decision.claim;
        const { clusterId, members } = decision;
        logger.info("auto-join: joining the cluster as a learner", { "cluster-id": hexId(clusterId) });
        return { clusterId, localId: this.record.reservedId, members, isNew: false };
      }
      case "refuse":
        await sleep(clock, LINGER_MS);
        throw new Interruption({ do: "refuse", members: decision.members });
      case "start over":
      case "take over":
        throw new Interruption(decision);
    }
  }

  private async startAsFounder(founders: readonly Founder[]): Promise<FirstCluster> {
    await this.update({ founders, owner: this.self });
    const members = founders.map(({ id, name, peerUrls }) => {
      return { id, name, peerUrls, clientUrls: [], isLearner: false };
    });
    const ids = members.map(({ id }) => id);
    const clusterId = clusterIdOf(ids, sha1);
    const own = founders.find(({ name }) => name === this.environment.config.name)!;
    this.environment.logger.info("auto-join: bootstrapping a new cluster", {
      "cluster-id": hexId(clusterId),
    });
    return { clusterId, localId: own.id, members, isNew: true };
  }

  private async startOver(): Promise<void> {
    const movingTo = await this.file.asideName(this.environment.clock.wallTime());
    this.record = await this.file.moveAside({ ...this.freshRecord(true), movingTo });
    this.outdated = undefined;
    this.owner = undefined;
  }

  private async refusal(members: readonly string[]): Promise<ConfigError> {
    await this.file.removeUnused();
    const remedy =
      this.restoreInstructions ?? `restore one; the log of ${members.join(", ")} has the command`;
    return new ConfigError(
      `all members are empty, but there are backups, so --auto-join does not start an empty cluster. Remedy: ${remedy}`,
    );
  }

  /** Runs in the background, because a backup location that hangs must not delay joining a cluster. */
  private checkBackups(): void {
    const { clock, logger } = this.environment;
    if (clock.now() < this.nextBackupCheck) return;
    this.nextBackupCheck = Number.POSITIVE_INFINITY;
    this.ports.findBackup().then(
      (instructions) => {
        this.restoreInstructions = instructions;
        this.backups = instructions === undefined ? "none" : "found";
      },
      (error: unknown) => {
        logger.warn("auto-join: cannot check the backup location", {
          error: errorText(error),
          remedy:
            "create the directory or the bucket, and let the member read it; no cluster is bootstrapped until then",
        });
        this.nextBackupCheck = clock.now() + BACKUP_RETRY_MS;
      },
    );
  }

  private ownReport(): EmptyReport | OutdatedReport {
    const { list, outdated, claim, backups } = this;
    const { config } = this.environment;
    const { reservedId, founders, hasSeenCluster } = this.record;
    const sender = { name: config.name, list, founders };
    if (outdated !== undefined) return { state: "outdated", ...sender, ...outdated, claim };
    const newClusterId = newCluster(config).clusterId;
    const isJoinOnly = config.initialClusterState === "existing";
    return { state: "empty", ...sender, reservedId, newClusterId, backups, hasSeenCluster, isJoinOnly };
  }

  /** Others must never see a record that a crash could undo, so it takes effect only when it is durable. */
  private update(changes: Partial<JoinRecord>): Promise<void> {
    return this.writes.run(async () => {
      const record = { ...this.record, ...changes };
      await this.file.write(record);
      this.record = record;
    });
  }

  private freshRecord(hasSeenCluster: boolean): JoinRecord {
    const { clock, config, random } = this.environment;
    const salt = `${random.uint32()} ${random.uint32()} ${clock.wallTime()}`;
    const reservedId = memberIdOf(config.initialAdvertisePeerUrls, salt, sha1);
    return {
      reservedId,
      founders: [],
      wasAdded: false,
      hasSeenCluster,
      movingTo: "",
      owner: null,
      rivals: [],
    };
  }

  private logWait(wait: Wait): void {
    const { clock, logger } = this.environment;
    const text = waitText(wait);
    const { reason } = text;
    if (reason === this.logged.reason && clock.now() - this.logged.at < REMINDER_MS) return;
    this.logged = { reason, at: clock.now() };
    logger[waitLevel(text, clock.now() - this.startedAt)]("auto-join: waiting", { ...text });
  }
}

/** Returns true for data from `snapshot restore` that has not followed a leader yet. */
function isFreshlyRestored({ origin: { snapshot, contents } }: Booted): boolean {
  return (
    snapshot?.term === BOOTSTRAP_TERM && (contents?.entries.at(-1)?.term ?? BOOTSTRAP_TERM) === BOOTSTRAP_TERM
  );
}
