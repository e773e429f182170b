// Re-chunks a byte stream, for consumers that need fixed-size chunks or specific buffers.

import { copyInto } from "./bytes.js";

/**
 * Copies the stream into the buffers in `memories`, reusing them round-robin, and yields each one when it is
 * full. Only the last chunk may be shorter.
 */
export async function* piecesOf(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  memories: readonly Uint8Array[],
): AsyncGenerator<Uint8Array, void> {
  let [piece] = memories;
  let count = 0;
  let filled = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const taken = Math.min(chunk.length - at, piece.length - filled);
      copyInto(piece, filled, chunk, at, at + taken);
      at += taken;
      filled += taken;
      if (filled < piece.length) continue;
      yield piece;
      piece = memories[++count % memories.length];
      filled = 0;
    }
  }
  if (filled > 0) yield piece.subarray(0, filled);
}
