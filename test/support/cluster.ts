// A test cluster whose members are processes on the loopback interface: etcd-ts, the Go etcd, or a mix of
// both. They use free ports and temporary data directories. `destroy` kills every process and removes every
// directory.

import { readFileSync } from "node:fs";
import { Cluster as ClusterService, Maintenance } from "../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { type Outcome, TestClient } from "./client.js";
import { newMember, type ProcessKind, type ProcessMember } from "./member.js";
import { initialClusterOf, newPlaces, type TlsFiles, urlOf } from "./place.js";

const CHANGE_TIMEOUT_MS = 100_000;

export class TestCluster {
  readonly members: ProcessMember[] = [];
  /** The contents of the TLS files, as a client needs them. Undefined in a cluster without TLS. */
  readonly tls: TlsFiles | undefined;
  readonly #flags: readonly string[];
  readonly #tlsFiles: TlsFiles | undefined;
  /** Members that `exchange` has replaced. Their successors still use their directories. */
  readonly #retired: ProcessMember[] = [];
  #named = 0;

  private constructor(flags: readonly string[], tls: TlsFiles | undefined) {
    this.#flags = flags;
    this.#tlsFiles = tls;
    this.tls = tls && { ca: text(tls.ca), cert: text(tls.cert), key: text(tls.key) };
  }

  /**
   * Starts one member for each entry of `kinds`, all at once, and waits until they serve clients.
   * @param flags are passed to every member
   */
  static async start(
    kinds: readonly ProcessKind[],
    flags: readonly string[] = [],
    tls?: TlsFiles,
  ): Promise<TestCluster> {
    const cluster = new TestCluster(flags, tls);
    const places = await newPlaces(
      kinds.map(() => cluster.#newName()),
      tls,
    );
    for (const [i, place] of places.entries())
      cluster.members.push(newMember(kinds[i], flags, undefined, place));
    try {
      await Promise.all(cluster.members.map((member) => member.start()));
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
    return cluster;
  }

  get endpoints(): string[] {
    return this.members.map((member) => member.endpoint);
  }

  /** Adds a voter to the running cluster and starts it. @param via the member that gets the request */
  async add(kind: ProcessKind, via: ProcessMember = this.members[0]): Promise<ProcessMember> {
    const [place] = await newPlaces([this.#newName()], this.#tlsFiles);
    const client = new TestClient(via.endpoint, this.tls);
    try {
      const peerURLs = [urlOf(place, place.peerPort)];
      await change(() => client.unary(ClusterService.method.memberAdd, { peerURLs }));
    } finally {
      client.close();
    }
    const initialCluster = initialClusterOf([...this.members.map((member) => member.place), place]);
    const member = newMember(kind, this.#flags, undefined, { ...place, initialCluster, state: "existing" });
    this.members.push(member);
    return member.start();
  }

  /**
   * Stops a member and starts one of another kind in its place, on its data and with a new client port.
   * @param end SIGTERM or SIGKILL
   */
  async exchange(
    index: number,
    kind: ProcessKind,
    end: "stop" | "kill" = "stop",
    flags: readonly string[] = [],
  ): Promise<ProcessMember> {
    const old = this.members[index];
    await old[end]();
    const member = newMember(kind, this.#flags, old.dataDir, { ...old.place, clientPort: undefined });
    this.#retired.push(old);
    this.members[index] = member;
    return member.start(flags);
  }

  /**
   * Removes a member from the running cluster and destroys it. A leader first transfers leadership to `via`,
   * so that no call waits for an election.
   * @param via the member that gets the request
   */
  async remove(index: number, via: ProcessMember): Promise<void> {
    const [old] = this.members.splice(index, 1);
    const client = new TestClient(via.endpoint, this.tls);
    try {
      const { members } = await client.must(ClusterService.method.memberList, {});
      const idOf = (member: ProcessMember): bigint =>
        members.find(({ name }) => name === member.place.name)!.ID;
      const ID = idOf(old);
      const { leader } = await client.must(Maintenance.method.status, {});
      if (leader === ID && old.pid !== 0) await moveLeader(new TestClient(old.endpoint, this.tls), idOf(via));
      await change(() => client.unary(ClusterService.method.memberRemove, { ID }));
    } finally {
      client.close();
    }
    await old.destroy();
  }

  #newName(): string {
    return `m${++this.#named}`;
  }

  async destroy(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    await Promise.all([...this.members, ...this.#retired].map((member) => member.destroy()));
  }
}

const text = (file: string): string => readFileSync(file, "utf8");

async function moveLeader(client: TestClient, targetID: bigint): Promise<void> {
  await client.must(Maintenance.method.moveLeader, { targetID });
  client.close();
}

/** Retries a membership change, which a cluster rejects until its members have been connected for 5 s. */
async function change(attempt: () => Promise<Outcome<unknown>>): Promise<void> {
  const end = Date.now() + CHANGE_TIMEOUT_MS;
  for (;;) {
    const outcome = await attempt();
    if ("response" in outcome) return;
    if (outcome.message !== "etcdserver: unhealthy cluster" || Date.now() > end)
      throw new Error(outcome.message);
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}
