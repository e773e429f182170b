// Describes a gRPC method to the transport: its name, how its calls are scheduled, and its counters.

export type MethodKind = "unary" | "serverStream" | "clientStream" | "bidi";

export interface MethodSpec {
  readonly service: string;
  readonly name: string;
  /** "/service/name", as in :path. */
  readonly path: string;
  readonly kind: MethodKind;
  /** See `RpcServer.register`. */
  readonly waitsForOthers: boolean;
  /** Whether the handler is called with the request message, instead of when the call opens. */
  readonly takesOneMessage: boolean;
  /** Whether the method's calls count against their connection's `callsInFlight`. */
  readonly isBounded: boolean;
  /** Whether the method's calls overtake those in their connection's queue. */
  isUrgent: boolean;
  /** Whether its handler cleans up after a cancellation. It must still respond, to release its memory. */
  cleansUp: boolean;
  /** What a call that waits for others takes beyond its request, unless it competes. */
  waitingBytes: number;
  readonly stats: MethodStats;
}

/** The counters of one method, for /metrics. */
export class MethodStats {
  started = 0;
  messagesReceived = 0;
  messagesSent = 0;
  /** The number of finished calls, indexed by status code. */
  readonly handled: number[] = new Array(17).fill(0);
}
