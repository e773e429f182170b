// Compares a member's counters of --prefix-quotas with a recount of its database. The recount shares no code with
// the counters: it decodes whole records with the generated codec, and matches keys with regular expressions.

import { fromBinary } from "@bufbuild/protobuf";
import { DiskError, Panic } from "#base";
import { mvccpb } from "#proto";
import type { Life } from "./life.js";
import type { Recorder } from "./recorder.js";

/** Nested prefixes of the workload's keys. The limits are never reached, so they change no run. */
export const SIM_QUOTAS = ["k=1TB", "k0=1TB", "k01=1TB", "k1=1TB", "k*/=1TB"];
const PREFIXES = [/^k/, /^k0/, /^k01/, /^k1/, /^k[^/]*\//];

export function checkPrefixCounters({ place, server }: Life, recorder: Recorder, moment: string): void {
  const usage = server?.state.store.prefixUsage;
  if (server === undefined || usage === undefined) return;
  const stored = new Map<string, number>();
  try {
    server.booted.origin.backend.scanRevisions(0, 0, (_main, _sub, isTombstone, record) => {
      if (isTombstone) return true;
      const key = Buffer.from(fromBinary(mvccpb.KeyValueSchema, record).key).toString("latin1");
      for (const prefix of PREFIXES.flatMap((pattern) => pattern.exec(key) ?? []))
        stored.set(prefix, (stored.get(prefix) ?? 0) + record.length + 256);
      return true;
    });
  } catch (error) {
    // An injected disk fault can hit the recount's own reads. The next one makes up for it.
    if (error instanceof Panic && error.cause instanceof DiskError) return;
    throw error;
  }
  const counted = new Map(usage.all().map(({ prefix, bytes }) => [prefix, bytes]));
  const wrong = [...stored.keys(), ...counted.keys()].find((one) => stored.get(one) !== counted.get(one));
  if (wrong === undefined) return;
  const sizes = `counts ${counted.get(wrong) ?? 0} bytes of ${wrong}, but stores ${stored.get(wrong) ?? 0}`;
  recorder.violate("prefix counters", `${moment}, m${place} ${sizes}`);
}
