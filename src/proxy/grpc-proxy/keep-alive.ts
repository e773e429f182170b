// Proxies a LeaseKeepAlive stream. Each request on the caller's stream becomes a separate call to the
// cluster, and each response is sent back as soon as it arrives.

import type { Client } from "#client";
import { rpcpb } from "#proto";
import type { CallObserver, ServerCall } from "#rpc";
import { forwarded } from "../call.js";
import { failAlike } from "./forward.js";

const PATH = `/${rpcpb.Lease.typeName}/LeaseKeepAlive`;

export class KeepAliveStream implements CallObserver {
  private pending = 0;
  private isHalfClosed = false;

  constructor(
    private readonly client: Client,
    private readonly call: ServerCall,
  ) {}

  onMessage(message: Uint8Array): void {
    this.pending++;
    this.renew(Buffer.from(message)).catch((error: unknown) => failAlike(this.call, error));
  }

  onHalfClose(): void {
    this.isHalfClosed = true;
    if (this.pending === 0) this.call.end();
  }

  private async renew(request: Uint8Array): Promise<void> {
    const options = { metadata: forwarded(this.call.metadata) };
    for await (const response of this.client.forwardStream(PATH, request, options)) this.call.send(response);
    this.pending--;
    if (this.isHalfClosed && this.pending === 0) this.call.end();
  }
}
