// `etcdctl import`, which writes the output of `etcdctl export` to a cluster in batches. It reads each key
// first, and writes it in a transaction that compares the revision, so it never overwrites a concurrent
// change by another client.

import { createReadStream } from "node:fs";
import { badArgs, ExitCode, ExitError, quoteBytes, rawText } from "#base";
import { type Client, compare, op } from "#client";
import { type Entry, entryOf } from "#text";
import { flag } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";
import { LineReader } from "../line-reader.js";

export const IMPORT: CtlCommand = {
  args: "[options] [file]",
  long: `Reads the output of 'export' from a file or standard input, and writes its keys. Keys that already have the same
value are skipped. A key that has a different value, or a lease instead of none, is left unchanged, and the exit
code is 1. --overwrite writes every key whose value or lease differs. A key is written with the lease that it was
exported with, or with none, but only if this cluster has that lease. Otherwise it is left out, unless --permanent
is given, and the exit code is 1 if the cluster lacks its value. --permanent does not change the lease of a key that
was exported with one, and still has that lease or the same value.

$ etcdctl import --dry-run app.ndjson
$ etcdctl import --overwrite <app.ndjson
`,
  flags: [
    flag("dry-run", false, "report what would be written, without writing anything"),
    flag("overwrite", false, "overwrite keys that have a different value or lease"),
    flag("permanent", false, "write keys without the leases that they had; an unchanged key keeps its lease"),
  ],
  run: importKeys,
};

/** The limits of one transaction. By default, servers allow 128 operations and 1.5 MiB. */
const BATCH_KEYS = 100;
const BATCH_BYTES = 500_000;

async function importKeys(context: Context): Promise<undefined> {
  const { args, flags, streams, host } = context;
  if (args.length > 1) throw badArgs("import takes one file at most");
  const isDry = flags.bool("dry-run");
  const importer = new Importer(
    await context.client(),
    isDry,
    flags.bool("overwrite"),
    flags.bool("permanent"),
    streams.err,
  );
  const lines = args.length === 0 ? host.stdin : new LineReader(createReadStream(args[0]));
  for await (const batch of batchesOf(lines)) await importer.write(batch);
  const { created, changed, same, kept, leaseGone } = importer;
  const would = isDry ? "would be " : "";
  streams.out(
    `${created} ${would}created, ${changed} ${would}changed, ${same} the same, ${kept} kept another value\n`,
  );
  if (leaseGone > 0)
    throw new ExitError(
      ExitCode.Error,
      `${leaseGone} ${would}left out, because this cluster lacks their leases. With --permanent, they are written and never expire`,
    );
  if (kept > 0) throw new ExitError(ExitCode.Error);
}

/** Groups the entries into batches that fit into one transaction, in which a key may appear only once. */
async function* batchesOf(lines: LineReader): AsyncGenerator<readonly Entry[], void> {
  let batch = new Map<string, Entry>();
  let bytes = 0;
  let failure: unknown;
  try {
    for await (const entry of entriesOf(lines)) {
      const name = Buffer.from(entry.key).toString("latin1");
      const size = entry.key.length + entry.value.length;
      if (batch.size > 0 && (batch.has(name) || batch.size === BATCH_KEYS || bytes + size > BATCH_BYTES)) {
        yield [...batch.values()];
        batch = new Map();
        bytes = 0;
      }
      batch.set(name, entry);
      bytes += size;
    }
  } catch (error) {
    failure = error;
  }
  // The lines before an invalid one are still imported.
  if (batch.size > 0) yield [...batch.values()];
  if (failure !== undefined) throw failure;
}

async function* entriesOf(lines: LineReader): AsyncGenerator<Entry, void> {
  for (let number = 1; ; number++) {
    const line = await lines.line();
    // The last line may lack its newline.
    const text = (line ?? rawText(await lines.rest())).trim();
    const entry = text === "" ? undefined : entryOf(text);
    if (typeof entry === "string")
      throw new ExitError(
        ExitCode.InvalidInput,
        `line ${number}: ${entry}; the lines before it are imported`,
      );
    if (entry !== undefined) yield entry;
    if (line === undefined) return;
  }
}

