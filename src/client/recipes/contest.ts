// The acquisition algorithm that locks, semaphores and elections share. Each competing session creates a
// leased key under the lock's name, and then waits until fewer older keys remain than the lock may have
// holders. If it gives up, it deletes the key so that it does not block the sessions behind it.

import type { KeyValue, ResponseHeader } from "#proto";
import { type BytesLike, bytesOf } from "../check.js";
import { canceled } from "../errors.js";
import { op } from "../kv.js";
import type { GetResponse } from "../kv-messages.js";
import type { GetOptions } from "../range.js";
import { compare } from "../txn.js";
import type { WatchOptions } from "../watcher.js";
import { linkedSignal, within } from "../within.js";
import { Claim, ClaimGoneError, OLDEST, SharedKey, type WaitOptions } from "./claim.js";
import { eventsOf } from "./events.js";
import { isTransient, pause, persist, tidied } from "./persist.js";
import type { SessionLease } from "./session.js";

/** The backoff after a watch has ended without the awaited deletion. */
const RESUME_MS = 200;

/** The lock or election that sessions compete for. */
export interface Contest {
  /** `name/`, the prefix of the keys of all competing sessions. */
  readonly prefix: Uint8Array;
  /** How many sessions may hold it at the same time. Default: 1. */
  readonly holders?: number | undefined;
  /** The error message for a session that expires while it is waiting. */
  readonly expired: string;
}

export interface Won {
  readonly claim: Claim;
  /** The header of the response that created or found the key. */
  readonly created: ResponseHeader;
  /** The header of the response that confirmed the win. */
  readonly header: ResponseHeader;
}

/**
 * Waits until `session` wins. A session that has already won wins again immediately, with the same key.
 * @throws EtcdError Canceled if `signal` is aborted. The key is then deleted, unless another call of the
 *   session needs it.
 */
export async function win(
  session: SessionLease,
  contest: Contest,
  value: BytesLike,
  { signal }: WaitOptions,
): Promise<Won> {
  const { claim, header: created, isFirst, existing } = await enter(session, contest, value, signal);
  try {
    const wanted = bytesOf(value, "the value");
    if (existing !== undefined && Buffer.compare(existing.value, wanted) !== 0) {
      const { isHeld } = await claim.write(wanted);
      if (!isHeld) throw new ClaimGoneError(contest.expired, session.lost.reason);
    }
    const header = isFirst ? created : await waitForTurn(session, claim, contest, signal);
    sharedKey(session, claim).keep(session, claim);
    return { claim, created, header };
  } catch (error) {
    await giveUp(session, claim);
    throw error;
  }
}

/** Like `win`, but returns undefined instead of waiting. */
export async function tryToWin(
  session: SessionLease,
  contest: Contest,
  { signal }: WaitOptions,
): Promise<Won | undefined> {
  const { claim, header, isFirst } = await enter(session, contest, "", signal);
  if (isFirst) {
    sharedKey(session, claim).keep(session, claim);
    return { claim, created: header, header };
  }
  await giveUp(session, claim);
  return undefined;
}

interface Entered {
  readonly claim: Claim;
  readonly header: ResponseHeader;
  readonly isFirst: boolean;
  /** The key, if the session had already created it. */
  readonly existing: KeyValue | undefined;
}

async function enter(
  session: SessionLease,
  contest: Contest,
  value: BytesLike,
  signal: AbortSignal | undefined,
): Promise<Entered> {
  const key = Buffer.concat([contest.prefix, Buffer.from(session.lease.toString(16))]);
  const shared = SharedKey.of(session.client, key);
  const entered = shared.enter(session.cleanupOver).then(() => createKey(session, contest, key, value));
  // Even if the caller has stopped waiting, the cleanup must wait for the response to learn about the key.
  const left = () =>
    entered.then(
      ({ claim }) => leave(session, claim),
      () => shared.leave(),
    );
  try {
    return await within(entered, undefined, signal);
  } catch (error) {
    await tidied(left(), session.cleanupOver);
    throw error;
  }
}

