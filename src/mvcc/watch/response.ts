// A queued etcdserverpb.WatchResponse that several watchers can share. It leaves out the watch ID and the
// header (except for its revision), which are added when it is sent. An event response references shared
// events, which are encoded only once if it has several receivers. A control response (created, canceled or
// progress) carries its few fields already encoded.

import { assert, BytePages, EMPTY_BYTES, WireWriter } from "#base";
import type { SharedEvent } from "./events.js";
import { ENCODE_STEP_BYTES } from "./limits.js";

const NO_EVENTS: readonly SharedEvent[] = Object.freeze([]);

/** The memory overhead that is charged for each queued response, in addition to its encoded size. */
const OVERHEAD_BYTES = 64;

export class Response {
  /** Encoded size of control fields and events. */
  readonly size: number;
  /** The number of times that this response has been queued. */
  receivers = 0;
  /** How many of those are still in a queue. */
  holders = 0;
  private encoded: Uint8Array = EMPTY_BYTES;
  private encodedEvents = 0;
  /** The body of a large response, which is encoded in place. */
  private large: WireWriter | undefined = undefined;

  constructor(
    /** header.revision */
    readonly revision: number,
    /** Encoded fields 3 to 6 (created, canceled, compact_revision, cancel_reason). */
    readonly control: Uint8Array,
    readonly events: readonly SharedEvent[],
    readonly withPrev: boolean,
    /** The encoded size of the events, if the caller knows it. */
    eventsSize?: number,
  ) {
    let size = control.length + (eventsSize ?? 0);
    if (eventsSize === undefined) for (let i = 0; i < events.length; i++) size += events[i].size(withPrev);
    this.size = size;
  }

  /** Returns a control response like this one for a revision. The two share their encoded fields. */
  at(revision: number): Response {
    return revision === this.revision ? this : new Response(revision, this.control, NO_EVENTS, false);
  }

  /** The encoded events, which are the same for all receivers. The buffer is never modified. */
  get body(): Uint8Array {
    while (this.encodeStep());
    return this.encoded;
  }

  /** Whether encoding it at once would pause the event loop. */
  get isLarge(): boolean {
    return this.size > ENCODE_STEP_BYTES && this.events.length > 1;
  }

  /** Encodes the next part of `body`. Returns true if more remains. */
  encodeStep(): boolean {
    const { events, size } = this;
    if (this.encodedEvents === events.length) return false;
    // A writer wants room for the longest varint before it writes one.
    if (size > ENCODE_STEP_BYTES) this.large ??= new WireWriter(size + 10);
    else bodyWriter.reset();
    const out = this.large ?? bodyWriter;
    const end = out.length + ENCODE_STEP_BYTES;
    while (this.encodedEvents < events.length && out.length < end)
      events[this.encodedEvents++].write(out, this.withPrev);
    if (this.encodedEvents < events.length) return true;
    assert(out.length === size, "the events of a response fill its body");
    this.encoded = out === bodyWriter ? copyToPages(out.view()) : out.view();
    return false;
  }

  /** The bytes that this response counts toward a queue's size limit. */
  get cost(): number {
    return this.size + OVERHEAD_BYTES;
  }
}

const bodies = new BytePages();
const bodyWriter = new WireWriter(64 * 1024);

function copyToPages(body: Uint8Array): Uint8Array {
  const start = bodies.reserve(body.length);
  bodies.buf.set(body, start);
  return bodies.cut(start, start + body.length);
}

export function eventResponse(
  revision: number,
  events: readonly SharedEvent[],
  withPrev: boolean,
  size?: number,
): Response {
  return new Response(revision, EMPTY_BYTES, events, withPrev, size);
}

const writer = new WireWriter(64);

const CREATED = new Uint8Array([0x18, 1]);
const CANCELED = new Uint8Array([0x20, 1]);
let lastCreated = new Response(0, CREATED, NO_EVENTS, false);

/**
 * Returns a "created" response. It is shared by watchers created at the same revision, because a client may
 * create thousands at once.
 */
export function createdResponse(revision: number): Response {
  if (lastCreated.revision !== revision) lastCreated = new Response(revision, CREATED, NO_EVENTS, false);
  return lastCreated;
}

/**
 * Builds the response that cancels a watcher.
 * @param compactRevision the compaction revision, if a compaction caused the cancellation; otherwise 0
 * @param reason the cancel_reason for the client, or ""
 * @param isCreate true when rejecting a create request, whose response has both `created` and `canceled` set
 */
export function canceledResponse(
  revision: number,
  compactRevision: number,
  reason = "",
  isCreate = false,
): Response {
  if (compactRevision === 0 && reason === "" && !isCreate)
    return new Response(revision, CANCELED, NO_EVENTS, false);
  writer.reset();
  if (isCreate) writer.raw(CREATED);
  writer.raw(CANCELED);
  writer.int64Field(0x28, compactRevision);
  if (reason !== "") {
    writer.byte(0x32);
    writer.string(reason);
  }
  return new Response(revision, writer.finish(), NO_EVENTS, false);
}

/**
 * Builds a progress notification: a response with only a header, meaning that all events up to its revision
 * have been sent.
 */
export function progressResponse(revision: number): Response {
  return new Response(revision, EMPTY_BYTES, NO_EVENTS, false);
}
