// A TCP load balancer with one backend, whose connections can stop forwarding without being closed.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
/** The HTTP/2 frames SETTINGS and PING, which an HTTP/2 proxy acknowledges without its backend. */
const CONNECTION_FRAMES = [4, 6];

/** What a connection forwards. The rest is held back. */
export type Mode = "everything" | "pings" | "nothing";

export class Relay {
  /** How many connections were accepted. */
  accepted = 0;
  /** How many connections the backend has closed. */
  closedByBackend = 0;
  private modeOfNew: Mode = "everything";
  private readonly connections = new Map<Socket, (mode: Mode) => void>();
  private readonly server = createServer((socket) => this.accept(socket));

  private constructor(private readonly backendPort: number) {}

  static async to(endpoint: string): Promise<Relay> {
    const relay = new Relay(Number(endpoint.split(":").at(-1)));
    await once(relay.server.listen(0, "127.0.0.1"), "listening");
    return relay;
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Sets what the open connections forward, and what later ones do. */
  forward(open: Mode, later: Mode): void {
    this.modeOfNew = later;
    for (const setMode of this.connections.values()) setMode(open);
  }

  close(): void {
    for (const socket of this.connections.keys()) socket.destroy();
    this.server.close();
  }

  private accept(front: Socket): void {
    this.accepted++;
    const back = connect(this.backendPort, "127.0.0.1");
    let mode = this.modeOfNew;
    let input = Buffer.alloc(0);
    let isPreface = true;
    const [requests, responses]: Buffer[][] = [[], []];
    const release = (): void => {
      if (mode === "everything") for (const frame of requests.splice(0)) back.write(frame);
      if (mode !== "nothing") for (const chunk of responses.splice(0)) front.write(chunk);
    };
    front.on("data", (chunk: Buffer) => {
      input = Buffer.concat([input, chunk]);
      while (input.length >= FRAME_HEADER_BYTES) {
        const length = isPreface ? PREFACE_BYTES : FRAME_HEADER_BYTES + input.readUIntBE(0, 3);
        if (input.length < length) break;
        const frame = input.subarray(0, length);
        if (mode === "pings" && (isPreface || CONNECTION_FRAMES.includes(frame[3]))) back.write(frame);
        else requests.push(frame);
        input = input.subarray(length);
        isPreface = false;
      }
      release();
    });
    back.on("data", (chunk: Buffer) => {
      responses.push(chunk);
      release();
    });
    back.on("end", () => this.closedByBackend++);
    for (const socket of [front, back]) {
      socket.setNoDelay(true);
      socket.on("error", () => socket.destroy());
      socket.on("close", () => {
        front.destroy();
        back.destroy();
      });
    }
    this.connections.set(front, (next) => {
      mode = next;
      release();
    });
  }
}
