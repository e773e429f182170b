// Maintenance.Snapshot: the database as a bbolt file in blobs, then its SHA-256. Calls that share an image get the same messages, which
// are made once. A call that takes nothing for a while is left behind, and goes on in a further run over the same image: programs read
// one snapshot after the other, though they have asked for all.

import { createHash } from "node:crypto";
import { type Clock, endOf, type Lane, sleep, type Task, WireWriter } from "#base";
import type { DatabaseSnapshot, StatusCode } from "#proto";
import type { CallObserver } from "#rpc";
import { SNAPSHOT_BLOB_BYTES, SNAPSHOT_PATIENCE_MS, SNAPSHOT_PAUSE_MS } from "../limits.js";
import type { StreamCall } from "./call.js";

/** Consecutive SnapshotResponses with `bytes` in blobs, as views of `out`.
 *  @param after bytes that follow them in the image
 *  @param version of the storage, for every message; empty if it is not known */
function messagesOf(bytes: Uint8Array, after: number, version: string, out: WireWriter): Uint8Array[] {
  const ends = [0];
  out.reset();
  for (let at = 0; at < bytes.length; at += SNAPSHOT_BLOB_BYTES) {
    const blob = bytes.subarray(at, at + SNAPSHOT_BLOB_BYTES);
    out.int64Field(0x10, after + bytes.length - at - blob.length);
    if (version !== "") {
      out.byte(0x22);
      out.string(version);
    }
    out.bytesField(0x1a, blob);
    ends.push(out.length);
  }
  return ends.slice(1).map((end, i) => out.buf.subarray(ends[i], end));
}

export class SnapshotSession implements CallObserver, Task {
  cancelled = false;
  /** Bytes of the image, and of the checksum behind it, that the call has or is getting. */
  position = 0;
  /** Whether it is getting some. */
  isBusy = false;
  /** Resolves when there is room behind them. */
  done = Promise.resolve();
  private messages: readonly Uint8Array[] = [];
  private sent = 0;
  private isLast = false;
  private onDone = (): void => {};

  /** @param lane shared by all sessions; it counts blobs */
  constructor(
    private readonly call: StreamCall,
    private readonly lane: Lane,
  ) {}

  onCancel(): void {
    this.cancelled = true;
    this.onDrain();
  }

  onDrain(): void {
    if (this.isBusy) this.lane.add(this);
  }

  /** Sends the messages of the next `bytes`. @param isLast whether the call ends with them */
  send(messages: readonly Uint8Array[], bytes: number, isLast: boolean): void {
    this.position += bytes;
    this.isBusy = true;
    this.messages = messages;
    this.sent = 0;
    this.isLast = isLast;
    this.done = new Promise((resolve) => {
      this.onDone = resolve;
    });
    this.lane.add(this);
  }

  step(blobs: number): boolean {
    const { call, messages } = this;
    const end = Math.min(messages.length, this.sent + blobs);
    while (this.sent < end && !this.cancelled) {
      if (!call.send(messages[this.sent++]) && !this.isLast) return false;
    }
    if (this.sent < messages.length && !this.cancelled) return true;
    this.isBusy = false;
    if (this.isLast && !this.cancelled) call.end();
    this.onDone();
    return false;
  }

  fail(code: StatusCode, message: string): void {
    if (!this.cancelled) this.call.fail(code, message);
  }
}

const SUM_BYTES = 32;

/**
 * Sends one image to all of the sessions.
 * @param open begins to read the image anew; its bytes are the same each time
 */
export async function streamSnapshot(
  snapshot: DatabaseSnapshot,
  open: () => Promise<DatabaseSnapshot>,
  sessions: readonly SnapshotSession[],
  clock: Clock,
  version: string,
): Promise<void> {
  const total = snapshot.size + SUM_BYTES;
  let left = sessions;
  for (let next = snapshot; ; next = await open()) {
    await sendOnce(next, left, clock, version);
    left = left.filter(({ cancelled, position }) => !cancelled && position < total);
    if (left.length === 0) return;
    // Until one of them takes something a further run would be for nothing.
    await Promise.race(left.map(({ done }) => done));
  }
}

/** Reads the image once, and sends each session what it lacks for as long as it keeps up with the quickest one. */
async function sendOnce(
  snapshot: DatabaseSnapshot,
  sessions: readonly SnapshotSession[],
  clock: Clock,
  version: string,
): Promise<void> {
  const sum = createHash("sha256");
  let at = 0;
  // Used again for each chunk: with new memory a third of the work was to fault it in and to collect it.
  let out = new WireWriter();
  /** Sends `bytes`, which begin `at` this place, to the sessions that have all before them. It waits for the quickest as long as that
   *  takes, and for the others until `SNAPSHOT_PATIENCE_MS` have passed. */
  const send = async (bytes: Uint8Array, isLast: boolean): Promise<void> => {
    const end = at + bytes.length;
    const takers = sessions.filter(
      ({ position, isBusy, cancelled }) => !isBusy && !cancelled && position >= at && position < end,
    );
    const start = at;
    at = end;
    if (takers.length === 0) return;
    const messages = messagesOf(bytes, isLast ? 0 : snapshot.size - end, version, out);
    for (const session of takers) {
      const { position } = session;
      session.send(messages.slice((position - start) / SNAPSHOT_BLOB_BYTES), end - position, isLast);
    }
    const sent = takers.map(({ done }) => done);
    await Promise.race(sent);
    await endOf(Promise.all(sent), clock, SNAPSHOT_PATIENCE_MS);
    // One that is left behind keeps its messages.
    if (takers.some(({ isBusy }) => isBusy)) out = new WireWriter();
  };
  for await (const chunk of wholeBlobs(snapshot.chunks)) {
    sum.update(chunk);
    if (sessions.every(({ cancelled, position }) => cancelled || position < at)) return;
    await send(chunk, false);
    await sleep(clock, SNAPSHOT_PAUSE_MS);
  }
  await send(sum.digest(), true);
}

/** The same bytes in chunks that are cut into blobs without a rest, but for the last: clients may count on equal blobs, as etcd sends. The
 *  next chunk takes the memory of the one before. */
async function* wholeBlobs(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const held = new WireWriter();
  for await (const chunk of chunks) {
    held.raw(chunk);
    const end = held.length - (held.length % SNAPSHOT_BLOB_BYTES);
    if (end > 0) yield held.buf.subarray(0, end);
    held.buf.copyWithin(0, end, held.length);
    held.length -= end;
  }
  if (held.length > 0) yield held.view();
}
