// The replicated state of a member: everything that log entries change, over one backend. `apply` takes entries in log order. The outcome
// must be the same on every member: it may depend on the entry and on the state that earlier entries made, and on nothing else. A refusal is
// an outcome. Bytes that are no request at all cannot have been proposed by a healthy member: they stop this one.
//
// Pure: time is an argument, files and raft are elsewhere. Hot: `apply` for puts (bench: put rows of `npm run bench`).

import { Auth, type TokenProvider } from "#auth";
import { type Logger, panic } from "#base";
import { encodeV2Store, Membership } from "#cluster";
import { type Environment, featureEnabled, requestTimeoutMs } from "#config";
import { Lessor, ttlSecondsMin } from "#lease";
import { Store, txnCost, WatchHub } from "#mvcc";
import {
  type Backend,
  ConfChange,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  type Entry,
  type EntryOutcome,
  NO_MEMBER,
  Operation,
  type ParsedRequest,
  type RequestOp,
  type RpcError,
} from "#proto";
import { Alarms } from "./alarms.js";
import { applyMore, identityOf } from "./apply.js";
import { logMember } from "./change-log.js";

/** Gives clients room beside the largest request: gRPC's receive limit and the fragment size of watch responses are this much above it. */
export const GRPC_OVERHEAD_BYTES = 512 * 1024;

export class State {
  readonly members: Membership;
  readonly leases: Lessor;
  readonly alarms: Alarms;
  readonly store: Store;
  readonly watch: WatchHub;
  readonly auth: Auth;

  readonly logger: Logger;

  /** Reads the backend. @param tokens the kind that this member gives out and accepts @param keptIndex see `Store.restore` */
  constructor(
    backend: Backend,
    tokens: TokenProvider,
    environment: Pick<Environment, "bounds" | "config" | "logger" | "random">,
    keptIndex?: readonly ArrayBuffer[],
  ) {
    const { bounds, config, logger, random } = environment;
    const { maxLearners, maxRequestBytes, watchProgressNotifyIntervalMs } = config;
    this.logger = logger;
    const persistsCheckpoints = featureEnabled(config, "LeaseCheckpointPersist");
    this.members = new Membership(backend, maxLearners);
    this.leases = new Lessor(backend, {
      ttlMin: ttlSecondsMin(config),
      revokeRetryMs: requestTimeoutMs(config),
      checkpoints: featureEnabled(config, "LeaseCheckpoint"),
      checkpointIntervalMs: bounds?.leaseCheckpointIntervalMs,
      storesCheckpoints: () => persistsCheckpoints || this.members.storesCheckpoints,
    });
    this.alarms = new Alarms(backend);
    this.store = new Store(backend, { leases: this.leases });
    this.watch = new WatchHub(this.store, {
      random,
      fragmentBytes: bounds?.watchFragmentBytes ?? maxRequestBytes + GRPC_OVERHEAD_BYTES,
      progressIntervalMs: watchProgressNotifyIntervalMs,
      queueResponsesMax: bounds?.watchQueueResponses,
    });
    this.store.publishTo(this.watch);
    this.auth = new Auth(backend, tokens, (id) => this.leases.lookup(id)?.keys() ?? []);
    this.restore(keptIndex);
  }

  /** Reads everything again: at start, and after a database image replaced the content of the backend. */
  restore(keptIndex?: readonly ArrayBuffer[]): void {
    this.members.restore();
    // Before the store, which attaches the keys to their leases.
    this.leases.restore();
    this.store.restore(undefined, keptIndex);
    this.alarms.restore();
    this.auth.restore();
    this.watch.requeueAll();
  }

  /** Applies a committed change. A refused one has no effect, for raft either: `effective` is then a change of node 0. */
  applyChange(change: ConfChange): { readonly effective: ConfChange; readonly error: RpcError | undefined } {
    const before = this.members.member(change.nodeId);
    const outcome = this.members.apply(change);
    if (outcome.ok) {
      logMember(this.logger, change.nodeId, before, outcome.value);
      return { effective: change, error: undefined };
    }
    return { effective: new ConfChange(change.id, change.type, NO_MEMBER), error: outcome.error };
  }

  /** The part of the state that a log snapshot contains: the members, in the form that Go members read. */
  snapshotData(): Uint8Array {
    return encodeV2Store(this.members.state());
  }

  /**
   * Applies one request.
   * @param from what the entry's payload says
   * @param nowMs monotonic milliseconds; moves only the ends of leases, which each member counts for itself
   * @param outcome reset by the caller; gets error, revision and, if wanted, the body
   */
  apply(from: ParsedRequest, entry: Entry, nowMs: number, outcome: EntryOutcome): void {
    const { store } = this;
    const { data } = entry;
    const { start, end } = from;
    const out = outcome.wantsBody ? outcome.body : undefined;
    let result: { error: RpcError | undefined; revision: number };
    switch (from.field) {
      case Operation.Put.field: {
        const request = decodePutRequest(data, start, end);
        if (!this.admits(from, request, true, outcome)) return;
        result = store.applyPut(request, out);
        break;
      }
      case Operation.Txn.field: {
        const request = decodeTxnRequest(data, start, end);
        if (request === undefined) panic("log entry holds a transaction nested beyond any bound");
        if (!this.admits(from, request, txnCost(request) > 0, outcome)) return;
        result = store.applyTxn(request, out);
        break;
      }
      case Operation.DeleteRange.field: {
        const request = decodeDeleteRangeRequest(data, start, end);
        if (!this.admits(from, request, false, outcome)) return;
        result = store.applyDeleteRange(request, out);
        break;
      }
      case Operation.Range.field: {
        const request = decodeRangeRequest(data, start, end);
        if (!this.admits(from, request, false, outcome) || out === undefined) return;
        result = { error: store.range(request, out), revision: store.currentRevision };
        break;
      }
      default:
        outcome.changesMore = true;
        return applyMore(this, { from, entry, nowMs, out, outcome });
    }
    outcome.error = result.error;
    outcome.revision = result.revision;
  }

  /** Whether alarms and the user's permissions let the request pass. If not, `outcome` gets the reason. Lease grants, compactions and
   *  alarms are checked by the member that proposes them, and not here: members of the Go etcd do not check them here either, and every
   *  member must have the same outcome. */
  private admits(from: ParsedRequest, request: RequestOp, grows: boolean, outcome: EntryOutcome): boolean {
    const { alarms, auth } = this;
    if (!auth.enabled && !alarms.noSpace && !alarms.corrupt) return true;
    outcome.error = alarms.refusal(grows);
    if (auth.enabled) outcome.error ??= auth.checkRequest(identityOf(from), request);
    return outcome.error === undefined;
  }
}
