// The loop of a trial. It takes a snapshot, follows the member's WAL from there, and compares in rounds. If
// the WAL loses an entry first, it records the gap and takes another snapshot. It ends at the first
// difference, or with a last round when its time is up or it is stopped. DESIGN.md has the reasoning.

import { backoffMs, DiskError, errorText, sleep } from "#base";
import { CorruptBackendError } from "#storage";
import { Follower } from "./follower.js";
import { Ledger } from "./ledger.js";
import {
  HASH_TIMEOUT_MS,
  LAST_WAIT_MS,
  POLL_MS,
  RESERVE_BYTES,
  ROUND_PAUSE_MS,
  SNAPSHOT_BACKOFF,
} from "./limits.js";
import { LogLostError, MemberError, type TrialEnvironment, TrialError } from "./ports.js";
import { DifferenceFound, type Finding, type Report, SUBJECTS, type Subject } from "./report.js";
import { bytesText } from "./report-text.js";
import { Rounds } from "./rounds.js";

/** Ends a step whose time is up. */
class OverdueError extends Error {}

export class Trial {
  private readonly ledger: Ledger;
  private readonly beganMs: number;
  private isStopped = false;
  /** Set once the first snapshot is loaded. */
  private endMs = Number.POSITIVE_INFINITY;
  /** The deadline of the current step of the last round. */
  private lastStepEndMs: number | undefined;
  private spaceCheckedMs = Number.NEGATIVE_INFINITY;
  /** Why the entries after the copy's last one were not applied, until the next snapshot is loaded. */
  private loss: string | undefined;
  private isMemberDown = false;

  /** @param durationMs counts from the moment when the first snapshot is loaded */
  constructor(
    private readonly environment: TrialEnvironment,
    private readonly durationMs: number,
  ) {
    this.ledger = new Ledger(environment.hashIntervalMs > 0, environment.clock.wallTime());
    this.beganMs = environment.clock.now();
  }

  /** Adds what the caller knows about the member to the report. */
  addFinding(finding: Finding): void {
    this.ledger.addFinding(finding);
  }

  /** Ends the trial early, with its last round. */
  stop(): void {
    this.isStopped = true;
  }

  /** The report so far. */
  report(): Report {
    return this.ledger.report(this.environment.clock.now() - this.beganMs);
  }

  /** @throws TrialError or DiskError if the trial could not start. Later failures are in the report. */
  async run(): Promise<Report> {
    const { ledger } = this;
    try {
      for (let retries = 0; ; retries++) {
        await this.followSnapshot();
        await this.pause(backoffMs(SNAPSHOT_BACKOFF, retries));
        if (this.isOver) break;
      }
      // A gap at the end reaches as far as the member's log.
      if (this.loss !== undefined)
        await this.attempt(async () => {
          ledger.memberIndex = (await this.environment.member.status()).appliedIndex;
        });
    } catch (error) {
      if (error instanceof DifferenceFound) ledger.difference = error.difference;
      // The remedy in that error's message is meant for a member.
      else if (error instanceof CorruptBackendError) ledger.failure = `its copy is corrupt: ${error.detail}`;
      else if (ledger.snapshots === 0 || !(error instanceof TrialError || error instanceof DiskError))
        throw error;
      else ledger.failure = errorText(error);
    }
    this.closeGap(ledger.memberIndex);
    ledger.isFinished = true;
    return this.report();
  }

  private get isOver(): boolean {
    return this.isStopped || this.environment.clock.now() >= this.endMs;
  }

  private async pause(ms: number): Promise<void> {
    const { clock } = this.environment;
    for (const endMs = clock.now() + ms; !this.isOver && clock.now() < endMs;) await sleep(clock, POLL_MS);
  }

  /** Returns when the trial is over, or needs another snapshot. */
  private async followSnapshot(): Promise<void> {
    const { environment, ledger } = this;
    const follower = new Follower(environment, ledger, this.checkpoint);
    try {
      if (await this.start(follower)) await this.follow(follower);
      await follower.waitForWatch();
      await follower.checkChanges();
    } catch (error) {
      if (!(error instanceof DifferenceFound) || follower.copy === undefined) throw error;
      // An unequal write is the more exact finding, and may be the cause of this one.
      await follower.waitForWatch();
      await follower.checkChanges();
      throw error;
    } finally {
      await follower.close();
      await environment.disk.remove(`${environment.directory}/db`);
    }
  }

  /** Returns false if the snapshot should be tried again later. */
  private async start(follower: Follower): Promise<boolean> {
    const { ledger } = this;
    const { member, clock, say } = this.environment;
    const lastIndex = ledger.index;
    try {
      const { databaseBytes } = await member.status();
      await this.checkSpace(2 * databaseBytes);
      say(`reading a snapshot of ${bytesText(databaseBytes)}`);
      await follower.start();
    } catch (error) {
      if (!(error instanceof MemberError || error instanceof OverdueError)) throw error;
      if (ledger.snapshots === 0) throw new TrialError(`no snapshot was read: ${error.message}`);
      say(`no snapshot was read: ${error.message}`);
      return false;
    }
    this.closeGap(follower.copy.index, lastIndex);
    if (ledger.snapshots++ === 0) this.endMs = clock.now() + this.durationMs;
    say(`following the log from entry ${follower.copy.index}, revision ${follower.copy.revision}`);
    return true;
  }

