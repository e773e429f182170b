// Health checks for the TCP gateway, which forwards opaque bytes and so cannot judge a member from its
// responses. The check is a gRPC health request that requires a leader. A partitioned member rejects it, and
// a frozen one does not respond.

import { BACKGROUND_CLOCK, EMPTY_BYTES, errorCode, errorText } from "#base";
import { StatusCode } from "#proto";
import { ClientConnection, dial, type RpcStatusError } from "#rpc";

const HEALTH_CHECK_PATH = "/grpc.health.v1.Health/Check";
const HAS_LEADER = [["hasleader", "true"]] as const;
const CHECK_TIMEOUT_MS = 1500;
/** The status codes that mean that the member has no leader or is frozen. */
const UNHEALTHY_CODES: readonly StatusCode[] = [StatusCode.Unavailable, StatusCode.DeadlineExceeded];

export class MemberCheck {
  private connection: ClientConnection | undefined;
  /**
   * True if the member requires TLS or a client certificate that we lack. Checks then stop, because each
   * would add a line to its log.
   */
  private rejectsChecks = false;

  constructor(
    private readonly address: { readonly host: string; readonly port: number },
    private readonly isTls: boolean,
  ) {}

  /** Resolves to whether the member is healthy, or to undefined if it cannot be checked. */
  async canServe(): Promise<boolean | undefined> {
    const connection = await this.connect();
    if (!(connection instanceof ClientConnection)) return connection;
    const response = connection.unary(HEALTH_CHECK_PATH, EMPTY_BYTES, {
      metadata: HAS_LEADER,
      timeoutMs: CHECK_TIMEOUT_MS,
    });
    return response.then(
      () => true,
      ({ code }: RpcStatusError) => !connection.usable || !UNHEALTHY_CODES.includes(code),
    );
  }

  close(): void {
    this.connection?.close();
  }

  /** Returns the connection, false if connecting timed out, or undefined if the member cannot be checked. */
  private async connect(): Promise<ClientConnection | false | undefined> {
    const { address, isTls } = this;
    if (this.rejectsChecks) return undefined;
    if (this.connection?.usable === true) return this.connection;
    const tls = isTls ? { rejectUnauthorized: false } : undefined;
    try {
      this.connection = await dial({
        address,
        tls,
        connectTimeoutMs: CHECK_TIMEOUT_MS,
        clock: BACKGROUND_CLOCK,
      });
    } catch (error) {
      if (/timed out/.test(errorText(error))) return false;
      // A member that is down causes a system error such as ECONNREFUSED. Any other error means that it
      // rejected the handshake.
      this.rejectsChecks = !/^E[A-Z]+$/.test(errorCode((error as Error).cause) ?? "");
      return undefined;
    }
    this.connection.moveToBackground();
    return this.connection;
  }
}
