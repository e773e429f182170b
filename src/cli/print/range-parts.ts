// Lets the printers write a range piece by piece. Decoded and formatted at once, a response takes many times
// its size in memory, which the container of a member may not have to spare.

import { concatBytes, WireReader } from "#base";
import type { Streams } from "./output.js";

/** About how much of a response is decoded at a time. A larger key-value pair is a batch by itself. */
export const BATCH_BYTES = 16 * 1024;
const KVS_TAG = 0x12;

/** Returns a RangeResponse without the key-value pairs. */
export function withoutPairs(responses: readonly Uint8Array[]): Uint8Array {
  const fields: Uint8Array[] = [];
  for (const bytes of responses)
    for (const { isPair, start, end } of fieldsOf(bytes))
      if (!isPair) fields.push(bytes.subarray(start, end));
  return concatBytes(fields);
}

/** Yields RangeResponses that have only key-value pairs, at least one each. They are views of `responses`. */
export function* pairBatches(responses: readonly Uint8Array[]): Generator<Uint8Array> {
  for (const bytes of responses) {
    let from = 0;
    for (const { isPair, start, end } of fieldsOf(bytes)) {
      if (isPair && start - from < BATCH_BYTES) continue;
      if (start > from) yield bytes.subarray(from, start);
      from = isPair ? start : end;
    }
    if (bytes.length > from) yield bytes.subarray(from);
  }
}

/** Writes each piece before the next one is produced. */
export async function writeEach(streams: Streams, pieces: Iterable<string | Uint8Array>): Promise<void> {
  for (const piece of pieces) {
    streams.out(piece);
    await streams.drained?.();
  }
}

function* fieldsOf(bytes: Uint8Array): Generator<{ isPair: boolean; start: number; end: number }> {
  for (const reader = new WireReader(bytes); !reader.done;) {
    const start = reader.pos;
    const tag = reader.tag();
    reader.skip(tag);
    yield { isPair: tag === KVS_TAG, start, end: reader.pos };
  }
}
