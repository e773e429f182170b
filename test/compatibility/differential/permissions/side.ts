// One of the two servers in the permission matrix, set up with the users, roles, keys and leases that it
// needs.

import { fromBinary } from "@bufbuild/protobuf";
import { rpcpb } from "#proto";
import type { MethodRow } from "#server";
import { newMember, type ProcessMember, type TargetName, TestClient } from "../../../support/index.js";
import { signToken } from "../../../support/tokens.js";
import type { Probe } from "./requests.js";

const AUTH = rpcpb.Auth.method;
const { permission, range } = {
  permission: { READ: 0, WRITE: 1, READWRITE: 2 },
  range: (key: string, rangeEnd: string) => ({
    key: Buffer.from(key, "latin1"),
    rangeEnd: Buffer.from(rangeEnd, "latin1"),
  }),
};

/** What the role of each user permits; all but the granted range [m, p) is more or less than that. */
const GRANTS: Readonly<Record<string, readonly (readonly [keyof typeof permission, string, string])[]>> = {
  nothing: [],
  exact: [["READWRITE", "m", "p"]],
  partial: [["READWRITE", "m", "n"]],
  superset: [["READWRITE", "a", "z"]],
  reader: [["READ", "m", "p"]],
  writer: [["WRITE", "m", "p"]],
  joined: [
    ["READWRITE", "m", "n"],
    ["READ", "n", "p"],
    ["WRITE", "n", "p"],
  ],
  open: [["READWRITE", "m", "\0"]],
  everything: [["READWRITE", "\0", "\0"]],
};

export const SECRET = "0123456789abcdef0123456789abcdef";

function tokenOf(username: string, revision: number, exp?: number): string {
  return signToken({ username, revision, ...(exp === undefined ? {} : { exp }) }, SECRET);
}

/** Tokens by the name of who sends them; undefined sends none. */
export type Identities = ReadonlyMap<string, string | undefined>;

function identitiesAt(revision: number): Identities {
  return new Map<string, string | undefined>([
    ["without a token", undefined],
    ["root", tokenOf("root", revision)],
    ...Object.keys(GRANTS).map((name) => [name, tokenOf(name, revision)] as const),
    ["revoked", tokenOf("revoked", revision)],
    ["unknown user", tokenOf("ghost", revision)],
    ["old token", tokenOf("exact", revision - 1)],
    ["expired token", tokenOf("exact", revision, 1_000_000_000)],
    ["no token at all", "garbage"],
  ]);
}

export class Side {
  readonly name: TargetName;
  identities: Identities = new Map();

  private constructor(
    private readonly member: ProcessMember,
    private readonly client: TestClient,
  ) {
    this.name = member.name;
  }

  /** @param keyFile holds SECRET */
  static async start(name: TargetName, keyFile: string): Promise<Side> {
    const options = `--auth-token=jwt,sign-method=HS256,priv-key=${keyFile}`;
    const member = newMember(name, [options, "--bcrypt-cost=4"]);
    await member.start();
    const client = new TestClient(member.endpoint);
    await client.ready();
    const side = new Side(member, client);
    await side.setUp();
    return side;
  }

  async stop(): Promise<void> {
    this.client.close();
    await this.member.destroy();
  }

  /** What became of a request, in one line: `permitted`, or the words of the refusal. */
  async ask(method: MethodRow, probe: Probe, identity: string): Promise<string> {
    const token = this.identities.get(identity);
    const options = token === undefined ? {} : { metadata: { token } };
    const path = `/${method.service}/${method.name}`;
    if (method.kind === "unary") {
      const outcome = await this.client.unaryBytes(path, probe.bytes, options);
      return "response" in outcome ? "permitted" : outcome.message;
    }
    const stream = this.client.streamBytes(path, options);
    stream.send(probe.bytes);
    if (method.kind === "serverStream") stream.halfClose();
    const item = await stream.next(10_000);
    stream.cancel();
    if (item === undefined) return "silence";
    if ("status" in item) return item.status.message;
    if (method.name !== "Watch" || method.service.startsWith("grpc.")) return "permitted";
    const { cancelReason } = fromBinary(rpcpb.WatchResponseSchema, item.message);
    return cancelReason.replace(/^.* desc = /, "") || "permitted";
  }

  /** Puts keys and leases back as they were. */
  async refill(): Promise<void> {
    const options = { metadata: { token: this.identities.get("root") ?? "" } };
    for (const ID of [1n, 2n])
      await this.client.unary(rpcpb.Lease.method.leaseGrant, { ID, TTL: 9000n }, options);
    const lease: Readonly<Record<string, bigint>> = { m: 1n, b: 2n };
    const success = ["b", "c", "m", "n", "o", "q"].map((key) => ({
      request: { case: "requestPut", value: { key: Buffer.from(key), lease: lease[key] ?? 0n } } as const,
    }));
    await this.client.must(rpcpb.KV.method.txn, { success }, options);
  }

  private async setUp(): Promise<void> {
    const { client } = this;
    await this.addUser("root", "root");
    for (const [name, grants] of Object.entries(GRANTS)) {
      await client.must(AUTH.roleAdd, { name });
      for (const [type, key, end] of grants)
        await client.must(AUTH.roleGrantPermission, {
          name,
          perm: { permType: permission[type], ...range(key, end) },
        });
      await this.addUser(name, name);
    }
    await this.addUser("revoked", "exact");
    await client.must(AUTH.userRevokeRole, { name: "revoked", role: "exact" });
    await client.must(AUTH.authEnable, {});
    this.identities = identitiesAt(await this.revision());
    await this.refill();
  }

  private async addUser(name: string, role: string): Promise<void> {
    await this.client.must(AUTH.userAdd, { name, password: "pw" });
    await this.client.must(AUTH.userGrantRole, { user: name, role });
  }

  private async revision(): Promise<number> {
    const { token } = await this.client.must(AUTH.authenticate, { name: "root", password: "pw" });
    const options = { metadata: { token } };
    return Number((await this.client.must(AUTH.authStatus, {}, options)).authRevision);
  }
}
