// The clients of one cluster. They write to each of its machines in turn, read what each of them serves, and
// report both to the ledger.

import { METHODS, pathOf } from "#server";
import { METHOD_NAMES } from "../caller.js";
import { SimUnaryCall } from "../calls.js";
import { EventKind } from "../event-queue.js";
import type { Op, RangeResult, Result } from "../history.js";
import type { Life } from "../life.js";
import { encodeRequest } from "../requests.js";
import { decodeResult } from "../results.js";
import { PLAIN_RANGE } from "../workload.js";
import type { World } from "../world.js";
import { includes, type Ledger, type Write } from "./ledger.js";
import type { Machine } from "./machine.js";

const WRITE_MS = 400;
const PUT = {
  type: "put",
  value: "",
  lease: 0n,
  prevKv: false,
  ignoreValue: false,
  ignoreLease: false,
} as const;
const ALL = { ...PLAIN_RANGE, key: "\0", rangeEnd: "\0", serializable: true, keysOnly: true };

export class Clients {
  /** When the last write that each machine has acknowledged was sent. */
  readonly acknowledgedAt = new Map<Machine, number>();
  /** The machines whose writes the manual does not promise to keep at the moment. */
  readonly atRisk = new Set<Machine>();
  /** Called when a machine serves a state without the last write that it has served from the same volume. */
  onDropped: (machine: Machine, write: Write) => void = () => {};
  /** The keys of all writes that were sent. */
  readonly sent: string[] = [];
  /** Those that were not acknowledged in the term in which they were sent. Two leaders may have logged them. */
  readonly late = new Set<string>();
  private readonly seen = new WeakMap<Life, { readonly last: Write; readonly revision: number }>();

  constructor(
    private readonly world: World,
    private readonly ledger: Ledger,
    private readonly machines: readonly Machine[],
    private readonly prefix: string,
  ) {}

  start(): void {
    this.world.after(WRITE_MS, EventKind.Client, () => this.start());
    const serving = this.machines.filter(({ isServing }) => isServing);
    if (serving.length > 0) this.write(serving[this.sent.length % serving.length]);
  }

  private write(machine: Machine): void {
    const { world, ledger } = this;
    const life = machine.life!;
    // The dot keeps a key from being the prefix of another one.
    const key = `${this.prefix}-${this.sent.length}.`;
    this.sent.push(key);
    this.late.add(key);
    const [sentAt, term] = [world.now, life.server?.replica.node.term];
    // A member without a quorum acknowledges nothing, but still serves its state.
    if (!this.seen.has(life) || life.server?.replica.hasLeader === false) this.read(machine, life, () => {});
    this.call(life, { ...PUT, key }, () =>
      this.read(machine, life, () => {
        world.say(() => `m${life.place} acknowledges ${key}`);
        world.trace.mix(this.sent.length, life.place);
        if (life.server?.replica.node.term === term) this.late.delete(key);
        if (this.atRisk.has(machine)) return;
        ledger.acknowledged(`m${life.place}`, key);
        this.acknowledgedAt.set(machine, sentAt);
      }),
    );
  }

  /** Reads the keys from the last one that this process has served, or all if that is no longer there. */
  private read(machine: Machine, life: Life, done: () => void): void {
    const seen = this.seen.get(life);
    this.call(life, { ...ALL, minModRevision: seen?.revision ?? 0 }, (result) => {
      const { kvs, count } = result as RangeResult;
      const sorted = kvs.toSorted((a, b) => a.modRevision - b.modRevision);
      const keys = sorted.map(({ key }) => key);
      if (seen !== undefined && (keys.shift() !== seen.last.key || count !== seen.last.depth + keys.length)) {
        this.seen.delete(life);
        return this.read(machine, life, done);
      }
      const last = this.ledger.served(`m${life.place}`, seen?.last, keys);
      if (machine.last !== undefined && !includes(last, machine.last)) this.onDropped(machine, machine.last);
      machine.last = last;
      if (last !== undefined) this.seen.set(life, { last, revision: sorted.at(-1)!.modRevision });
      if (machine.author !== undefined) machine.author.root ??= last?.root;
      done();
    });
  }

  /** Calls `done` only if the call succeeds. */
  private call(life: Life, op: Op, done: (result: Result) => void): void {
    const send = (): void => {
      const method = METHODS.find((row) => pathOf(row) === METHOD_NAMES[op.type]);
      if (life.services === undefined || method?.kind !== "unary") return;
      const call = new SimUnaryCall(life, (response) => {
        if (response.ok) done(decodeResult(op, response.message));
      });
      method.handler(life.services)(call, encodeRequest(op));
    };
    this.world.after(0, EventKind.Request, send, life);
  }
}