/** Creates the key of `session`, or finds the existing one. */
async function createKey(
  session: SessionLease,
  { prefix, holders = 1 }: Contest,
  key: Uint8Array,
  value: BytesLike,
): Promise<Entered> {
  const { client, lease, metadata, cleanupOver: signal } = session;
  const first = op.get(prefix, { ...OLDEST, limit: holders, keysOnly: true });
  const txn = {
    compare: [compare.createRevision(key, "=", 0)],
    success: [op.put(key, value, { lease }), first],
    failure: [op.get(key), first],
  };
  const { succeeded, header, responses } = await client.kv.txn(txn, { metadata, signal, repeatable: true });
  const existing = succeeded ? undefined : (responses[0] as GetResponse).kvs[0];
  const revision = existing?.createRevision ?? header.revision;
  if (succeeded) SharedKey.of(client, key).onCreated(revision);
  const { kvs } = responses[1] as GetResponse;
  const isFirst = kvs.length < holders || kvs.some(({ createRevision }) => createRevision === revision);
  return { claim: new Claim(session, key, revision), header, isFirst, existing };
}

/**
 * Cleans up after a call that has stopped waiting. It waits briefly for the deletion, in case the process
 * exits next.
 */
function giveUp(session: SessionLease, claim: Claim): Promise<void> {
  return tidied(leave(session, claim), session.cleanupOver);
}

async function leave(session: SessionLease, claim: Claim): Promise<void> {
  if (!sharedKey(session, claim).giveUp(session, claim) || session.lost.aborted) return;
  try {
    await claim.release(session.cleanupOver);
  } catch (error) {
    // Keep retrying, because the key would otherwise block all other sessions for as long as this one lives.
    if (session.ended === undefined || !isTransient(error)) throw error;
    await persist(session.ended, () => claim.release());
  }
}

function sharedKey({ client }: SessionLease, { key }: Claim): SharedKey {
  return SharedKey.of(client, key);
}

async function waitForTurn(
  session: SessionLease,
  claim: Claim,
  contest: Contest,
  signal: AbortSignal | undefined,
): Promise<ResponseHeader> {
  const { ended = session.lost } = session;
  const { signal: over, stopListening } = linkedSignal(signal, ended);
  try {
    await waitForOlder(session, contest, claim.revision - 1, over);
    const { isHeld, header } = await persist(over, () =>
      claim.whileHeld([], { signal: over, repeatable: true }),
    );
    if (isHeld) return header;
  } catch (error) {
    if (!ended.aborted) throw signal?.aborted ? canceled(signal) : error;
  } finally {
    stopListening();
  }
  throw new ClaimGoneError(contest.expired, session.lost.reason);
}

/** Waits until fewer than `holders` keys have a create revision of at most `maxCreateRevision`. */
async function waitForOlder(
  { client, metadata }: SessionLease,
  { prefix, holders = 1 }: Contest,
  maxCreateRevision: number,
  signal: AbortSignal,
): Promise<void> {
  const newest: GetOptions = { prefix: true, sort: { by: "create", order: "descend" }, keysOnly: true };
  // With one holder it is enough to watch the next older key, so each deletion wakes only one session.
  const limit = holders === 1 ? 1 : 0;
  for (;;) {
    const { kvs, header } = await persist(signal, () =>
      client.kv.get(prefix, { ...newest, limit, maxCreateRevision, metadata, signal }),
    );
    if (kvs.length < holders) return;
    const startRevision = header.revision + 1;
    // A partitioned member would never report the deletion, and this key would then block all sessions behind
    // it.
    const options: WatchOptions = { startRevision, filters: ["put"], requireLeader: true, metadata, signal };
    const watcher =
      holders === 1
        ? client.watch.create(kvs[0].key, options)
        : client.watch.create(prefix, { ...options, prefix: true });
    // However the watch ends, the next read decides. That read also throws if the signal was aborted.
    const isFree = await untilFewer(eventsOf(watcher), new Set(kvs.map(mapKeyOf)), holders);
    watcher.close();
    if (!isFree) await pause(RESUME_MS, signal);
  }
}

/**
 * Consumes deletions until fewer than `holders` of the keys remain. Returns false if the watch ends first.
 */
async function untilFewer(
  deletions: AsyncIterable<{ readonly kv: KeyValue }>,
  keys: Set<string>,
  holders: number,
): Promise<boolean> {
  for await (const { kv } of deletions) {
    keys.delete(mapKeyOf(kv));
    if (keys.size < holders) return true;
  }
  return false;
}

function mapKeyOf({ key }: KeyValue): string {
  return Buffer.from(key).toString("latin1");
}
