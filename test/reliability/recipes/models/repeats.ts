// Writes that the library repeats by itself. A request that arrives after its retry must not bring back an older
// value: a mirror ends equal to its source, and an election with the last proclaimed value.

import { EtcdError, type Leadership, mirror as runMirror } from "#client";
import { type Expectations, type Program, type Run, TTL } from "../run.js";
import type { Process } from "../scheduler.js";
import { orUndefined } from "./holders.js";

const SOURCE = "source/";
/** The longest backoff of a recipe, and a write that waits for a dead member twice. */
const RECOVERY_MS = 15_000;

/** Values are growing numbers, so a key must never get a smaller one, nor the same one after its deletion. */
function checkOrder(run: Run, what: string): void {
  const latest = new Map<string, number>();
  run.server.onCommit = (changes) => {
    for (const { key, entry, previous } of changes) {
      if (entry === undefined) continue;
      const least = (latest.get(key) ?? -1) + (previous === undefined ? 1 : 0);
      run.check(Number(entry.value) >= least, `${what} has gone back to an older value`);
      latest.set(key, Number(entry.value));
    }
  };
}

export function mirror(run: Run): Expectations {
  const { scheduler, server } = run;
  /** Each start copies to a prefix of its own, because it does not delete what an earlier one has left. */
  const copies = new Map<Process, string>();
  const keys = scheduler.pick([1, 2, 5]);
  let starts = 0;
  checkOrder(run, "a mirror");

  const copy = async ({ client, process, stop: signal }: Program): Promise<void> => {
    while (!signal.aborted) {
      const destinationPrefix = `copy ${++starts}/`;
      copies.set(process, destinationPrefix);
      const onCopied = (): void => run.count("change mirrored");
      const options = { source: client, destination: client, prefix: SOURCE, destinationPrefix };
      await runMirror({ ...options, onCopied, signal }).catch((error: unknown) => {
        if (!(error instanceof EtcdError)) throw error;
        run.check(signal.aborted || !error.retryable, "an outage has ended a mirror");
        run.count("mirror compacted");
      });
    }
  };
  const write = (): void => {
    const key = SOURCE + scheduler.random.below(keys);
    if (scheduler.chance(0.4)) server.delete(key);
    else server.put(key, String(server.revision));
    if (run.hasFaults) scheduler.after(scheduler.duration(1500), undefined, write);
  };
  write();
  run.supervise("mirror", copy);
  const stateOf = (prefix: string): string =>
    server
      .keysBelow(prefix)
      .map((key) => `${key.slice(prefix.length)}=${server.data.get(key)!.value}`)
      .sort()
      .join();
  const differs = ([{ isOver }, prefix]: [Process, string]): boolean =>
    !isOver && stateOf(prefix) !== stateOf(SOURCE);
  return {
    ownMs: RECOVERY_MS,
    pending: () => ([...copies].some(differs) ? "a mirror differs from its source" : undefined),
  };
}

export function proclaim(run: Run): Expectations {
  const { scheduler, server } = run;
  /** The last acknowledged value of each leader's key, unless a later proclaim has failed or is in flight. */
  const proclaimed = new Map<string, string>();
  let values = 0;
  checkOrder(run, "a leader's key");

  const work = async (leadership: Leadership): Promise<void> => {
    const key = Buffer.from(leadership.key).toString("latin1");
    const { signal } = leadership;
    const ended = scheduler.sleep(1e9, signal);
    while (!signal.aborted && run.hasFaults) {
      const value = String(++values);
      proclaimed.delete(key);
      const done = orUndefined(leadership.proclaim(value).then(() => proclaimed.set(key, value)));
      await Promise.race([done, ended]);
      run.count("proclaimed");
      await scheduler.sleep(50 + scheduler.duration(2000), signal);
    }
    await ended;
  };
  run.supervise("candidate", ({ client, stop: signal }) =>
    client.lead("election", "0", work, { ttl: 3 * TTL, signal }),
  );
  const isWrong = ([key, value]: [string, string]): boolean =>
    (server.data.get(key)?.value ?? value) !== value;
  return {
    ownMs: 0,
    pending: () =>
      [...proclaimed].some(isWrong) ? "an election lacks the last proclaimed value" : undefined,
  };
}
