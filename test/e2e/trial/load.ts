// A seeded load with every kind of entry that a client can cause, including requests that the cluster
// rejects. It keeps no model, because the trial is what checks the result.

import { setTimeout as sleep } from "node:timers/promises";
import { SeededRandom } from "#base";
import { type Client, compare, EtcdError, op } from "#client";
import { rpcpb } from "#proto";
import { freePort, referenceRelease } from "../../support/index.js";

/** Every value begins with this, so that a test can look for values in a report. */
export const SECRET = "s3cret";
const OPTIONS = { timeoutMs: 5000 };
const RETRY_PAUSE_MS = 50;

export class Load {
  /** The requests that got a response, successful or not. */
  count = 0;
  private readonly random: SeededRandom;
  private revision = 1;
  private readonly inFlight = new Set<Promise<unknown>>();
  private mayChangeUsers = true;

  /** @param keys the size of the key space, from which the number of retained revisions follows */
  constructor(
    private readonly client: Client,
    seed: number,
    private readonly keys: number,
  ) {
    this.random = new SeededRandom(seed);
  }

  /** Sends requests from several writers for as long as `goesOn` says. */
  async run(writers: number, goesOn: () => boolean): Promise<void> {
    const write = async (): Promise<void> => {
      while (goesOn()) {
        const request = this.tolerate(this.request());
        this.inFlight.add(request);
        await request;
        this.inFlight.delete(request);
      }
    };
    await Promise.all(Array.from({ length: writers }, write));
  }

  /** Sends the requests that are too disruptive to be frequent: a learner's life, and an alarm. */
  async rareRequests(): Promise<void> {
    const { cluster, maintenance } = this.client;
    // The learner never starts. Nothing listens on these ports of the loopback interface.
    const [first, second] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
    await this.tolerate(cluster.addAsLearner([first], OPTIONS));
    const list = await this.tolerate(cluster.list(OPTIONS));
    for (const { id } of list?.members.filter(({ isLearner }) => isLearner) ?? []) {
      // etcd 3.5 would then list the learner as a voter, which is a real difference.
      if (referenceRelease() !== "3.5") await this.tolerate(cluster.update(id, [second], OPTIONS));
      await this.tolerate(cluster.remove(id, OPTIONS));
    }
    const alarm = {
      action: rpcpb.AlarmRequest_AlarmAction.ACTIVATE,
      memberID: 1n,
      alarm: rpcpb.AlarmType.NOSPACE,
    };
    // A change of a user makes the requests in flight fail their authorization, which etcd 3.5 skips under the
    // alarm. That would be a real difference. So wait for the last change, and then for those requests.
    this.mayChangeUsers = false;
    await Promise.all(this.inFlight);
    await Promise.all(this.inFlight);
    await this.tolerate(this.client.call(rpcpb.Maintenance.method.alarm, alarm, OPTIONS));
    await this.tolerate(this.put());
    while ((await this.tolerate(maintenance.disarm(undefined, OPTIONS))) === undefined);
    this.mayChangeUsers = true;
  }

  private async tolerate<T>(request: Promise<T>): Promise<T | undefined> {
    try {
      const response = await request;
      this.count++;
      return response;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.retryable) await sleep(RETRY_PAUSE_MS);
      else this.count++;
      return undefined;
    }
  }

  private key(n = this.random.below(this.keys)): string {
    return `/load/${String(n).padStart(7, "0")}`;
  }

  private value(): string {
    const { random } = this;
    return `${SECRET}${random.below(4)}`.padEnd(random.below(4) === 0 ? random.below(1500) : 0, ".");
  }

  private leaseId(): bigint {
    return BigInt(1 + this.random.below(this.keys / 10));
  }

  private async put(): Promise<void> {
    const variants = [
      { lease: this.leaseId() },
      { lease: this.leaseId() },
      { ignoreLease: true },
      { ignoreValue: true },
    ];
    const options = variants[this.random.below(10)] ?? {};
    const value = "ignoreValue" in options ? "" : this.value();
    this.revision = (await this.client.kv.put(this.key(), value, { ...options, ...OPTIONS })).header.revision;
  }

  private request(): Promise<unknown> {
    const { random } = this;
    const { kv, lease } = this.client;
    const n = random.below(this.keys);
    if (random.below(this.keys) === 0) return kv.compact(Math.max(1, this.revision - this.keys), OPTIONS);
    const kind = random.below(100);
    if (kind < 50) return this.put();
    if (kind < 80) return this.txn(n);
    if (kind < 84) return kv.delete(this.key(n), OPTIONS);
    if (kind < 86)
      return kv.delete(this.key(n), { rangeEnd: this.key(n + random.below(6)), prevKv: true, ...OPTIONS });
    if (kind < 93) return lease.grant([1, 3, 100 + n][random.below(3)], { id: this.leaseId(), ...OPTIONS });
    if (kind < 97) return lease.revoke(this.leaseId(), OPTIONS);
    // Each change of a user makes the cluster reject the requests in flight, so large loads have fewer.
    return random.below(this.keys) < 300 && this.mayChangeUsers ? this.account() : this.put();
  }

  private txn(n: number): Promise<unknown> {
    const { random } = this;
    const [a, b, c] = [n, n + 1, n + 2].map((i) => this.key(i));
    const operator = (["=", "!=", "<", ">"] as const)[random.below(4)];
    const condition = [
      () => compare.version(a, operator, random.below(4)),
      () => compare.value(a, operator, this.value()),
      () => compare.modRevision(a, operator, Math.max(0, this.revision - random.below(this.keys))),
      () => compare.createRevision(a, operator, 0),
      () => compare.lease(a, operator, 0n),
    ][random.below(5)]();
    const nested = op.txn({
      compare: [compare.version(c, ">", 1)],
      success: [op.delete(c)],
      failure: [op.put(c, this.value())],
    });
    const success = [op.put(a, this.value()), op.put(b, this.value()), nested];
    const failure = [op.get(a), ...(random.below(2) === 0 ? [op.delete(b)] : [])];
    return this.client.kv.txn({ compare: [condition], success, failure }, OPTIONS);
  }

  private account(): Promise<unknown> {
    const { random } = this;
    const { auth } = this.client;
    const [user, role] = [`user${random.below(4)}`, `role${random.below(4)}`];
    const key = this.key(random.below(5));
    return [
      () => auth.addUser(user, undefined, OPTIONS),
      () => auth.addRole(role, OPTIONS),
      () => auth.grantRole(user, role, OPTIONS),
      () =>
        auth.grantPermission(role, (["read", "write", "readwrite"] as const)[random.below(3)], key, OPTIONS),
      () => auth.addUser(user, "password", OPTIONS),
      () => auth.changePassword(user, "another", OPTIONS),
      () => auth.revokeRole(user, role, OPTIONS),
      () => auth.revokePermission(role, key, OPTIONS),
      () => auth.deleteUser(user, OPTIONS),
      () => auth.deleteRole(role, OPTIONS),
    ][Math.min(random.below(10), random.below(14))]();
  }
}
