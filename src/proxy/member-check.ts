// Health checks for the TCP gateway, which forwards opaque bytes and so cannot judge a member from its
// responses. The check is a gRPC health request that requires a leader. A partitioned member rejects it, and
// a frozen one does not respond. Endpoints seldom name their scheme, so the check finds out whether it needs TLS.
//
// The gateway has no certificate, so a member with mTLS rejects that request, and logs each attempt. Such a
// member gets an empty connection instead. A running member closes it without a warning in its log, whereas the
// kernel of a frozen one only accepts it.

import { once } from "node:events";
import { createConnection } from "node:net";
import { BACKGROUND_CLOCK, EMPTY_BYTES, errorCode, errorText, withDeadline } from "#base";
import { StatusCode } from "#proto";
import { ADDRESSES, type ClientConnection, dial, type RpcStatusError } from "#rpc";

const HEALTH_CHECK_PATH = "/grpc.health.v1.Health/Check";
const HAS_LEADER = [["hasleader", "true"]] as const;
const CHECK_TIMEOUT_MS = 1500;
/** How long a member that has rejected the request gets only empty connections. The rejection may be temporary. */
const REJECTED_MS = 600_000;

/** A member that is `down` refuses connections, or has just closed one. */
export type Health = "serving" | "down" | "leaderless" | "silent";

export class MemberCheck {
  private connection: ClientConnection | undefined;
  private rejectedAt = Number.NEGATIVE_INFINITY;
  private readonly closing = new AbortController();

  /** @param isTls whether to try TLS first */
  constructor(
    private readonly address: { readonly host: string; readonly port: number },
    private isTls: boolean,
  ) {}

  async health(): Promise<Health> {
    for (let rejections = 0; performance.now() - this.rejectedAt > REJECTED_MS;) {
      const health = await this.request();
      if (health !== "rejected") return health;
      this.isTls = !this.isTls;
      if (++rejections === 2) this.rejectedAt = performance.now();
    }
    const health = await this.connectAndClose();
    // The member may come back with other settings.
    if (health === "down") this.rejectedAt = Number.NEGATIVE_INFINITY;
    return health;
  }

  close(): void {
    this.closing.abort();
    this.connection?.close();
  }

  private async request(): Promise<Health | "rejected"> {
    if (this.closing.signal.aborted) return "down";
    try {
      if (this.connection?.usable !== true) this.connection = await this.connect();
    } catch (error) {
      return healthAfter(error);
    }
    const { connection } = this;
    const options = { metadata: HAS_LEADER, timeoutMs: CHECK_TIMEOUT_MS };
    return connection.unary(HEALTH_CHECK_PATH, EMPTY_BYTES, options).then(
      () => "serving",
      ({ code }: RpcStatusError) => {
        if (!connection.usable) return "down";
        if (code !== StatusCode.DeadlineExceeded)
          return code === StatusCode.Unavailable ? "leaderless" : "serving";
        // After a long outage, TCP would take minutes to retransmit on this connection.
        connection.close();
        return "silent";
      },
    );
  }

  private async connect(): Promise<ClientConnection> {
    const connection = await dial({
      address: this.address,
      tls: this.isTls ? { rejectUnauthorized: false } : undefined,
      connectTimeoutMs: CHECK_TIMEOUT_MS,
      clock: BACKGROUND_CLOCK,
      signal: this.closing.signal,
    });
    connection.moveToBackground();
    return connection;
  }

  private async connectAndClose(): Promise<Health> {
    const socket = createConnection({ ...this.address, ...ADDRESSES.socketOptions }).unref();
    const closed = once(socket.end().resume(), "close").then(
      (): Health => "serving",
      (error: unknown): Health => (healthAfter(error) === "silent" ? "silent" : "down"),
    );
    const health = await withDeadline(closed, BACKGROUND_CLOCK, CHECK_TIMEOUT_MS, (): Health => "silent");
    socket.destroy();
    return health;
  }
}

/** Interprets the failure of a connection attempt. */
function healthAfter(error: unknown): Health | "rejected" {
  const code = errorCode(error) ?? errorCode((error as Error).cause) ?? "";
  if (/timed out/.test(errorText(error)) || /^E(HOST|NET)UNREACH$/.test(code)) return "silent";
  // A member ends a handshake with an alert, a reset, a GOAWAY, or by closing the connection.
  return /^$|^(ECONNRESET|EPIPE|EPROTO|ERR_SSL_)/.test(code) ? "rejected" : "down";
}
