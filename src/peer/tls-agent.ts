// Connections to members over TLS. They are apart from http-client.ts because most clusters of one member never need Node's TLS.

import { type AgentOptions, Agent as HttpsAgent } from "node:https";
import type { Socket, TcpSocketConnectOpts } from "node:net";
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
    options: ConnectionOptions & Pick<TcpSocketConnectOpts, "localAddress" | "onread">,
  ): Socket {
    const { host, port, path, servername, timeout, localAddress, onread } = options;
    const address = { host, port, path, ...ADDRESSES.socketOptions };
    const all = { ...address, servername, timeout, localAddress, onread, ...this.tls() };
    return dialTls(all).setNoDelay(true);
  }
}
