// A client that sends the simulation's operations to real members, one at a time, and records the calls and
// their responses. It stays with a member until a call fails.

import { SeededRandom } from "#base";
import {
  decodeResult,
  encodeRequest,
  errorOutcome,
  type History,
  type Knowledge,
  METHOD_NAMES,
  type Op,
  type OperationRecord,
  type Plan,
  Workload,
} from "#sim";
import type { FaultCluster, FaultMember } from "./fault-cluster.js";

const PAUSE_MS_MAX = 25;
const PATIENCE_MS = 8000;
/** gRPC codes of a call whose fate the client does not learn. */
const UNKNOWN_CODES: ReadonlySet<number> = new Set([1, 2, 4, 14]);

/** Calls a member and adds the call to the history. */
export async function call(
  history: History,
  client: number,
  member: FaultMember,
  op: Op,
  timeoutMs = PATIENCE_MS,
): Promise<OperationRecord> {
  const record: OperationRecord = {
    id: history.operations.length,
    client,
    member: member.place,
    op,
    calledAt: performance.now(),
    returnedAt: Number.POSITIVE_INFINITY,
    outcome: { kind: "unknown", reason: "no answer" },
  };
  history.operations.push(record);
  const path = METHOD_NAMES[op.type];
  if (path === undefined) throw new Error(`no method for ${op.type}`);
  const outcome = await member.client.unaryBytes(path, encodeRequest(op), { timeoutMs });
  record.returnedAt = performance.now();
  if ("response" in outcome) record.outcome = { kind: "ok", result: decodeResult(op, outcome.response) };
  else if (UNKNOWN_CODES.has(outcome.code)) record.outcome = { kind: "unknown", reason: outcome.message };
  else record.outcome = errorOutcome(outcome.code, outcome.message);
  return record;
}

export class KvClient {
  private readonly random: SeededRandom;
  private readonly workload: Workload;
  private member: FaultMember | undefined;
  private isStopping = false;

  constructor(
    private readonly id: number,
    plan: Plan,
    private readonly cluster: FaultCluster,
    private readonly history: History,
    private readonly knowledge: Knowledge,
  ) {
    this.random = new SeededRandom(plan.seed * 100 + id);
    this.workload = new Workload(id, plan, new SeededRandom(plan.seed * 100 + 50 + id), knowledge);
  }

  /** Works until `stop`. */
  async run(): Promise<void> {
    while (!this.isStopping) {
      await new Promise((resolve) => setTimeout(resolve, this.random.below(PAUSE_MS_MAX)));
      await this.step();
    }
  }

  stop(): void {
    this.isStopping = true;
  }

  private async step(): Promise<void> {
    const { present } = this.cluster;
    if (this.member === undefined || this.member.state === "removed" || this.random.below(50) === 0)
      this.member = present[this.random.below(present.length)];
    const op = this.workload.next();
    if (METHOD_NAMES[op.type] === undefined) return;
    if (op.type === "leaseRevoke") this.knowledge.forgetLease(op.id);
    const { outcome } = await call(this.history, this.id, this.member, op);
    if (outcome.kind === "ok") this.knowledge.learn(outcome.result);
    else if (outcome.kind === "unknown") this.member = undefined;
  }
}
