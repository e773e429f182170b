// A cluster inside this process, for tests of programs that use etcd: real members, which talk over real sockets. All traffic passes
// through proxies, so that a member can freeze or be cut off while the process goes on. What a killed member had synced is there when it
// starts again.

import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sleep } from "#base";
import type { Client, ClientConfig } from "#client";
import { ConfigError } from "#config";
import { ZapShapedLogger } from "#observability";
import { NODE_CLOCK } from "#rpc";
import { MemoryDisk } from "#storage";
import { ANY_PORT, ClusterNetwork } from "./cluster-network.js";
import type { EtcdSettings } from "./config.js";
import { checkNames, type EmbedOptions, type Names } from "./embed-options.js";
import type { Member } from "./member.js";
import { OpenClients } from "./open-clients.js";

export interface ClusterOptions {
  /** Keeps everything in memory. Default: in a temporary folder that `stop` removes. */
  readonly memory?: boolean;
  /** Settings of every member, such as `electionTimeoutMs`. Names, URLs and folders are the cluster's own. */
  readonly settings?: Omit<EtcdSettings, OwnSettings>;
}

const CLUSTER_OPTIONS: Names<ClusterOptions> = { memory: true, settings: true };

type OwnSettings =
  | ("name" | "dataDir" | "walDir" | "logOutputs" | "initialCluster" | "initialClusterState")
  | ("listenClientUrls" | "listenPeerUrls" | "advertiseClientUrls" | "initialAdvertisePeerUrls");

/** Pause between two looks at who leads. */
const LEADER_LOOK_MS = 20;

/** A member that serves clients. */
interface RunningMember {
  readonly member: Member;
  stop(): Promise<void>;
}

type StartMember = (settings: EtcdSettings, options: EmbedOptions) => Promise<RunningMember>;

class Place {
  disk = new MemoryDisk();
  server: RunningMember | undefined;
  /** Ends a start that waits for other members. */
  start = new AbortController();
  /** Ends the log of the present server. */
  silence = (): void => {};
  isFrozen = false;
  /** Killed: what is left of its server must not reach the others any more. */
  isDown = false;
  /** The end of a server that was killed, or of a start: until then its files are in use. */
  ending: Promise<unknown> = Promise.resolve();

  constructor(
    readonly settings: EtcdSettings,
    readonly endpoint: string,
  ) {}
}

/** Members are known by their numbers, from 0. */
export class EtcdCluster implements AsyncDisposable {
  private readonly peers = new ClusterNetwork();
  private readonly outside = new ClusterNetwork();
  private readonly places: Place[] = [];
  private readonly clients = new OpenClients();
  private groups: readonly (readonly number[])[] = [];
  private isOver = false;

  private constructor(
    private readonly options: ClusterOptions,
    /** Where the members' data is; "" in memory. */
    readonly folder: string,
    private readonly startMember: StartMember,
  ) {}