  private async follow(follower: Follower): Promise<void> {
    const { clock, say } = this.environment;
    const rounds = new Rounds(this.environment, this.ledger, follower);
    try {
      for (let nextRoundMs = 0; !this.isOver; await sleep(clock, POLL_MS)) {
        const problem = await this.attempt(async () => {
          await this.checkpoint();
          await follower.catchUp();
          await follower.checkChanges();
        });
        this.noteOutage(problem);
        if (problem !== undefined || clock.now() < nextRoundMs) continue;
        for (const subject of SUBJECTS)
          if (!this.isOver && rounds.isDue(subject, false)) await this.compare(rounds, subject, false);
        nextRoundMs = clock.now() + ROUND_PAUSE_MS;
      }
      await this.lastRound(rounds, follower);
    } catch (error) {
      if (!(error instanceof LogLostError)) throw error;
      this.loss = error.message;
      say(`the entries after ${follower.copy.index} cannot be compared: ${error.message}`);
    }
  }

  /** Waits for the member and catches up, within a deadline. Then each subject gets a few attempts. */
  private async lastRound(rounds: Rounds, follower: Follower): Promise<void> {
    const { ledger } = this;
    const { clock, say } = this.environment;
    say("comparing for the last time");
    const persist = async (attempts: number, step: () => Promise<string | undefined>, extraMs = 0) => {
      const endMs = clock.now() + LAST_WAIT_MS;
      for (let left = attempts - 1; ; left--) {
        this.lastStepEndMs = endMs + extraMs;
        const problem = await step();
        if (problem === undefined || left === 0 || clock.now() >= endMs) return problem;
        await sleep(clock, 4 * POLL_MS);
      }
    };
    this.loss = await persist(Number.POSITIVE_INFINITY, () => this.attempt(() => follower.catchUp()));
    for (const subject of SUBJECTS.filter((one) => rounds.isDue(one, true))) {
      const extraMs = subject === "hash" ? HASH_TIMEOUT_MS : 0;
      const problem = this.loss ?? (await persist(3, () => this.compare(rounds, subject, true), extraMs));
      ledger.comparisons[subject].notCompared = problem ?? null;
    }
  }

  /** Returns the reason if the subject could not be compared. */
  private async compare(rounds: Rounds, subject: Subject, isLast: boolean): Promise<string | undefined> {
    const comparisons = this.ledger.comparisons[subject];
    const problem = await this.attempt(() => rounds.compare(subject, isLast));
    comparisons[problem === undefined ? "equal" : "failed"]++;
    if (problem === undefined) comparisons.lastIndex = this.ledger.index;
    return problem;
  }

  /** Returns the reason if a step failed in a way that says nothing about the data. */
  private async attempt(step: () => Promise<unknown>): Promise<string | undefined> {
    try {
      await step();
      return undefined;
    } catch (error) {
      if (error instanceof MemberError || error instanceof OverdueError) return error.message;
      throw error;
    }
  }

  private noteOutage(problem: string | undefined): void {
    if (this.isOver || this.isMemberDown === (problem !== undefined)) return;
    this.isMemberDown = !this.isMemberDown;
    this.environment.say(this.isMemberDown ? `waiting for the member: ${problem}` : "the member is back");
  }

  private closeGap(to: number, lastIndex = this.ledger.index): void {
    const from = lastIndex + 1;
    if (this.loss !== undefined)
      this.ledger.addGap({ of: "entries", from, to: Math.max(from, to), reason: this.loss });
    this.loss = undefined;
  }

  private readonly checkpoint = async (): Promise<void> => {
    const nowMs = this.environment.clock.now();
    if (this.lastStepEndMs === undefined ? this.isOver : nowMs > this.lastStepEndMs)
      throw new OverdueError("the trial ended before it had caught up");
    if (nowMs - this.spaceCheckedMs < POLL_MS) return;
    this.spaceCheckedMs = nowMs;
    await this.checkSpace(this.ledger.etcdDatabaseBytesMax);
  };

  /** The member may share the disk, and needs the size of its database again to defragment it. */
  private async checkSpace(bytes: number): Promise<void> {
    const { disk, directory } = this.environment;
    const [free, needed] = [await disk.freeBytes(directory), bytes + RESERVE_BYTES];
    if (free >= needed) return;
    throw new TrialError(
      `the disk of ${directory} has ${bytesText(free)} free, and must have ${bytesText(needed)} so that the trial cannot fill it. Choose another with --work-dir`,
    );
  }
}
