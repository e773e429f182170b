// Shared helpers for RPC handlers that work by calling a cluster through the client library, such as the Lock
// and Election services and the gRPC proxy. They define the handler's view of a call, which metadata is
// forwarded, how cancellation and backpressure propagate, and how errors map to a status.

import { type DescMessage, fromBinary, type MessageInitShape, type MessageShape } from "@bufbuild/protobuf";
import { BACKGROUND_CLOCK, errorText, listenForAbort, NODE_CLOCK, Ring, type Timer, WireError } from "#base";
import { type Client, EtcdError, type SessionLease, type UnaryMethod } from "#client";
import { messageBytes, StatusCode } from "#proto";
import type { CallObserver, Metadata, ServerCall } from "#rpc";

/** Who has made a call. */
export interface CallSource extends Partial<Pick<ServerCall, "commonName" | "origin" | "remote">> {
  /** The same object for all calls of one connection. */
  readonly connectionSlot?: object;
}

/** A unary call as its handler sees it. */
export type ProxyCall = CallSource &
  Pick<ServerCall, "cancelled" | "fail" | "reply"> &
  Partial<Pick<ServerCall, "metadata" | "observer">>;

export type UnaryHandler = (call: ProxyCall, message: Uint8Array) => void;

/**
 * Runs `work` with a client that has the permissions of the caller of `call`.
 * @param lease given if the call competes for a lock or a leadership with this lease
 */
export type WithClient = <T>(
  call: CallSource,
  work: (client: Client) => Promise<T>,
  lease?: bigint,
) => Promise<T>;

/** The metadata that affects the cluster's response: the caller's token, and whether a leader is required. */
const FORWARDED = ["token", "authorization", "hasleader"];

/**
 * Returns the metadata to forward. The client's own token is not used, so a caller never gains permissions.
 */
export function forwarded(metadata: Metadata | undefined): Record<string, string> {
  const out: Record<string, string> = {};
  for (const name of FORWARDED) {
    const value = metadata?.get(name);
    if (value !== undefined) out[name] = value;
  }
  return out;
}

/** The reason of every cancellation. A lost connection ends thousands of calls, and a new error for each is slow. */
const CALLER_GONE = new Error("the caller has cancelled the call");
/** How many calls are cancelled in one event-loop iteration. A waiting Lock takes about 0.2 ms. */
const CANCELS_PER_TURN = 16;
const waitingCancels = new Ring<() => void>();
let cancelsInTurn = 0;

function cancelInTurn(cancel: () => void): void {
  if (cancelsInTurn === CANCELS_PER_TURN) return waitingCancels.push(cancel);
  if (cancelsInTurn++ === 0) NODE_CLOCK.setNext(cancelWaiting);
  cancel();
}

function cancelWaiting(): void {
  cancelsInTurn = 0;
  while (waitingCancels.length > 0 && cancelsInTurn < CANCELS_PER_TURN) cancelInTurn(waitingCancels.shift()!);
}

/**
 * Responds to a unary call with the result of `work`.
 * @param work receives a signal that is aborted if the caller cancels or disconnects
 * @param fail fails the call if `work` rejects
 */
export function respond(
  call: ProxyCall,
  work: (signal: AbortSignal) => Promise<Uint8Array>,
  fail: typeof failWith = failWith,
): void {
  const controller = new AbortController();
  call.observer = { onCancel: () => cancelInTurn(() => controller.abort(CALLER_GONE)) };
  work(controller.signal).then(
    (response) => call.reply(response),
    (error: unknown) => fail(call, error),
  );
}

/** Responds to a call with a stream of messages, respecting the client's backpressure. */
export class StreamReply implements CallObserver {
  private readonly controller = new AbortController();
  private wake: (() => void) | undefined;

  /**
   * @param work sends the messages. It may continue until `signal` is aborted.
   * @param fail fails the call if `work` rejects
   */
  constructor(
    private readonly call: ServerCall,
    work: (response: StreamReply) => Promise<void>,
    fail: typeof failWith = failWith,
  ) {
    work(this).catch((error: unknown) => fail(call, error));
  }

