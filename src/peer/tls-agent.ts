// The HTTPS agent for connections to peers, which fetches the current TLS settings for each new connection.
// It is separate from http-client.ts because most single-member clusters never need to load Node's TLS.

import { type AgentOptions, Agent as HttpsAgent } from "node:https";
import type { Socket, TcpNetConnectOpts } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { ADDRESSES, type DialOptions, dialTls } from "#rpc";

export class TlsAgent extends HttpsAgent {
  constructor(
    private readonly tls: () => DialOptions,
    options: AgentOptions,
  ) {
    super(options);
  }

  override createConnection(
    options: ConnectionOptions & Pick<TcpNetConnectOpts, "family" | "localAddress" | "onread">,
  ): Socket {
    const { host, port, path, servername, timeout, family, localAddress, onread } = options;
    const address = { host, port, path, ...ADDRESSES.socketOptions };
    const all = { ...address, servername, timeout, family, localAddress, onread, ...this.tls() };
    return dialTls(all).setNoDelay(true);
  }
}
