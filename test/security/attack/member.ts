// Describes the target of an attack: the member's address, and how to connect to it with or without TLS.

import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { type ClientConnection, type ConnectOptions, dial } from "#rpc";
import { RawClient } from "../../compatibility/http2/raw-client.js";

export interface Size {
  /** Keys of 1 MiB under `big/`. */
  readonly bigKeys: number;
  /** Small keys under `many/`. */
  readonly manyKeys: number;
  /** Connections of an attacker who needs few. */
  readonly connections: number;
  /** Clients that read everything under `big/`, each. */
  readonly readers: number;
  /** Connections of an attacker who needs many. */
  readonly crowd: number;
  readonly snapshots: number;
  /** How long attacks without an end of their own last. */
  readonly floodMs: number;
}

/** What became of an attack. */
export interface Report {
  /** What the attackers got to see. */
  readonly saw: string;
  /**
   * For attackers that the member has to cut: how long each could go on, in milliseconds; Infinity for those
   * that were never cut.
   */
  readonly cutAfterMs?: readonly number[];
  /** The attack has stopped the member's process for a while. */
  readonly stoodStill?: boolean;
}

export type Attack = (member: Member) => Promise<Report>;

/** The test knows the server by its address alone. */
const ANY_CERTIFICATE = { rejectUnauthorized: false };
const RECEIVE_BYTES_MAX = 0x7fffffff;

export class Member {
  readonly host = "127.0.0.1";
  readonly port: number;
  readonly isTls: boolean;
  readonly pid: number;
  readonly size: Size;
  readonly metricsUrl: string;

  constructor(parts: Pick<Member, "port" | "isTls" | "pid" | "size" | "metricsUrl">) {
    this.port = parts.port;
    this.isTls = parts.isTls;
    this.pid = parts.pid;
    this.size = parts.size;
    this.metricsUrl = parts.metricsUrl;
  }

  get connectOptions(): ConnectOptions {
    const address = { host: this.host, port: this.port };
    const tls = this.isTls ? { tls: ANY_CERTIFICATE } : {};
    return { address, ...tls, maxReceiveBytes: RECEIVE_BYTES_MAX };
  }

  /** Runs `use` with a connection of its own. */
  async withConnection<T>(use: (connection: ClientConnection) => Promise<T>): Promise<T> {
    const connection = await dial(this.connectOptions);
    try {
      return await use(connection);
    } finally {
      connection.close();
    }
  }

  /** Runs `use` on several connections at once. */
  onEach<T>(count: number, use: (connection: ClientConnection) => Promise<T>): Promise<T[]> {
    return Promise.all(Array.from({ length: count }, () => this.withConnection(use)));
  }

  /** A connection on which nothing was said yet. */
  openSocket(): Socket {
    const { host, port } = this;
    return this.isTls
      ? connectTls({ host, port, ALPNProtocols: ["h2"], ...ANY_CERTIFICATE })
      : connect({ host, port });
  }

  /** Connections that speak HTTP/2 frame by frame. */
  rawClients(count: number, ...settings: [id: number, value: number][]): Promise<RawClient[]> {
    const { host, port, isTls } = this;
    const tls = isTls ? { tls: ANY_CERTIFICATE } : {};
    return Promise.all(
      Array.from({ length: count }, () => RawClient.open({ host, port, ...tls }, ...settings)),
    );
  }
}

/** What a call ended with: the size of its answer, or its error. */
export function outcome(connection: ClientConnection, path: string, message: Uint8Array): Promise<string> {
  return connection.unary(path, message, { timeoutMs: 120_000 }).then(
    (reply) => `${reply.length} bytes`,
    (error: Error) => error.message,
  );
}

export function summary(outcomes: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const one of outcomes) counts.set(one, (counts.get(one) ?? 0) + 1);
  return [...counts].map(([one, count]) => `${count} x ${one}`).join(", ");
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
