// A simulated network for clusters under test. It puts a TCP proxy in front of one port of each member.
// Members advertise the proxy's port, so all traffic passes through here and can be held back or reset.
// A cluster uses one network for peer traffic, and may use a second one for client traffic.
//
// Both members of a pair open connections, and messages travel in both directions on each. Cutting the link
// from A to B therefore holds back the bytes from A to B on all of those connections. The proxy learns who
// opened a connection from the X-Server-From header. Some requests, such as GET /version, lack it; their
// connections are blocked only if the member that they reach is partitioned from all others.

import { type AddressInfo, createServer, type Server, Socket } from "node:net";

/** How many bytes one direction of a connection buffers before it stops reading. */
const HELD_BYTES_MAX = 1 << 20;
/** Listen options for a free port. Without `exclusive`, the workers of `node:cluster` would all share it. */
const ANY_PORT = { host: "127.0.0.1", port: 0, exclusive: true } as const;
const SENDER = /x-server-from: ([0-9a-f]+)/i;

interface Endpoint {
  readonly server: Server;
  /** The member's real port. While it is 0, new connections are closed at once. */
  port: number;
  /** The member ID in hexadecimal, once it is known. */
  id: string;
}

/** Returns the indexes of the sender and the receiver. A connection's dialer can be slow to find. */
export type Direction = () => readonly [from: number, to: number];

export class ClusterNetwork {
  private readonly endpoints: Endpoint[] = [];
  private readonly connections = new Set<Connection>();
  /** The directions that are blocked, as "from>to". */
  protected readonly cuts = new Set<string>();

  /**
   * @param dialer returns the index of the member that connected from a given source port. It is needed with
   *   TLS, where the proxy cannot read the request headers.
   */
  constructor(readonly dialer: (port: number) => number = () => -1) {}

  /**
   * Starts the proxy for the next member on a free port.
   * @param port the member's real port, which can also be set later with `lead`
   * @returns the port that the member must advertise
   */
  async add(port = 0): Promise<number> {
    const index = this.endpoints.length;
    const server = createServer((socket) => this.accept(socket, index));
    this.endpoints.push({ server, port, id: "" });
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject).listen(ANY_PORT, resolve);
    });
    return (server.address() as AddressInfo).port;
  }

  /** Forwards new connections to another port of the member, or rejects them if `port` is 0. */
  lead(index: number, port: number): void {
    this.endpoints[index].port = port;
  }

  /** Records the ID of a member, so that the connections that it opens can be recognized. */
  name(index: number, memberId: bigint): void {
    this.endpoints[index].id = memberId.toString(16);
  }

  indexOf(id: string): number {
    return this.endpoints.findIndex((endpoint) => endpoint.id === id);
  }

  /** Replaces all cuts. Bytes that were held back in a direction that is now open are delivered. */
  cutOnly(isCut: (from: number, to: number) => boolean): void {
    this.cuts.clear();
    for (const from of this.endpoints.keys())
      for (const to of this.endpoints.keys()) if (isCut(from, to)) this.cuts.add(`${from}>${to}`);
    for (const connection of this.connections) connection.flush();
  }

  /** Resets all connections of a member, and returns how many there were. */
  reset(index: number): number {
    const broken = [...this.connections].filter(({ from, to }) => from === index || to === index);
    for (const connection of broken) connection.destroy();
    return broken.length;
  }

  private accept(socket: Socket, index: number): void {
    const { port } = this.endpoints[index];
    if (port === 0) {
      socket.destroy();
      return;
    }
    const connection = new Connection(this, socket, port, index);
    this.connections.add(connection);
    socket.once("close", () => this.connections.delete(connection));
  }

  isCut(direction: Direction): boolean {
    if (this.cuts.size === 0) return false;
    const [from, to] = direction();
    if (from >= 0 && to >= 0) return this.cuts.has(`${from}>${to}`);
    const index = from < 0 ? to : from;
    if (this.cuts.has(`${index}>${index}`)) return true;
    const others = [...this.endpoints.keys()].filter((other) => other !== index);
    return (
      others.length > 0 &&
      others.every((other) => this.cuts.has(from < 0 ? `${other}>${to}` : `${from}>${other}`))
    );
  }

  createFlow(source: Socket, target: Socket, direction: Direction): Flow {
    return new Flow(source, target, () => this.isCut(direction));
  }

  async close(): Promise<void> {
    for (const connection of this.connections) connection.destroy();
    await Promise.all(
      this.endpoints.map(({ server }) => new Promise<void>((resolve) => server.close(() => resolve()))),
    );
  }
}

class Connection {
  private readonly far = new Socket();
  private readonly there: Flow;
  private readonly back: Flow;
  private sender = "";
  private dialer: number | undefined;

  constructor(
    private readonly network: ClusterNetwork,
    private readonly near: Socket,
    port: number,
    readonly to: number,
  ) {
    // This listener comes first, because the sender decides whether the chunk may pass.
    near.on("data", (chunk: Buffer) => {
      if (this.sender === "" && isRequest(chunk))
        this.sender = SENDER.exec(chunk.toString("latin1"))?.[1] ?? "";
    });
    this.there = network.createFlow(near, this.far, () => [this.from, to]);
    this.back = network.createFlow(this.far, near, () => [to, this.from]);
    for (const socket of [near, this.far]) {
      socket.setNoDelay(true);
      socket.on("error", () => this.destroy());
    }
    this.far.connect(port, "127.0.0.1");
  }

  /** The index of the member that opened the connection, or -1 if it is unknown. */
  get from(): number {
    if (this.sender !== "") return this.network.indexOf(this.sender);
    this.dialer ??= this.network.dialer(this.near.remotePort ?? 0);
    return this.dialer;
  }

  flush(): void {
    this.there.flush();
    this.back.flush();
  }

  destroy(): void {
    this.near.destroy();
    this.far.destroy();
  }
}

/** Whether the bytes begin like an HTTP/1 request with the method GET, POST or PUT. */
function isRequest(chunk: Buffer): boolean {
  return chunk[0] === 0x47 || chunk[0] === 0x50;
}

/** One direction of a connection. It preserves the order of the bytes. */
export class Flow {
  private readonly held: Buffer[] = [];
  private heldBytes = 0;

  constructor(
    private readonly source: Socket,
    private readonly target: Socket,
    private readonly mustWait: (chunk: Buffer) => boolean,
  ) {
    source.on("data", (chunk: Buffer) => this.carry(chunk));
    source.on("close", () => this.end());
  }

  /** Forwards the chunks up to the first one that must wait. */
  flush(): void {
    while (this.held.length > 0) {
      if (this.mustWait(this.held[0])) return;
      const chunk = this.held.shift()!;
      this.heldBytes -= chunk.length;
      this.target.write(chunk);
    }
    this.source.resume();
  }

  protected carry(chunk: Buffer): void {
    this.held.push(chunk);
    this.heldBytes += chunk.length;
    if (this.heldBytes > HELD_BYTES_MAX) this.source.pause();
    this.flush();
  }

  protected end(): void {
    this.held.length = 0;
    // Bytes that were sent earlier may still be on their way to a slow reader.
    this.target.destroySoon();
  }
}
