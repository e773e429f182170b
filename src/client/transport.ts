// The interfaces between the client and its gRPC transport: opening a connection, making a unary call, and
// opening a stream. Messages are opaque bytes at this level. rpc-transport.ts is the default implementation,
// and tests and embedded members supply others.
//
// A `Connection` is an established transport to one endpoint. `Connector.connect` resolves only once it is
// established, so a request that fails before then cannot have reached a server. caller.ts relies on this to
// retry writes safely.

import { type Clock, recognizeCopies } from "#base";
import type { StatusCode } from "#proto";

/** The address of an endpoint, and whether it uses TLS. */
export type Target =
  | {
      /** Marks an endpoint that is reached over TCP. */
      readonly kind: "tcp";
      /** The host name or IP address. */
      readonly host: string;
      /** The TCP port. */
      readonly port: number;
      /** Whether the connection uses TLS. */
      readonly tls: boolean;
    }
  | {
      /** Marks an endpoint that is a Unix socket. */
      readonly kind: "unix";
      /** The path of the socket. */
      readonly path: string;
      /** Whether the connection uses TLS. */
      readonly tls: boolean;
    };

/** The contents of one or more PEM files. */
export type Pem = string | Uint8Array | readonly (string | Uint8Array)[];

/** The TLS settings of a client. Certificates and keys are given as PEM contents, not as file names. */
export interface TlsOptions {
  /** The CA certificates that the server's certificate is verified against. Default: the system's CAs. */
  ca?: Pem | undefined;
  /** The client certificate, for servers that require mTLS. It must be given together with `key`. */
  cert?: Pem | undefined;
  /** The private key of `cert`. */
  key?: Pem | undefined;
  /**
   * Returns `ca`, `cert` and `key`, for certificates that are rotated at runtime. It is called for every new
   * connection, and the connection attempt fails if the result is unusable.
   */
  certificates?: (() => Pick<TlsOptions, "ca" | "cert" | "key">) | undefined;
  /** The passphrase of an encrypted `key`. */
  passphrase?: string | undefined;
  /** The name or IP address that the server's certificate must be valid for. Default: the endpoint's host. */
  serverName?: string | undefined;
  /** Accepts any server certificate. Anyone on the network path can then read and modify the traffic. */
  insecureSkipVerify?: boolean | undefined;
  /** The lowest TLS version. Default: Node's, which is TLS 1.2. */
  minVersion?: "TLSv1.2" | "TLSv1.3" | undefined;
  /** The highest TLS version. Default: Node's, which is TLS 1.3. */
  maxVersion?: "TLSv1.2" | "TLSv1.3" | undefined;
  /** The OpenSSL names of the allowed cipher suites, separated by colons. */
  ciphers?: string | undefined;
}

/** The failure of one call attempt or connection attempt, as a transport reports it. */
export class CallFailure extends Error {
  static {
    recognizeCopies(CallFailure, "CallFailure");
  }

  /** The name of the error's class. */
  override readonly name = "CallFailure";

  constructor(
    /** The gRPC status code. */
    readonly code: StatusCode,
    /** The unmodified message of the server or the transport. */
    readonly detail: string,
    /** True if the request certainly never reached a handler on a server. */
    readonly notSent = false,
    /**
     * A readable explanation of a failed connection attempt, such as "connection refused". Default: `detail`.
     */
    readonly reason = detail,
    /** True if the client's endpoint or certificates are wrong, so that waiting cannot help. */
    readonly isLasting = false,
  ) {
    super(detail);
  }
}

/** The settings of one attempt of a call, as a transport receives them. */
export interface CallSettings {
  /** The gRPC metadata to send with the request. */
  readonly metadata: Readonly<Record<string, string>>;
  /** The time left until the deadline, if there is one. */
  readonly timeoutMs?: number | undefined;
  /** Aborting this signal cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

/** Receives the messages of a stream, and then its end. Nothing is called after `onEnd`. */
export interface StreamObserver {
  /** The observer owns `message` and may keep it. */
  onMessage(message: Uint8Array): void;
  /** `failure` is undefined if the server closed the stream with the status OK. */
  onEnd(failure: CallFailure | undefined): void;
}

/** The sending half of a stream. */
export interface ClientStream {
  /** Sends one encoded request. */
  send(message: Uint8Array): void;
  /** Signals that no more requests follow. Responses may still arrive. */
  halfClose(): void;
  /** Cancels the stream without calling `onEnd`. */
  cancel(): void;
  /** Stops reading messages, so that flow control makes the server wait. */
  pause(): void;
  /** Continues to read messages after `pause`. */
  resume(): void;
}

/** An open connection to one endpoint. It carries encoded messages, and never retries. */
export interface Connection {
  /** Rejects with a `CallFailure`. */
  unary(path: string, request: Uint8Array, settings: CallSettings): Promise<Uint8Array>;
  /**
   * Rejects with a `CallFailure` if the stream cannot be opened, in which case the observer is never called.
   */
  stream(path: string, settings: CallSettings, observer: StreamObserver): Promise<ClientStream>;
  /** Closes the connection. Calls in flight fail. */
  close(): void;
  /**
   * When the last bytes arrived, on any clock. The client only checks whether the value changes. Without
   * `receivedAt` and `ping`, it leaves a silent connection to the transport's own keepalive.
   */
  readonly receivedAt?: number;
  /** Like `receivedAt`, but only for the bytes of responses, not for control frames. */
  readonly dataReceivedAt?: number;
  /** Sends an HTTP/2 ping. */
  ping?(): void;
}

/** The settings with which a `Connector` opens a connection. */
export interface ConnectSettings {
  /** How long the connection attempt may take, in milliseconds. */
  readonly timeoutMs: number;
  /** The certificates to use if the endpoint has TLS. */
  readonly tls?: TlsOptions | undefined;
  /** Sends a keepalive ping after this much silence. 0 or absent disables pings. */
  readonly keepaliveMs?: number | undefined;
  /** How long to wait for the response to a keepalive ping before the connection counts as lost. */
  readonly keepaliveTimeoutMs?: number | undefined;
  /** While this returns true, the keepalive should not close the connection, because a call has time left. */
  readonly suspendsKeepalive?: (() => boolean) | undefined;
  /** The size limit of a request, in bytes. */
  readonly maxSendBytes: number;
  /** The size limit of a response, in bytes. */
  readonly maxReceiveBytes: number;
  /** Aborting this signal cancels a connection attempt that is still in progress. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called once when an established connection accepts no more calls, for any reason other than `close()`.
   * @param isGraceful whether the server has sent a GOAWAY without an error
   */
  onLost(isGraceful?: boolean): void;
}

/** Opens connections. */
export interface Connector {
  /**
   * Resolves with an established connection, or rejects with a `CallFailure` (Unavailable) that gives the
   * cause.
   */
  connect(target: Target, settings: ConnectSettings): Promise<Connection>;
  /**
   * The timers of the client's health checks, which must not keep the process alive. A real transport supplies
   * real ones, or an application's fake timers would make its connections look silent. Default: the global ones.
   */
  readonly timers?: Pick<Clock, "clearTimer" | "setTimer">;
}
