// `etcdctl compaction --if-worthwhile`, which `etcdctl doctor` advises for a full database. A compaction deletes
// the history for good, and frees nothing if live keys fill the database. No etcd reports their size, so this
// reads them.

import { ExitCode, ExitError, FIRST_KEY, OPEN_END, successorOf } from "#base";
import { type CallOptions, type Client, EtcdError } from "#client";
import { ErrCompacted } from "#proto";
import { size } from "#text";
import type { Context } from "./context.js";

/** Pages are not filled completely, so even without any history, live keys may take only 80 % of the used space. */
const LIVE_SHARE_MAX = 0.7;
/** If less of the file is in use, a defragmentation alone is a remedy. */
const USED_SHARE_MAX = 0.8;
/** The revision, the other fields of a key, and its entry in the page. */
const RECORD_OVERHEAD_BYTES = 50;
const RESPONSE_BYTES = 4 << 20;
const RESPONSE_KEYS_MAX = 2000;
/** Deleting the history of a full database takes far longer than the default --command-timeout. */
const COMPACTION_TIMEOUT_MS = 600_000;

/**
 * Resolves to a line that says what was done, once a defragmentation can return the space.
 * @throws ExitError if live keys fill the database file
 */
export async function compactIfWorthwhile(context: Context, revision: number): Promise<string> {
  const client = await context.client();
  try {
    const live = await liveBytes(client, revision, context.timeout);
    const { dbSize, dbSizeInUse } = await client.maintenance.status(context.timeout);
    if (live < LIVE_SHARE_MAX * dbSizeInUse) {
      await client.kv.compact(revision, { physical: true, timeoutMs: COMPACTION_TIMEOUT_MS });
      return `compacted revision ${revision}`;
    }
    const kept = `nothing was compacted, because live keys take most of the ${size(dbSizeInUse)} in use`;
    if (dbSizeInUse < USED_SHARE_MAX * dbSize) return kept;
    const remedy =
      "Find them with `etcdctl du --depth 2`, delete some and compact at the new revision, or raise --quota-backend-bytes";
    throw new ExitError(ExitCode.Error, `${kept}. ${remedy}`);
  } catch (error) {
    if (!(error instanceof EtcdError && error.row === ErrCompacted)) throw error;
    return `revision ${revision} was already compacted`;
  }
}

/** Each request is sized by the previous response, because a full database often has large values. */
async function liveBytes(client: Client, revision: number, options: CallOptions): Promise<number> {
  let [total, limit] = [0, 1];
  for (let key = FIRST_KEY; ;) {
    const { kvs, more } = await client.kv.get(key, { ...options, rangeEnd: OPEN_END, limit, revision });
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length + RECORD_OVERHEAD_BYTES, 0);
    total += bytes;
    if (!more) return total;
    key = successorOf(kvs[kvs.length - 1].key);
    limit = Math.min(2 * limit, Math.ceil((limit * RESPONSE_BYTES) / bytes), RESPONSE_KEYS_MAX);
  }
}
