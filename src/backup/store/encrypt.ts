// Encrypts streams in the age format. The cipher is JavaScript, so it runs in a worker thread
// (encrypt-worker.ts). All streams of the process share that thread, and it exits when it has been idle for a
// while, because continuous backup encrypts a small file every few seconds and starting a thread costs more.

import { BACKGROUND_CLOCK, piecesOf, type Timer } from "#base";
import { WorkerHost } from "#storage";
import type { Chunks } from "./store.js";

/** How much is sent to the thread at a time. Another stream waits for at most one such chunk. */
const CHUNK_BYTES = 512 * 1024;
const HEAP_MB = 128;
const IDLE_MS = 60_000;

/** A message to the thread. Its kind is "start", "write", "end" or "cancel". */
export interface EncryptRequest {
  readonly stream: number;
  readonly recipients?: readonly string[];
  readonly chunk?: Uint8Array;
}

class EncryptThread {
  private static current: EncryptThread | undefined;
  private readonly host = new WorkerHost("encrypt-worker", "", HEAP_MB);
  private nextStream = 1;
  private openStreams = 0;
  private idleTimer: Timer | undefined;

  static shared(): EncryptThread {
    EncryptThread.current ??= new EncryptThread();
    return EncryptThread.current;
  }

  async *encrypt(chunks: Chunks, recipients: readonly string[]): AsyncGenerator<Uint8Array, void> {
    const stream = this.nextStream++;
    this.openStreams++;
    BACKGROUND_CLOCK.clearTimer(this.idleTimer);
    try {
      yield* await this.request("start", { stream, recipients });
      // A message copies the whole buffer behind a chunk, so each chunk gets a buffer of its own size.
      for await (const chunk of piecesOf(chunks, [Buffer.allocUnsafe(CHUNK_BYTES)]))
        yield* await this.request("write", { stream, chunk: new Uint8Array(chunk) });
      yield* await this.request("end", { stream });
    } finally {
      // This fails only if the thread is gone, and the stream with it.
      await this.request("cancel", { stream }).catch(() => {});
      if (--this.openStreams === 0) this.idleTimer = BACKGROUND_CLOCK.setTimer(IDLE_MS, () => this.exit());
    }
  }

  /** Returns the ciphertext that the thread has produced since the last request. */
  private async request(kind: string, body: EncryptRequest): Promise<Uint8Array[]> {
    try {
      return (await this.host.request(kind, body)) as Uint8Array[];
    } catch (error) {
      this.retire(); // The thread may have died, so later streams get a new one.
      throw error;
    }
  }

  private retire(): void {
    if (EncryptThread.current === this) EncryptThread.current = undefined;
  }

  private exit(): void {
    this.retire();
    void this.host.terminate();
  }
}

/** @param recipients valid public keys, any of whose private keys will decrypt the result */
export async function* encrypt(
  chunks: Chunks,
  recipients: readonly string[],
): AsyncGenerator<Uint8Array, void> {
  yield* EncryptThread.shared().encrypt(chunks, recipients);
}