/** A key to write, with the mod revision that it must still have. */
interface Write extends Entry {
  readonly modRevision: number;
  /** Whether only its lease differs. */
  readonly hasValue: boolean;
}

class Importer {
  created = 0;
  changed = 0;
  same = 0;
  kept = 0;
  leaseGone = 0;

  constructor(
    private readonly client: Client,
    private readonly isDry: boolean,
    private readonly overwrites: boolean,
    private readonly isPermanent: boolean,
    private readonly say: (text: string) => void,
  ) {}

  async write(batch: readonly Entry[]): Promise<void> {
    const writes = await this.withLiveLeases(await this.compared(batch));
    if (writes.length === 0) return;
    if (this.isDry || (await this.put(writes))) {
      for (const { modRevision } of writes) this.countWrite(modRevision);
      return;
    }
    // One of the keys has changed since it was read, so write them one at a time.
    for (const write of writes) {
      if (await this.put([write])) this.countWrite(write.modRevision);
      else this.keep(write, "was changed by another client meanwhile");
    }
  }

  private countWrite(modRevision: number): void {
    if (modRevision === 0) this.created++;
    else this.changed++;
  }

  /** Reads the current values, and returns the entries that need to be written. */
  private async compared(batch: readonly Entry[]): Promise<Write[]> {
    const { responses } = await this.client.kv.txn({ success: batch.map(({ key }) => op.get(key)) });
    return batch.flatMap((entry, i) => {
      const response = responses[i];
      const found = response.type === "get" ? response.kvs[0] : undefined;
      const hasLease = found?.lease === entry.lease;
      const lease = this.isPermanent && !hasLease ? 0n : entry.lease;
      if (found === undefined) return [{ ...entry, lease, modRevision: 0, hasValue: false }];
      const hasValue = Buffer.from(found.value).equals(entry.value);
      // The key's owner may have written it again with a new lease, which only the exported one may replace.
      const keepsLease = entry.lease !== 0n && (this.isPermanent || !this.overwrites);
      if (hasValue && (hasLease || keepsLease)) this.same++;
      else if (this.overwrites) return [{ ...entry, lease, modRevision: found.modRevision, hasValue }];
      else this.keep(entry, hasValue ? "has a lease, and would expire" : "has another value");
      return [];
    });
  }

  /** Leaves out the keys whose lease does not exist. They would stay forever, and a lock among them too. */
  private async withLiveLeases(writes: readonly Write[]): Promise<Write[]> {
    const needs = ({ lease }: Write): boolean => lease !== 0n;
    const leases = new Set(writes.filter(needs).map(({ lease }) => lease));
    const found = await Promise.all([...leases].map((lease) => this.client.lease.timeToLive(lease)));
    const gone = new Set(found.filter(({ ttl }) => ttl < 0).map(({ id }) => id));
    const leftOut = writes.filter((write) => needs(write) && gone.has(write.lease));
    // The owner of the others has written them again, as a service does with a new lease after a restart.
    const missing = leftOut.filter(({ hasValue }) => !hasValue);
    for (const { key } of missing) this.say(`${quoteBytes(key)} had a lease that this cluster lacks\n`);
    this.leaseGone += missing.length;
    this.same += leftOut.length - missing.length;
    return writes.filter((write) => !leftOut.includes(write));
  }

  private keep({ key }: Entry, reason: string): void {
    this.kept++;
    this.say(`${quoteBytes(key)} ${reason}\n`);
  }

  /** Writes all keys or none. Returns false if one of them has changed. */
  private async put(writes: readonly Write[]): Promise<boolean> {
    const { succeeded } = await this.client.kv.txn({
      compare: writes.map(({ key, modRevision }) => compare.modRevision(key, "=", modRevision)),
      success: writes.map(({ key, value, lease }) => op.put(key, value, { lease })),
    });
    return succeeded;
  }
}
