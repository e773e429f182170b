// Locks, semaphores and elections. The model is the list of contenders' keys in the order of their creation:
// only the first `holders` of them may hold, and only they may write.

import { Election, EtcdError, type Leadership, op, type TxnOp, utf8Text } from "#client";
import { addNoSpaceFault, type Expectations, type Program, type Run, TTL } from "../run.js";
import type { Process } from "../scheduler.js";

const NAME = "contest";
const GUARDED = "guarded";
/** The longest time for which a holder works. */
const WORK_MS = 1500;
/** The time for abandoned keys to expire, and for every contender to have its turn. */
const TURNS_MS = 12_000;

interface Held {
  readonly revision: number;
  readonly signal: AbortSignal;
}

class Contest {
  /** Processes that have not held since the faults ended. */
  private readonly starved = new Set<Process>();
  /** Every fencing token that has had its turn. */
  private readonly entitled = new Set<number>();
  private readonly written = new Set<string>();
  private writes = 0;

  constructor(
    private readonly run: Run,
    private readonly holders: number,
  ) {
    run.server.onCommit = (changes) => {
      const tokens = this.tokens();
      for (const token of tokens) this.entitled.add(token);
      for (const { key, entry } of changes) {
        if (key !== GUARDED || entry === undefined) continue;
        this.written.add(entry.value);
        run.check(tokens.includes(Number.parseInt(entry.value, 10)), "a former holder has written");
      }
    };
  }

  /** The create revisions of the keys whose turn it is. */
  tokens(): number[] {
    const { server } = this.run;
    const all = server.keysBelow(`${NAME}/`).map((key) => server.data.get(key)!.createRevision);
    return all.sort((a, b) => a - b).slice(0, this.holders);
  }

  join(process: Process): void {
    this.starved.add(process);
  }

  /** What a holder does: it works for a while, then makes a guarded write. */
  async hold(
    { process, stop }: Program,
    held: Held,
    write: (ops: TxnOp[]) => Promise<boolean | undefined>,
  ): Promise<void> {
    const { run } = this;
    run.count("held");
    run.check(this.entitled.has(held.revision), "a contender holds before its turn");
    if (!run.hasFaults) this.starved.delete(process);
    await run.scheduler.sleep(run.scheduler.duration(WORK_MS), stop);
    if (stop.aborted) return;
    const value = `${held.revision} ${++this.writes}`;
    const hasWritten = await write([op.put(GUARDED, value)]);
    if (hasWritten === undefined) return;
    run.count(`guarded write returned ${hasWritten}`);
    run.check(hasWritten === this.written.has(value), `a guarded write returned ${hasWritten} wrongly`);
  }

  pending(): string | undefined {
    const process = [...this.starved].find(({ isOver }) => !isOver);
    return process && `${process.name} never gets its turn`;
  }

  atEnd(): void {
    this.run.check(this.tokens().length === 0, "a contender's key is left behind");
  }
}

/** The result of a call, or undefined if the cluster or the network made it fail. */
export function orUndefined<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (!(error instanceof EtcdError)) throw error;
    return undefined;
  });
}

export function lock(run: Run): Expectations {
  return locks(run, 1);
}

export function semaphore(run: Run): Expectations {
  return locks(run, run.scheduler.pick([2, 3]));
}

function locks(run: Run, holders: number): Expectations {
  const { scheduler } = run;
  const contest = new Contest(run, holders);
  const contend = async (program: Program): Promise<void> => {
    const { client, stop: signal } = program;
    contest.join(program.process);
    while (!signal.aborted) {
      const options = { holders, ttl: TTL, signal, wait: scheduler.chance(0.8) };
      const bug = new Error("the holder has a bug");
      const locked = client.lock(NAME, options, async (lock) => {
        const checkSafety = (): void => {
          const isSafe = lock.remainingMs === 0 || contest.tokens().includes(lock.revision);
          run.check(isSafe, "remainingMs promises a lock that is lost");
        };
        checkSafety();
        await contest.hold(program, lock, (operations) =>
          orUndefined(lock.whileHeld(operations, { signal })),
        );
        checkSafety();
        if (scheduler.chance(0.2)) throw bug;
      });
      await orUndefined(
        locked.catch((error: unknown) => (error === bug ? undefined : Promise.reject(error))),
      );
      await scheduler.sleep(run.hasFaults ? 100 + scheduler.duration(3000) : 4000, signal);
    }
  };
  for (let i = 0; i < holders + 2; i++) run.supervise("contender", contend);
  return { ownMs: TURNS_MS, pending: () => contest.pending(), atEnd: () => contest.atEnd() };
}

export function election(run: Run): Expectations {
  const { scheduler, server } = run;
  const contest = new Contest(run, 1);
  /** The fencing token of the leader that each observer saw last. */
  const observed = new Map<Process, number>();

  const campaign = async (program: Program): Promise<void> => {
    const { client, process, stop: signal } = program;
    contest.join(process);
    while (!signal.aborted) {
      const bug = new Error("the leader has a bug");
      let hasThrown = false;
      const work = async (leadership: Leadership): Promise<void> => {
        run.check(!hasThrown, "an error of the application did not end the election");
        // A retryable error is left to `lead`, which has to survive it.
        const write = (operations: TxnOp[]): Promise<boolean | undefined> =>
          leadership.whileLeader(operations, { signal }).catch((error: unknown) => {
            if (!(error instanceof EtcdError) || error.retryable) throw error;
            return undefined;
          });
        await contest.hold(program, leadership, write);
        // Terms are longer after the faults, so that the observers can catch up.
        if (!run.hasFaults) await scheduler.sleep(1500, leadership.signal);
        hasThrown = !leadership.signal.aborted && scheduler.chance(0.1);
        if (hasThrown) throw bug;
      };
      await client.lead(NAME, process.name, work, { ttl: TTL, signal }).catch((error: unknown) => {
        run.check(!(error instanceof EtcdError && error.retryable), "an outage has ended the election");
        if (error !== bug) throw error;
      });
    }
  };
  const observe = async ({ client, process, stop: signal }: Program): Promise<void> => {
    observed.set(process, 0);
    const follow = async (): Promise<void> => {
      for await (const { kv } of new Election(client, NAME).observe({ signal })) {
        run.check(kv.createRevision >= observed.get(process)!, "an observer went back to a former leader");
        run.check(utf8Text(kv.value).startsWith("candidate"), "an observer got a wrong value");
        observed.set(process, kv.createRevision);
      }
    };
    while (!signal.aborted) await orUndefined(follow());
  };

  addNoSpaceFault(run);
  run.extraFaults.push(
    () => server.revokeAny(),
    () => {
      const keys = server.keysBelow(`${NAME}/`);
      if (keys.length > 0) server.delete(scheduler.pick(keys));
    },
  );
  for (let i = 0; i < 3; i++) run.supervise("candidate", campaign);
  run.supervise("observer", observe);
  const lagging = (): string | undefined => {
    const [leader] = contest.tokens();
    const isBehind = [...observed].some(([{ isOver }, token]) => !isOver && token !== leader);
    return isBehind ? "an observer does not see the leader" : undefined;
  };
  return { ownMs: TURNS_MS, pending: () => contest.pending() ?? lagging(), atEnd: () => contest.atEnd() };
}