  /** Aborted when the client cancels or disconnects. */
  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /** Sends a message. Resolves when the client can accept more, or has disconnected. */
  async send(message: Uint8Array): Promise<void> {
    if (this.call.send(message) || this.signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.wake = resolve;
    });
    this.wake = undefined;
  }

  onCancel(): void {
    cancelInTurn(() => {
      this.controller.abort(CALLER_GONE);
      this.wake?.();
    });
  }

  onDrain(): void {
    this.wake?.();
  }
}

/**
 * Returns a handler that decodes the request, runs `work` against the cluster, and encodes the response.
 */
export function unaryHandler<I extends DescMessage, O extends DescMessage>(
  { input, output }: UnaryMethod<I, O>,
  withClient: WithClient,
  work: (request: MessageShape<I>, context: CallContext) => Promise<MessageInitShape<O>>,
): UnaryHandler {
  return (call, message) => {
    const request = decode(input, message);
    const metadata = forwarded(call.metadata);
    const { lease } = request as { lease?: bigint };
    const throwIfGone = (): void => {
      if (call.cancelled) throw CALLER_GONE;
    };
    respond(call, async (signal) => {
      const run = (client: Client) => work(request, { client, metadata, signal, throwIfGone });
      return messageBytes(output, await withClient(call, run, lease));
    });
  };
}

/** A client, and the options for the calls that it makes on behalf of one incoming call. */
export interface CallContext extends Pick<SessionLease, "throwIfGone"> {
  readonly client: Client;
  readonly metadata: Record<string, string>;
  readonly signal: AbortSignal;
}

/** The TTL in seconds of the lease that is granted to a caller that has none. It is never renewed. */
const LEASE_TTL = 60;
/**
 * How long a cancelled Lock or Campaign tries to delete its key, behind a throttle or during an election. That
 * key would block the others for as long as its lease lives.
 */
const CLEANUP_MS = 30_000;
/** A signal that never fires, because a service cannot know when the caller's lease is lost. */
const NEVER = new AbortController().signal;

/**
 * Returns the session for a caller that locks or campaigns through a service. The caller keeps the lease
 * alive itself. If `lease` is 0n, a new one is granted.
 */
export async function leaseOfCaller(
  lease: bigint,
  { client, metadata, signal }: CallContext,
): Promise<SessionLease> {
  const own = lease === 0n ? (await client.lease.grant(LEASE_TTL, { metadata, signal })).id : lease;
  return { client, lease: own, metadata, lost: NEVER };
}

/**
 * Runs a Lock or a Campaign. If its caller gives up, it ends only once its key is deleted, or after CLEANUP_MS.
 * Nothing is left running then, so the transport can count the memory of abandoned calls.
 */
export async function competing<T>(
  lease: bigint,
  context: CallContext,
  compete: (session: SessionLease) => Promise<T>,
): Promise<T> {
  const session = await leaseOfCaller(lease, context);
  context.signal.throwIfAborted();
  const over = new AbortController();
  let timer: Timer | undefined;
  const stopListening = listenForAbort(context.signal, () => {
    timer = BACKGROUND_CLOCK.setTimer(CLEANUP_MS, () => over.abort());
  });
  try {
    return await compete({ ...session, cleanupOver: over.signal, throwIfGone: context.throwIfGone });
  } finally {
    stopListening();
    BACKGROUND_CLOCK.clearTimer(timer);
  }
}

/**
 * Decodes a request. For malformed input it throws a WireError, to which the server responds as Go's gRPC
 * does.
 */
export function decode<I extends DescMessage>(schema: I, message: Uint8Array): MessageShape<I> {
  try {
    return fromBinary(schema, message);
  } catch (error) {
    throw new WireError(errorText(error));
  }
}

/**
 * Fails a call with the error from a call to the cluster. A known etcd error becomes status Unknown with its
 * message, because etcd's Lock and Election services return the client library's error, which has no status.
 * Any other error keeps its status.
 */
export function failWith(call: Pick<ProxyCall, "fail">, error: unknown): void {
  if (!(error instanceof EtcdError)) return call.fail(StatusCode.Internal, String(error));
  if (error.row !== undefined) return call.fail(StatusCode.Unknown, error.row.message);
  call.fail(error.code, /^rpc error: code = \w+ desc = (.*)$/s.exec(error.text)?.[1] ?? error.text);
}
