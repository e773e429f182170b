// A server with authentication on and a few users: this project's, or a copy of it with planted bugs.

import type { DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import { rpcpb } from "#proto";
import { newMember, type ProcessMember, TestClient } from "../../support/index.js";
import { signToken } from "../../support/tokens.js";

const AUTH = rpcpb.Auth.method;

/** What the users may do with the keys [m, p). */
const USERS: Readonly<Record<string, number>> = { reader: 0, writer: 1, both: 2 };

export class Victim {
  private readonly client: TestClient;
  /** Of users and roles, when it was last asked for. */
  private revision = 0;

  private constructor(
    private readonly member: ProcessMember,
    private readonly secret: string,
  ) {
    this.client = new TestClient(member.endpoint);
  }

  /** @param launcher the program `etcd`; @param keyFile holds `secret`, with which tokens are signed */
  static async start(launcher: string, keyFile: string, secret: string): Promise<Victim> {
    const options = `--auth-token=jwt,sign-method=HS256,priv-key=${keyFile}`;
    const member = await newMember({ command: [process.execPath, launcher] }, [options]).start();
    const victim = new Victim(member, secret);
    await victim.setUp();
    return victim;
  }

  async stop(): Promise<void> {
    this.client.close();
    await this.member.destroy();
  }

  /** `permitted`, or the words of the refusal. @param user "" sends no token */
  async ask<D extends DescMethodUnary>(
    user: string,
    method: D,
    request: MessageInitShape<D["input"]>,
  ): Promise<string> {
    const metadata: Record<string, string> = user === "" ? {} : { token: this.tokenOf(user) };
    return this.askWith(metadata, method, request);
  }

  async askWith<D extends DescMethodUnary>(
    metadata: Readonly<Record<string, string>>,
    method: D,
    request: MessageInitShape<D["input"]>,
  ): Promise<string> {
    const outcome = await this.client.unary(method, request, { metadata });
    return "response" in outcome ? "permitted" : outcome.message;
  }

  /** The first answer to a watch: `permitted`, or why there is none. */
  async watch(user: string, key: string, rangeEnd: string): Promise<string> {
    const stream = this.client.bidi(rpcpb.Watch.method.watch, { metadata: { token: this.tokenOf(user) } });
    const value = { key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
    stream.send({ requestUnion: { case: "createRequest", value } });
    const { cancelReason } = await stream.message();
    stream.cancel();
    return cancelReason || "permitted";
  }

  tokenOf(username: string): string {
    return this.sign({ username });
  }

  /** A token of the present revision, if the claims name no other. */
  sign(claims: Readonly<Record<string, unknown>>): string {
    return signToken({ revision: this.revision, ...claims }, this.secret);
  }

  async refreshRevision(): Promise<void> {
    this.revision = Number((await this.client.must(AUTH.authStatus, {})).authRevision);
  }

  private async setUp(): Promise<void> {
    const { client } = this;
    await client.ready();
    await client.must(AUTH.userAdd, { name: "root", options: { noPassword: true } });
    await client.must(AUTH.userGrantRole, { user: "root", role: "root" });
    for (const [name, permType] of Object.entries(USERS)) {
      const perm = { permType, key: Buffer.from("m"), rangeEnd: Buffer.from("p") };
      await client.must(AUTH.roleAdd, { name });
      await client.must(AUTH.roleGrantPermission, { name, perm });
      await client.must(AUTH.userAdd, { name, options: { noPassword: true } });
      await client.must(AUTH.userGrantRole, { user: name, role: name });
    }
    await client.must(rpcpb.Lease.method.leaseGrant, { ID: 1n, TTL: 9000n });
    await client.must(rpcpb.KV.method.put, { key: Buffer.from("secret"), lease: 1n });
    await client.must(AUTH.authEnable, {});
    await this.refreshRevision();
  }
}
