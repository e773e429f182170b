// Three members with TLS and users, each a process, in which faults can be planted. What they send each other
// passes through proxies.

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "#client";
import { FaultyNetwork } from "../../support/faulty-network.js";
import {
  type EtcdProcess,
  etcdCommand,
  eventually,
  initialClusterOf,
  newMember,
  newPlaces,
  ownBin,
  type Place,
  type TargetName,
  urlOf,
} from "../../support/index.js";
import { Authority } from "../client/certificates.js";

export const USER = { username: "root", password: "secret" };
const HOST = "127.0.0.1";
const DAYS = 90;

type Flags = Readonly<Record<string, string | number>>;

interface Member {
  readonly place: Place;
  run?: EtcdProcess;
}

export interface DiagnosedClusterOptions {
  /** Of every member. */
  readonly flags?: Flags;
  /** What all members run. The default is etcd-ts. */
  readonly target?: TargetName;
  /** Works on the members' disks before they start. */
  readonly prepare?: (cluster: DiagnosedCluster) => void;
}

export interface RunOptions {
  /** Besides those of every start. */
  readonly flags?: Flags;
  /** A command that starts the rest of its arguments. */
  readonly wrapper?: readonly string[];
  /** Folder of the programs. */
  readonly bin?: string;
}

export class DiagnosedCluster {
  readonly folder = mkdtempSync(join(tmpdir(), "etcd-fault-"));
  readonly network = new FaultyNetwork((port) => this.dialer(port));
  private readonly members: Member[] = [];
  /** Where others reach the member that has a place. */
  private readonly peerPorts: number[] = [];
  private readonly ends: (() => unknown)[] = [];

  private constructor(
    readonly authority: Authority,
    private readonly options: DiagnosedClusterOptions,
  ) {}