  static async start(count: number, options: ClusterOptions, startMember: StartMember): Promise<EtcdCluster> {
    checkNames(options, CLUSTER_OPTIONS, "Etcd.cluster");
    if (!Number.isSafeInteger(count) || count < 1)
      throw new ConfigError(`a cluster has a number of members, such as 3, not ${count}`);
    const folder = options.memory === true ? "" : await mkdtemp(join(tmpdir(), "etcd-cluster-"));
    const cluster = new EtcdCluster(options, folder, startMember);
    try {
      await cluster.prepare(count);
      await Promise.all(cluster.places.map((_, i) => cluster.restart(i)));
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** Where clients find the members, in the order of their numbers. */
  get endpoints(): string[] {
    return this.places.map(({ endpoint }) => endpoint);
  }

  /** A client of all members. It is closed with the cluster. */
  client(config: Partial<ClientConfig> = {}): Client {
    return this.clients.create({ endpoints: this.endpoints, ...config });
  }

  /** The number of the member that a majority follows and can reach. Waits until there is one. */
  async leader(): Promise<number> {
    for (;;) {
      if (this.isOver) throw new Error("the cluster was stopped before a majority followed a leader");
      const votes = this.places.map(voteOf);
      const leader = votes.findIndex((vote, i) => {
        const followers = votes.filter((other, j) => other?.leader === vote?.id && this.isTogether(i, j));
        return vote !== undefined && followers.length > votes.length / 2;
      });
      if (leader >= 0) return leader;
      await sleep(NODE_CLOCK, LEADER_LOOK_MS);
    }
  }

  /** Ends a member without a goodbye, as SIGKILL or a power failure does. A `restart` that is under way rejects. */
  async kill(i: number): Promise<void> {
    const place = this.placeOf(i);
    const { server } = place;
    place.server = undefined;
    place.start.abort(new Error(`member ${i} was killed before it served`));
    place.silence();
    place.isDown = true;
    this.connect();
    for (const network of [this.peers, this.outside]) {
      network.lead(i, 0);
      network.reset(i);
    }
    // In memory the old server keeps a copy to itself. From now on nothing that it does can be seen.
    place.disk = place.disk.clone();
    if (server !== undefined) place.ending = server.stop();
  }

  /** Starts a member that was killed, or one that runs anew. Resolves once it serves clients, for which a majority must have been started. */
  async restart(i: number): Promise<void> {
    const place = this.placeOf(i);
    place.start.abort(new Error(`member ${i} was started again before it served`));
    place.start = new AbortController();
    const { signal } = place.start;
    this.thaw(i);
    if (place.server !== undefined) place.ending = place.server.stop();
    // A kill from now on is that of the server that is being started.
    place.server = undefined;
    await place.ending;
    const [peerPort, clientPort] = await freePorts(2);
    signal.throwIfAborted();
    this.peers.reset(i);
    place.isDown = false;
    this.connect();
    const { memory, settings } = this.options;
    const logger = this.loggerOf(place);
    this.peers.lead(i, peerPort);
    this.outside.lead(i, clientPort);
    const own = {
      ...place.settings,
      listenPeerUrls: [`http://127.0.0.1:${peerPort}`],
      listenClientUrls: [`http://127.0.0.1:${clientPort}`],
    };
    const options = { memory, memoryDisk: place.disk, logger, signal };
    const starting = this.startMember({ ...settings, ...own }, options);
    place.ending = starting.catch(() => {});
    place.server = await starting;
    this.peers.name(i, place.server.member.cluster.localId);
  }

  /** Stops a member as SIGSTOP does: its connections stay open, and nothing answers until `thaw`. */
  freeze(i: number): void {
    this.placeOf(i).isFrozen = true;
    this.connect();
  }

  /** Lets a frozen member go on. What was sent to it arrives now. */
  thaw(i: number): void {
    this.placeOf(i).isFrozen = false;
    this.connect();
  }

  /** Cuts the network between groups of members: `partition([0])` cuts member 0 off from the others. Clients reach every member. */
  partition(...groups: readonly (readonly number[])[]): void {
    for (const group of groups) {
      if (!Array.isArray(group))
        throw new ConfigError(`a group is a list of members, such as [0], not ${group}`);
      for (const i of group) this.placeOf(i);
    }
    this.groups = groups;
    this.connect();
  }

  /** Ends the partition. */
  heal(): void {
    this.groups = [];
    this.connect();
  }

  /** Closes the clients, stops all members and removes their data. */
  async stop(): Promise<void> {
    this.isOver = true;
    this.clients.closeAll();
    await Promise.all(this.places.map((_, i) => this.kill(i)));
    await Promise.all(this.places.map(({ ending }) => ending));
    await Promise.all([this.peers.close(), this.outside.close()]);
    if (this.folder !== "") await rm(this.folder, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  private async prepare(count: number): Promise<void> {
    const urls: string[] = [];
    for (let i = 0; i < count; i++) urls.push(`http://127.0.0.1:${await this.peers.add()}`);
    const initialCluster = urls.map((url, i) => `m${i}=${url}`).join(",");
    for (const [i, url] of urls.entries()) {
      const endpoint = `http://127.0.0.1:${await this.outside.add()}`;
      const settings = {
        name: `m${i}`,
        dataDir: this.folder === "" ? "" : join(this.folder, `m${i}`),
        initialAdvertisePeerUrls: [url],
        advertiseClientUrls: [endpoint],
        initialCluster,
      };
      this.places.push(new Place(settings, endpoint));
    }
  }

  /** The log of a server until it is killed: what it complains of then is of no use. */
  private loggerOf(place: Place): ZapShapedLogger {
    const { logLevel = "error", logFormat = "json" } = this.options.settings ?? {};
    let isOver = false;
    place.silence = () => {
      isOver = true;
    };
    const write = (line: string): void => {
      if (!isOver) process.stderr.write(line);
    };
    return new ZapShapedLogger(logLevel, logFormat, { write });
  }

  /** Gives both networks the state of the members. */
  private connect(): void {
    const isOff = (i: number): boolean => this.places[i].isFrozen || this.places[i].isDown;
    this.outside.cutOnly((from, to) => from === to && isOff(to));
    this.peers.cutOnly((from, to) => isOff(from) || isOff(to) || !this.isTogether(from, to));
  }

  private isTogether(a: number, b: number): boolean {
    const groupOf = (i: number): number => this.groups.findIndex((group) => group.includes(i));
    return groupOf(a) === groupOf(b);
  }

  private placeOf(i: number): Place {
    const place = this.places[i];
    if (place === undefined)
      throw new RangeError(`there is no member ${i}; the cluster has 0 to ${this.places.length - 1}`);
    return place;
  }
}

/** Who a member is and whom it follows; undefined if it does not run. No client could ask that once the cluster has users. */
function voteOf({ server, isFrozen }: Place): { id: bigint; leader: bigint } | undefined {
  if (server === undefined || isFrozen || server.member.isStopped) return undefined;
  const { cluster, leader } = server.member;
  return { id: cluster.localId, leader };
}

/** Ports that nothing uses at the moment. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(ANY_PORT));
  const ports: number[] = [];
  for (const server of servers) {
    if (!server.listening) await once(server, "listening");
    ports.push((server.address() as AddressInfo).port);
  }
  for (const server of servers) server.close();
  return ports;
}
