// A caller's progress request at the gRPC proxy. The proxy passes it on to the cluster, whose response reaches the
// caller's watchers one by one. The caller gets its own response when all of them have reached that revision.

import { BACKGROUND_CLOCK, type Timer } from "#base";

/** A member ignores the request while any watch of the shared stream catches up, even one of another caller. */
const RETRY_MS = 500;
/** After that the request is dropped, as a member drops one that it cannot respond to. */
const ATTEMPTS_MAX = 10;

export interface Progressing {
  hasReached(revision: number): boolean;
}

export class ProgressRequest {
  private isPending = false;
  private timer: Timer | undefined;
  /** The watchers that were behind at the last search. Searching after each of them would take quadratic time. */
  private readonly behind = new Set<Progressing>();

  /** @param askCluster sends a progress request upstream */
  constructor(
    private readonly watchers: ReadonlyMap<unknown, Progressing>,
    private readonly askCluster: () => void,
  ) {}

  begin(): void {
    this.end();
    // A member does not respond on a stream without watchers either.
    if (this.watchers.size > 0) this.attempt(ATTEMPTS_MAX);
  }

  /** Records that the cluster has reported `revision` for `watcher`. Returns true if that completes the request. */
  isMetBy(watcher: Progressing, revision: number): boolean {
    if (!this.isPending) return false;
    this.behind.delete(watcher);
    if (this.behind.size > 0) return false;
    for (const each of this.watchers.values()) if (!each.hasReached(revision)) this.behind.add(each);
    if (this.behind.size > 0) return false;
    this.end();
    return true;
  }

  forget(watcher: Progressing): void {
    this.behind.delete(watcher);
  }

  end(): void {
    BACKGROUND_CLOCK.clearTimer(this.timer);
    this.isPending = false;
    this.behind.clear();
  }

  private attempt(attemptsLeft: number): void {
    if (attemptsLeft === 0) return this.end();
    this.isPending = true;
    this.timer = BACKGROUND_CLOCK.setTimer(RETRY_MS, () => this.attempt(attemptsLeft - 1));
    this.askCluster();
  }
}
