// Writes a seeded sequence of puts, transactions, range deletes, leases, users and roles, one at a time, and
// keeps a model of the state that they must produce. It also reads that state from a restored database.

import { fromBinary } from "@bufbuild/protobuf";
import type { SeededRandom } from "#base";
import { openDatabaseFile } from "#storage";
import { RoleSchema, UserSchema } from "../../../src/proto/gen/authpb/auth_pb.js";
import { Auth, KV, Lease, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { KeyValueSchema } from "../../../src/proto/gen/mvccpb/kv_pb.js";
import type { Outcome, TestClient } from "../../support/index.js";

export interface Content {
  /** By key: its value, the revision of its last change, and its lease. */
  readonly keys: Map<string, { value: string; revision: number; lease: bigint }>;
  readonly leases: Set<bigint>;
  /** By user: its roles. */
  readonly users: Map<string, string[]>;
  /** By role: the keys that it may read. */
  readonly roles: Map<string, string[]>;
}

/** The gRPC codes after which a request may or may not have been applied. */
const UNCERTAIN = [1, 2, 4, 14];
const KEYS = 40;
const bytes = (text: string): Uint8Array => Buffer.from(text);
const text = (data: Uint8Array): string => Buffer.from(data).toString();
const keyOf = (n: number): string => `k${String(n).padStart(2, "0")}`;

function emptyContent(): Content {
  return { keys: new Map(), leases: new Set(), users: new Map(), roles: new Map() };
}

export class ArchiveLoad {
  readonly model: Content = emptyContent();
  revision = 1;
  private compacted = 0;
  private count = 0;

  /** @param client the caller replaces it when its member is about to be killed */
  constructor(
    private readonly random: SeededRandom,
    public client: TestClient,
  ) {}

  step(): Promise<void> {
    const { put, txn, deleteRange, grant, revoke, addUser, compact } = this;
    const steps = [put, put, put, put, put, txn, txn, deleteRange, grant, revoke, addUser, compact];
    return steps[this.random.below(steps.length)].call(this);
  }

  async put(): Promise<void> {
    const [key, value] = [keyOf(this.random.below(KEYS)), `v${++this.count}`];
    const leases = [...this.model.leases];
    const lease = leases[this.random.below(2 * leases.length + 1)] ?? 0n;
    await this.change(() =>
      this.client.unary(KV.method.put, { key: bytes(key), value: bytes(value), lease }),
    );
    this.model.keys.set(key, { value, revision: this.revision, lease });
  }

  /** The hash that the running cluster computes for the current revision. */
  async hash(): Promise<number> {
    return (await this.retried(() => this.client.unary(Maintenance.method.hashKV, {}))).hash;
  }

  /** Waits for a leader, and returns the cluster's revision. */
  async currentRevision(): Promise<number> {
    const { header } = await this.retried(() => this.client.unary(KV.method.range, { key: bytes("k") }));
    return Number(header!.revision);
  }

  /** Moves one key to another if it exists, and otherwise creates it. */
  private async txn(): Promise<void> {
    const from = this.random.below(KEYS - 1);
    const [source, target, value] = [keyOf(from), keyOf(from + 1), `t${++this.count}`];
    const put = (key: string) => ({
      request: { case: "requestPut", value: { key: bytes(key), value: bytes(value) } } as const,
    });
    await this.change(() =>
      this.client.unary(KV.method.txn, {
        compare: [{ key: bytes(source), targetUnion: { case: "version", value: 0n } }],
        success: [put(source)],
        failure: [put(target), { request: { case: "requestDeleteRange", value: { key: bytes(source) } } }],
      }),
    );
    const { keys } = this.model;
    keys.set(keys.delete(source) ? target : source, { value, revision: this.revision, lease: 0n });
  }

  private deleteRange(): Promise<void> {
    const from = this.random.below(KEYS);
    const [key, end] = [keyOf(from), keyOf(from + 1 + this.random.below(5))];
    const gone = [...this.model.keys.keys()].filter((other) => other >= key && other < end);
    return this.remove(gone, () =>
      this.client.unary(KV.method.deleteRange, { key: bytes(key), rangeEnd: bytes(end) }),
    );
  }

  private async grant(): Promise<void> {
    const ID = BigInt(++this.count);
    await this.once(() => this.client.unary(Lease.method.leaseGrant, { ID, TTL: 86_400n }));
    this.model.leases.add(ID);
  }

  private async revoke(): Promise<void> {
    const [ID] = this.model.leases;
    if (!this.model.leases.delete(ID)) return;
    const gone = [...this.model.keys].filter(([, { lease }]) => lease === ID).map(([key]) => key);
    await this.remove(gone, () => this.client.unary(Lease.method.leaseRevoke, { ID }));
  }

  /** Adds a user with its own role, and keeps at most three users. */
  private async addUser(): Promise<void> {
    const { client, model } = this;
    const [user, role, key] = ["user", "role", "k"].map((prefix) => `${prefix}${++this.count}`);
    await this.once(() => client.unary(Auth.method.userAdd, { name: user, options: { noPassword: true } }));
    await this.once(() => client.unary(Auth.method.roleAdd, { name: role }));
    await this.once(() =>
      client.unary(Auth.method.roleGrantPermission, { name: role, perm: { key: bytes(key) } }),
    );
    await this.once(() => client.unary(Auth.method.userGrantRole, { user, role }));
    model.users.set(user, [role]);
    model.roles.set(role, [key]);
    if (model.users.size <= 3) return;
    const [name] = model.users.keys();
    await this.once(() => client.unary(Auth.method.userDelete, { name }));
    model.users.delete(name);
  }

  private async compact(): Promise<void> {
    const revision = this.revision - this.random.below(20);
    if (revision <= this.compacted) return;
    this.compacted = revision;
    await this.once(() =>
      this.client.unary(KV.method.compact, { revision: BigInt(revision), physical: true }),
    );
  }

  private async remove(keys: readonly string[], send: () => Promise<Outcome<unknown>>): Promise<void> {
    await (keys.length > 0 ? this.change(send) : this.once(send));
    for (const key of keys) this.model.keys.delete(key);
  }

  /** Sends a request that adds one revision. After an uncertain outcome, the revision tells if it did. */
  private async change(send: () => Promise<Outcome<unknown>>): Promise<void> {
    this.revision++;
    await this.retried(async () => {
      const outcome = await send();
      const isApplied = "response" in outcome || (await this.currentRevision()) === this.revision;
      return isApplied ? { response: undefined } : outcome;
    });
  }

  /** Sends a request whose repetition has no effect, although it may be rejected. */
  private async once(send: () => Promise<Outcome<unknown>>): Promise<void> {
    let attempts = 0;
    await this.retried(async () => {
      const outcome = await send();
      const wasApplied = attempts++ > 0 && "code" in outcome && !UNCERTAIN.includes(outcome.code);
      return wasApplied ? { response: undefined } : outcome;
    });
  }

  private async retried<T>(send: () => Promise<Outcome<T>>): Promise<T> {
    for (;;) {
      const outcome = await send();
      if ("response" in outcome) return outcome.response;
      if (!UNCERTAIN.includes(outcome.code)) throw new Error(outcome.message);
    }
  }
}

/** Reads the current state from the records of a database, without the server's code. */
export function contentOf(path: string): Content {
  const content = emptyContent();
  const file = openDatabaseFile(path);
  for (const { bucket, key, value } of file.records()) {
    if (bucket === "lease") content.leases.add(Buffer.from(key).readBigInt64BE());
    if (bucket === "authUsers") content.users.set(text(key), fromBinary(UserSchema, value).roles);
    if (bucket === "authRoles") {
      const { keyPermission } = fromBinary(RoleSchema, value);
      content.roles.set(
        text(key),
        keyPermission.map((permission) => text(permission.key)),
      );
    }
    if (bucket !== "key") continue;
    const kv = fromBinary(KeyValueSchema, value);
    // A tombstone has no version.
    if (kv.version === 0n) content.keys.delete(text(kv.key));
    else
      content.keys.set(text(kv.key), {
        value: text(kv.value),
        revision: Number(kv.modRevision),
        lease: kv.lease,
      });
  }
  file.close();
  return content;
}
