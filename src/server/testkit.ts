// Test helpers for this module. They run a real single-member server, with its WAL and database, on a disk in
// memory.

import { SimpleTokens, type TokenProvider } from "#auth";
import { type Clock, type Disk, Failure, NODE_CLOCK, SeededRandom, SILENT, utf8, WireWriter } from "#base";
import { type Bounds, defaultConfig, type EtcdConfig, type MemoryPlan } from "#config";
import { Ask, PeerHttpClient } from "#peer";
import { decodeRangeRequest, type LogOperation, messageBytes, Operation, type RpcError, rpcpb } from "#proto";
import { OutcomeCallbacks } from "#replica";
import { BboltBackend, MemoryDisk, type StorageBackend } from "#storage";
import { PasswordHasher } from "./auth/password-hash.js";
import { boot } from "./boot/boot.js";
import type { PeerLinks } from "./peers.js";
import { openServer, type Server } from "./server.js";

const CONFIG: EtcdConfig = {
  ...defaultConfig(),
  dataDir: "/d",
  heartbeatIntervalMs: 10,
  electionTimeoutMs: 100,
  backendBatchIntervalMs: 20,
};

/** The links of a cluster of one. */
const NO_PEERS: PeerLinks = {
  send: () => {},
  sendSnapshot: () => {},
  reaches: () => false,
  activeSince: () => undefined,
  updateMembers: () => {},
  clockOffsets: () => [],
  isDialed: () => false,
};

export interface LifeOptions {
  readonly memory?: MemoryPlan;
  readonly segmentBytes?: number;
  readonly leafCacheBytes?: number;
  readonly config?: Partial<EtcdConfig>;
  readonly clock?: Clock;
  readonly tokens?: TokenProvider;
  readonly slices?: Pick<Bounds, "sliceMs" | "stepKeys">;
}

/** A server from its start to its stop. */
export class Life {
  readonly fatal: unknown[] = [];

  private constructor(
    readonly server: Server,
    readonly backend: StorageBackend,
  ) {}

  static async begin(disk: Disk, options: LifeOptions = {}): Promise<Life> {
    const failure = new Failure();
    const random = new SeededRandom(1);
    const environment = {
      config: { ...CONFIG, ...options.config },
      clock: options.clock ?? NODE_CLOCK,
      random,
      logger: SILENT,
      failure,
      bounds: {
        walSegmentBytes: options.segmentBytes ?? 1 << 20,
        leafCacheBytes: options.leafCacheBytes,
        memory: options.memory,
        ...options.slices,
      },
    };
    const ask = new Ask(new PeerHttpClient(), SILENT);
    const booted = await boot({
      ...environment,
      ask,
      disk,
      openBackend: (directory) => BboltBackend.open({ disk, path: `${directory}/db`, inProcess: true }),
    });
    const tokens = options.tokens ?? new SimpleTokens((below) => random.below(below), 0);
    const passwords = new PasswordHasher(4);
    const server = await openServer(booted, { links: NO_PEERS, ask }, { tokens, passwords }, environment);
    const life = new Life(server, booted.origin.backend);
    failure.listen((error) => life.fatal.push(error));
    server.start({ flush: () => {} });
    await server.ready();
    return life;
  }

  put(key: string): Promise<RpcError | undefined> {
    return this.propose(Operation.Put, Operation.Put.encode({ key: utf8(key), value: utf8("v") }));
  }

  /** Resolves to the request's error, or to undefined if it succeeded. */
  propose(operation: LogOperation, body: Uint8Array): Promise<RpcError | undefined> {
    return new Promise((resolve) => {
      const waiter = new OutcomeCallbacks((outcome) => resolve(outcome.error), resolve);
      this.server.replica.propose(operation, body, waiter);
    });
  }

  has(key: string): boolean {
    const request = messageBytes(rpcpb.RangeRequestSchema, { key: utf8(key), countOnly: true });
    const out = new WireWriter(64);
    this.server.state.store.range(decodeRangeRequest(request), out);
    return out.length > 0;
  }
}

/** Starts and stops another server. Any work that began earlier and is not blocked has finished by then. */
export async function anotherLife(): Promise<void> {
  await (await Life.begin(new MemoryDisk())).server.stop();
}
