// Compresses and decompresses streams in the gzip format. zlib works on Node's thread pool, one chunk at a
// time, so it neither blocks the event loop nor holds a thread for long.

import type { Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { constants, createGunzip, createGzip } from "node:zlib";
import type { Chunks } from "./store.js";

const CHUNK_BYTES = 256 * 1024;

/** Uses the fastest level, because a member compresses while it serves requests. */
export async function* gzip(chunks: Chunks): AsyncGenerator<Uint8Array, void> {
  yield* through(createGzip({ level: constants.Z_BEST_SPEED, chunkSize: CHUNK_BYTES }), chunks);
}

export async function* gunzip(chunks: Chunks): AsyncGenerator<Uint8Array, void> {
  yield* through(createGunzip({ chunkSize: CHUNK_BYTES }), chunks);
}

async function* through(transform: Transform, chunks: Chunks): AsyncGenerator<Uint8Array, void> {
  const copies = async function* (): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of chunks) yield Buffer.from(chunk);
  };
  // An error of either side destroys the transform, and reading from it then throws that error.
  const feeding = pipeline(copies(), transform).catch(() => {});
  try {
    yield* transform;
  } finally {
    transform.destroy();
    await feeding;
  }
}
