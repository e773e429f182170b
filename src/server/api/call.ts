// The interface of a call for the services. The rpc module's ServerCall provides it in production, a recorded call in the simulator, an
// HTTP request in the JSON gateway. Message bytes handed to `reply` and `send` are copied before these return.

import { type DescMessage, fromBinary, type MessageShape } from "@bufbuild/protobuf";
import { errorText, WireError } from "#base";
import { type Outcome, type RpcError, withoutMisreadFields } from "#proto";
import type { CallMeter, CallObserver, ConnectionSlot, Metadata } from "#rpc";

/** What is known of the client of a call. */
export interface Caller {
  /** What the client sent beside the request; a call from within the process has none. */
  readonly metadata?: Metadata;
  /** The common name in the client's certificate, which the handshake has verified: "" if it has none, undefined without a certificate.
   *  Left out by programs that forward requests: a certificate that they have is not their client's. */
  readonly commonName?: string | undefined;
  /** The client's address, as `host:port`. */
  readonly remote?: string;
  /** Shared by the calls of one connection. Calls without one count as calls of a single connection. */
  readonly connectionSlot?: ConnectionSlot;
  /** Set by `Clients.attribute` before the handler runs, as is `subject`. */
  meter?: CallMeter | undefined;
  subject?: Uint8Array | undefined;
}

/** A call of a method whose request decides who may make it. Its handler can refuse it, but not answer it before the Authorizer
 *  has made a `Call` of it. */
export interface Unauthorized<Call> extends Caller {
  readonly cancelled: boolean;
  /** Set by the handler and read by metrics/call-times.ts, as is `agreedMs`. */
  context?: unknown;
  /** When the cluster had agreed on what the call asks for, and its own work began, on the member's clock. */
  agreedMs?: number;
  fail(code: number, text: string): void;
  /** Never set. Its type says what the Authorizer makes of the call. */
  readonly authorized?: Call;
}

export interface UnaryCall extends Caller {
  /** True once the client has gone or its deadline has passed: the reply would not be read. */
  readonly cancelled: boolean;
  context?: unknown;
  agreedMs?: number;
  /** For a reply in pieces: gets onDrain and onCancel. */
  observer?: CallObserver | undefined;
  reply(message: Uint8Array, start?: number, end?: number): void;
  /** As `reply`, for a large message whose bytes must not change until `giveBack` is called, which may never happen. */
  replyLent(message: Uint8Array, giveBack: () => void): void;
  /** Begins a reply of `length` bytes that is too long to be built as a whole. Until its last byte the call may still fail. */
  beginReply(length: number): void;
  /** Writes the next bytes of the reply; the last of them end the call. False: wait for `onDrain`. */
  writePiece(bytes: Uint8Array, start?: number, end?: number): boolean;
  fail(code: number, text: string): void;
}

export interface StreamCall extends Caller {
  readonly cancelled: boolean;
  /** Sends one message. False: the transport has enough for now; `onDrain` of the observer follows. */
  send(message: Uint8Array): boolean;
  /** Ends the stream with OK. */
  end(): void;
  fail(code: number, text: string): void;
}

/** A stream whose messages may end in bytes that other streams send too. */
export interface SharingCall extends StreamCall {
  /** As `send`, of the message that `head[start, end)` begins and `body` ends. The body is not copied: its bytes must
   *  never change. */
  sendWithBody(head: Uint8Array, start: number, end: number, body: Uint8Array): boolean;
}

export function failWith(call: { fail(code: number, text: string): void }, error: RpcError): void {
  call.fail(error.code, error.message);
}

/** Answers a call with what `work` resolves to, unless its client has gone by then. */
export function answerAfter<T>(
  call: Unauthorized<unknown>,
  work: Promise<Outcome<T>>,
  answer: (value: T) => void,
): void {
  work.then((outcome) => {
    if (call.cancelled) return;
    if (outcome.ok) answer(outcome.value);
    else failWith(call, outcome.error);
  });
}

/** Decodes one of the cold messages. Bytes that are no such message throw a WireError, which ends the call as Go's gRPC
 *  ends it. */
export function decodeMessage<Desc extends DescMessage>(schema: Desc, bytes: Uint8Array): MessageShape<Desc> {
  const own = withoutMisreadFields(schema, bytes);
  try {
    return fromBinary(schema, own);
  } catch (error) {
    throw new WireError(errorText(error));
  }
}
