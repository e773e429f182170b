// A cluster of processes whose peer traffic passes through a FaultyNetwork. Members are known by their
// place: 0, 1, 2, and so on. A replacement has an empty directory, a new id and a new place.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { StatusCode } from "#proto";
import type { MemberEvent } from "#sim";
import { Cluster, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { FaultyNetwork } from "../../support/faulty-network.js";
import { freePort, newMember, type ProcessMember, type TargetName, TestClient } from "../../support/index.js";
import { StallableDisk } from "./stallable-disk.js";

const READY_MS = 30_000;

export interface FaultMember {
  readonly place: number;
  readonly process: ProcessMember;
  readonly client: TestClient;
  /** Where its files are, if the run has such disks. */
  readonly disk: StallableDisk | undefined;
  id: bigint;
  state: "up" | "down" | "paused" | "removed";
  /** The latest start, until the member serves. */
  starting: Promise<unknown>;
}

export class FaultCluster {
  readonly network = new FaultyNetwork();
  readonly members: FaultMember[] = [];
  /** For the checkers, which must know when a member began a new life. */
  readonly events: MemberEvent[] = [];
  private readonly urls: string[] = [];

  /** @param folder for the members' files; @param hasDisks whether each member has a disk that can stall */
  constructor(
    private readonly kind: TargetName,
    private readonly flags: readonly string[],
    private readonly folder: string,
    private readonly hasDisks: boolean,
  ) {}

  async start(count: number): Promise<void> {
    const places = [];
    for (let i = 0; i < count; i++) places.push(await this.newPlace());
    for (const place of places) this.members.push(await this.create(place, "new"));
    await this.ready();
  }

  /** Members that belong to the cluster, running or not. */
  get present(): FaultMember[] {
    return this.members.filter(({ state }) => state !== "removed");
  }

  get running(): FaultMember[] {
    return this.members.filter(({ state }) => state === "up");
  }

  /** The member that leads in the view of a majority, or any running one. */
  async leader(): Promise<FaultMember> {
    const votes = new Map<bigint, number>();
    for (const { client } of this.running) {
      const outcome = await client.unary(Maintenance.method.status, {}, { timeoutMs: 1000 });
      if ("response" in outcome)
        votes.set(outcome.response.leader, 1 + (votes.get(outcome.response.leader) ?? 0));
    }
    const [best] = [...votes].sort((a, b) => b[1] - a[1]);
    return this.running.find(({ id }) => id === best?.[0]) ?? this.running[0] ?? this.present[0];
  }

  /** @param how by SIGKILL, or by SIGTERM */
  async kill(member: FaultMember, how: "kill" | "stop" = "kill"): Promise<void> {
    this.checkAlive(member);
    member.state = "down";
    this.note(member, "crash");
    await member.process[how]();
  }

  /** Starts a member that is down. Its `starting` tells when it serves, which may need a majority. */
  restart(member: FaultMember): void {
    member.state = "up";
    this.note(member, "start");
    this.launch(member);
  }

  pause(member: FaultMember): void {
    this.checkAlive(member);
    member.state = "paused";
    process.kill(member.process.pid, "SIGSTOP");
  }

  resume(member: FaultMember): void {
    process.kill(member.process.pid, "SIGCONT");
    member.state = "up";
  }

  /** Removes a member for good and adds one with an empty directory. */
  async replace(member: FaultMember): Promise<void> {
    await this.kill(member);
    await this.change((client) =>
      client.unary(Cluster.method.memberRemove, { ID: member.id }, { timeoutMs: 8000 }),
    );
    member.state = "removed";
    this.urls[member.place] = "";
    const place = await this.newPlace();
    const peerURLs = [`http://127.0.0.1:${place.advertisedPeerPort}`];
    await this.change((client) => client.unary(Cluster.method.memberAdd, { peerURLs }, { timeoutMs: 8000 }));
    const added = await this.create(place, "existing");
    this.members.push(added);
    // A member that joins ends, as etcd's does, when none of the others answers, and the next fault may stop
    // them all.
    await added.starting;
  }

  /** Waits until every member serves, and learns the ids of new ones. */
  async ready(): Promise<void> {
    for (const member of this.present) {
      await member.starting;
      await member.client.ready(READY_MS);
      if (member.id !== 0n) continue;
      const { header } = await member.client.must(Maintenance.method.status, {});
      member.id = header?.memberId ?? 0n;
      this.network.name(member.place, member.id);
    }
  }

  /** Throws with the end of its log if a member has ended by itself. */
  checkAlive(member: FaultMember): void {
    if (member.state === "up" && member.process.hasEnded)
      throw new Error(`member ${member.place} has ended by itself:\n${member.process.log.slice(-3000)}`);
  }

  /** Ends everything. The members' files stay, and the ends of their logs beside them. */
  async destroy(): Promise<void> {
    for (const member of this.members) member.client.close();
    await Promise.all(this.members.map(({ process }) => process.kill()));
    for (const { place, process } of this.members)
      writeFileSync(join(this.folder, `m${place}.log`), process.log);
    await this.network.close();
  }

  /** Asks one member after another until the change is made, or turns out to have been made. */
  private async change(
    ask: (client: TestClient) => Promise<{ response: unknown } | { code: number; message: string }>,
  ): Promise<void> {
    let last = "";
    for (const until = performance.now() + READY_MS; performance.now() < until;) {
      for (const { client } of this.running) {
        const outcome = await ask(client);
        if ("response" in outcome) return;
        if (outcome.code === StatusCode.NotFound || /already exist/.test(outcome.message)) return;
        last = `${outcome.code} ${outcome.message}`;
      }
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
    throw new Error(`the members do not change: ${last}`);
  }

  private async newPlace(): Promise<{ name: string; peerPort: number; advertisedPeerPort: number }> {
    const peerPort = await freePort();
    const advertisedPeerPort = await this.network.add(peerPort);
    const name = `m${this.urls.length}`;
    this.urls.push(`${name}=http://127.0.0.1:${advertisedPeerPort}`);
    return { name, peerPort, advertisedPeerPort };
  }

  private async create(
    place: { name: string; peerPort: number; advertisedPeerPort: number },
    state: "new" | "existing",
  ): Promise<FaultMember> {
    const initialCluster = this.urls.filter((url) => url !== "").join(",");
    const folder = join(this.folder, place.name);
    mkdirSync(folder);
    const disk = this.hasDisks ? new StallableDisk(folder) : undefined;
    const dataDir = join(disk?.folder ?? folder, "data");
    const process = newMember(this.kind, this.flags, dataDir, { ...place, initialCluster, state });
    await process.reservePorts();
    const member: FaultMember = {
      place: this.members.length,
      process,
      client: new TestClient(process.endpoint),
      disk,
      id: 0n,
      state: "up",
      starting: Promise.resolve(),
    };
    this.launch(member);
    return member;
  }

  private launch(member: FaultMember): void {
    member.starting = member.process.start();
    // A start that a later fault interrupts fails; what counts is the last one, which `ready` awaits.
    member.starting.catch(() => {});
  }

  private note(member: FaultMember, kind: MemberEvent["kind"]): void {
    this.events.push({ time: performance.now(), member: member.place, kind, detail: "" });
  }
}
