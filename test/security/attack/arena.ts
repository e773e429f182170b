// Starts the members under attack and an honest client, and measures both. The target is a single member or
// the leader of three. In a cluster, an election shows that the leader could not keep up with its heartbeats.

import { readFileSync } from "node:fs";
import { rpcpb } from "#proto";
import type { CallMetadata } from "#rpc";
import { newMember, type ProcessMember, TestClient, TestCluster } from "../../support/index.js";
import { freePort } from "../../support/ports.js";
import { Bystander } from "./bystander.js";
import { Member, type Size } from "./member.js";

const AUTH = rpcpb.Auth.method;
const MAINTENANCE = rpcpb.Maintenance.method;
const FLAGS = ["--quota-backend-bytes", String(4 << 30), "--auto-tls"];
/** How often the memory is looked at. */
const SAMPLE_MS = 100;

export interface Ground {
  readonly size: Size;
  readonly members: number;
  readonly isTls: boolean;
  /** Whether authentication is on. */
  readonly hasUsers: boolean;
}

export class Arena {
  readonly bystander: Bystander;
  /** The largest memory since `peak` was last set. */
  peakMb = 0;
  private readonly sampling: NodeJS.Timeout;

  private constructor(
    readonly member: Member,
    private readonly target: ProcessMember,
    token: CallMetadata,
    private readonly close: () => Promise<void>,
  ) {
    this.bystander = new Bystander(member.connectOptions, token);
    this.sampling = setInterval(() => {
      if (!target.hasEnded) this.peakMb = Math.max(this.peakMb, this.memoryMb);
    }, SAMPLE_MS);
  }

  static async start({ size, members, isTls, hasUsers }: Ground): Promise<Arena> {
    const { target, port, close } = members === 1 ? await startOne(isTls) : await startCluster(members);
    const metricsUrl = `http://${target.endpoint}/metrics`;
    const member = new Member({ port, isTls, pid: target.pid, size, metricsUrl });
    const token = hasUsers ? await addUsers(target.endpoint) : [];
    return new Arena(member, target, token, close);
  }

  async stop(): Promise<void> {
    clearInterval(this.sampling);
    this.bystander.stop();
    await this.close();
  }

  get hasEnded(): boolean {
    return this.target.hasEnded;
  }

  get log(): string {
    return this.target.log;
  }

  /**
   * The member's own memory. Pages of its database, which the kernel maps and takes back when it needs them,
   * do not count.
   */
  get memoryMb(): number {
    const status = readFileSync(`/proc/${this.target.pid}/status`, "utf8");
    return Number(/RssAnon:\s+(\d+)/.exec(status)?.[1]) / 1024;
  }

  /** Seconds of processor time that the member has taken, in the kernel's ticks of 10 ms. */
  get processorSeconds(): number {
    const fields = readFileSync(`/proc/${this.target.pid}/stat`, "utf8").split(") ")[1].split(" ");
    return (Number(fields[11]) + Number(fields[12])) / 100;
  }

  /** How many leaders the member has seen. */
  async leaders(): Promise<number> {
    const metrics = await (await fetch(this.member.metricsUrl)).text();
    return Number(/^etcd_server_leader_changes_seen_total (\d+)/m.exec(metrics)?.[1]);
  }
}

interface Started {
  readonly target: ProcessMember;
  readonly port: number;
  readonly close: () => Promise<void>;
}

async function startOne(isTls: boolean): Promise<Started> {
  const target = newMember("process", FLAGS);
  await target.reservePorts();
  const tlsPort = await freePort();
  await target.start(["--listen-client-urls", `http://${target.endpoint},https://127.0.0.1:${tlsPort}`]);
  const port = isTls ? tlsPort : Number(target.endpoint.split(":")[1]);
  return { target, port, close: () => target.destroy() };
}

async function startCluster(members: number): Promise<Started> {
  const cluster = await TestCluster.start(Array<"process">(members).fill("process"), FLAGS);
  const leads = await Promise.all(cluster.members.map(isLeader));
  const target = cluster.members[leads.indexOf(true)];
  return { target, port: Number(target.endpoint.split(":")[1]), close: () => cluster.destroy() };
}

async function isLeader({ endpoint }: ProcessMember): Promise<boolean> {
  const client = new TestClient(endpoint);
  const { header, leader } = await client.must(MAINTENANCE.status, {});
  client.close();
  return header?.memberId === leader;
}

/** Turns authentication on. @returns what root sends with its calls */
async function addUsers(endpoint: string): Promise<CallMetadata> {
  const client = new TestClient(endpoint);
  await client.must(AUTH.userAdd, { name: "root", password: "root" });
  await client.must(AUTH.userGrantRole, { user: "root", role: "root" });
  await client.must(AUTH.authEnable, {});
  const { token } = await client.must(AUTH.authenticate, { name: "root", password: "root" });
  client.close();
  return [["token", token]];
}