  static async start(options: DiagnosedClusterOptions): Promise<DiagnosedCluster> {
    const cluster = new DiagnosedCluster(await Authority.create("faults", 400), options);
    try {
      await cluster.begin(options);
      return cluster;
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
  }

  private async begin({ prepare }: DiagnosedClusterOptions): Promise<void> {
    writeFileSync(this.file("ca.pem"), this.authority.cert);
    for (let i = 0; i < 3; i++) await this.addPlace();
    prepare?.(this);
    await Promise.all([0, 1, 2].map((place) => this.run(place)));
    const client = this.client({});
    await client.auth.addUser(USER.username, USER.password);
    await client.auth.grantRole(USER.username, "root");
    await client.auth.enable();
    client.close();
  }

  file(name: string): string {
    return join(this.folder, name);
  }

  /** Folder of a member's data. */
  diskOf(place: number): string {
    return this.file(`disk${place}`);
  }

  /** Where clients find the members that have a place. */
  get endpoints(): string[] {
    return this.members.map(({ place }) => urlOf(place, place.clientPort!));
  }

  client(user: object = USER): Client {
    return new Client({ endpoints: this.endpoints, tls: { ca: this.authority.cert }, ...user });
  }

  /** What a member needs to start. */
  private async addPlace(): Promise<number> {
    const place = this.members.length;
    mkdirSync(this.file(`m${place}`));
    mkdirSync(this.diskOf(place));
    await this.renew(place, "server", DAYS);
    await this.renew(place, "peer", DAYS);
    const [own] = await newPlaces([`m${place}`], true);
    this.peerPorts[place] ??= await this.network.add();
    this.network.lead(place, own.peerPort);
    const state = place < 3 ? "new" : "existing";
    this.members.push({ place: { ...own, advertisedPeerPort: this.peerPorts[place], state } });
    return place;
  }

  /** Adds a member that does not run yet. @returns its place */
  async add(options: { readonly learner?: boolean } = {}): Promise<number> {
    const place = await this.addPlace();
    await this.announce(place, options);
    return place;
  }

  /** Starts a member that was removed, without its data, as a new one. */
  async replace(place: number): Promise<void> {
    await this.stop(place);
    rmSync(join(this.diskOf(place), "data"), { recursive: true });
    await this.announce(place, {});
    await this.run(place, { flags: { "initial-cluster-state": "existing" } });
  }

  /** The cluster refuses changes of its members until they have been connected for some time. */
  private async announce(place: number, options: { readonly learner?: boolean }): Promise<void> {
    const peerUrl = `https://${HOST}:${this.peerPorts[place]}`;
    const client = this.client();
    await eventually("a member is added", () => client.cluster.add([peerUrl], options));
    client.close();
  }

  async idOf(place: number): Promise<bigint> {
    const client = this.client();
    const { members } = await client.cluster.list();
    client.close();
    return members.find(({ name }) => name === `m${place}`)!.id;
  }

  /** Forgets the last member. */
  async removePlace(): Promise<void> {
    const place = this.members.length - 1;
    await this.stop(place);
    this.network.lead(place, 0);
    this.members.pop();
    for (const folder of [this.file(`m${place}`), this.diskOf(place)]) rmSync(folder, { recursive: true });
  }

  /** Writes another certificate over that of a side. @param days until it ends */
  async renew(place: number, side: "server" | "peer", days: number = DAYS): Promise<void> {
    const { cert, key } = await this.authority.issue({ commonName: `m${place}`, ips: [HOST], days });
    writeFileSync(this.file(`m${place}/${side}.key`), key);
    writeFileSync(this.file(`m${place}/${side}.pem`), cert);
  }

  /** Starts or restarts a member, without waiting until it serves clients. */
  async launch(place: number, { flags, wrapper = [], bin }: RunOptions = {}): Promise<EtcdProcess> {
    await this.stop(place);
    const member = this.members[place];
    const folder = this.file(`m${place}`);
    const all: Flags = {
      "cert-file": join(folder, "server.pem"),
      "key-file": join(folder, "server.key"),
      "peer-cert-file": join(folder, "peer.pem"),
      "peer-key-file": join(folder, "peer.key"),
      "peer-trusted-ca-file": this.file("ca.pem"),
      "peer-client-cert-auth": "true",
      "bcrypt-cost": 4,
      ...this.options.flags,
      ...flags,
    };
    const args = Object.entries(all).map(([name, value]) => `--${name}=${value}`);
    const { target = "process" } = this.options;
    const command = [...wrapper, ...(bin ? [process.execPath, join(bin, "etcd")] : etcdCommand(target))];
    const initialCluster = initialClusterOf(this.members.map((one) => one.place));
    const dataDir = join(this.diskOf(place), "data");
    member.run = newMember({ command }, args, dataDir, { ...member.place, initialCluster }).launch();
    return member.run;
  }

  /** Starts or restarts a member, and waits until it serves clients. */
  async run(place: number, options: RunOptions = {}): Promise<void> {
    await (await this.launch(place, options)).ready();
  }

  pidOf(place: number): number {
    return this.members[place].run?.child.pid ?? 0;
  }

  async stop(place: number, signal?: NodeJS.Signals): Promise<void> {
    await this.members[place].run?.stop(signal);
  }

  /** Place of the member that leads. */
  async leader(): Promise<number> {
    const client = this.client();
    try {
      const { leader } = await client.maintenance.status();
      const { members } = await client.cluster.list();
      return Number(members.find(({ id }) => id === leader)?.name.slice(1));
    } finally {
      client.close();
    }
  }

  /** Cuts members off from the others, in both directions. */
  cutOff(...places: readonly number[]): void {
    this.network.cutOnly((from, to) => from !== to && (places.includes(from) || places.includes(to)));
  }

  /** Another build of the programs: the same with another name. */
  otherBuild(): string {
    const [root, copy] = [join(ownBin(), ".."), this.file("other")];
    for (const part of ["bin", "package.json", "dist/bundle"])
      cpSync(join(root, part), join(copy, part), { recursive: true });
    symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
    for (const name of readdirSync(join(copy, "dist/bundle")).filter((one) => one.endsWith(".js"))) {
      const path = join(copy, "dist/bundle", name);
      const code = readFileSync(path, "utf8");
      const build = readFileSync(join(root, "dist/.built"), "utf8").trim();
      if (code.includes(build)) writeFileSync(path, code.replaceAll(build, "0.0.9+other"));
    }
    return join(copy, "bin");
  }

  /**
   * Place of the member whose process has opened a connection from a port; -1: none. A connection of no
   * member passes a cut.
   */
  private dialer(port: number): number {
    const address = (one: number): string => `0100007F:${one.toString(16).toUpperCase().padStart(4, "0")}`;
    const pairs = this.peerPorts.map((proxy) => `: ${address(port)} ${address(proxy)} `);
    // Other connections may have the same port, also closed ones.
    const sockets = readFileSync("/proc/net/tcp", "utf8")
      .split("\n")
      .filter((line) => pairs.some((pair) => line.includes(pair)))
      .map((line) => `socket:[${line.trim().split(/\s+/)[9]}]`);
    return this.members.findIndex(
      ({ run }) => run !== undefined && sockets.some((socket) => hasOpen(run.child.pid!, socket)),
    );
  }

  /** Ends something else with the cluster. */
  onEnd(end: () => unknown): void {
    this.ends.push(end);
  }

  async destroy(): Promise<void> {
    await Promise.all(this.members.map(({ run }) => run?.stop("SIGKILL")));
    for (const end of this.ends.reverse()) await end();
    await this.network.close();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

function hasOpen(pid: number, file: string): boolean {
  const folder = `/proc/${pid}/fd`;
  try {
    return readdirSync(folder).some((name) => {
      try {
        return readlinkSync(join(folder, name)) === file;
      } catch {
        return false; // closed meanwhile
      }
    });
  } catch {
    return false; // it has ended
  }
}
