// Applies the log entries other than KV requests: compactions, leases, alarms, auth changes and cluster
// metadata. Each operation but a revocation, which runs in steps, is one row in a table. Like all entries,
// they must have the same outcome on every member (see state.ts).

import type { DescMessage, MessageShape } from "@bufbuild/protobuf";
import { AUTH_OPERATIONS, type Auth, Identity } from "#auth";
import { type Logger, panic, type Steps, type WireWriter } from "#base";
import type { Membership } from "#cluster";
import type { Lease, Lessor } from "#lease";
import { STEP_KEYS, type Store, type WatchHub } from "#mvcc";
import {
  type Entry,
  type EntryOutcome,
  ErrCorrupt,
  ErrLeaseNotFound,
  headerExtension,
  type LogOperation,
  messageBytes,
  NO_OPERATION,
  Operation,
  type ParsedRequest,
  type RpcError,
  rpcpb,
  V2_REQUEST,
  type WriteResult,
} from "#proto";
import { type Alarm, type Alarms, AlarmType } from "./alarms.js";
import { logUserChange } from "./change-log.js";
import type { Throttles } from "./throttles.js";
import { applyV2Request, WRAPPED_V2_FIELD } from "./v2-request.js";

/** The parts of the state that entries can change. */
export interface Applied {
  readonly alarms: Alarms;
  readonly auth: Auth;
  /** --discard-v2-keys. */
  readonly discardsV2Keys: boolean;
  readonly leases: Lessor;
  readonly logger: Logger;
  readonly members: Membership;
  readonly store: Store;
  readonly throttles: Throttles;
  readonly watch: WatchHub;
}

/** The context of the entry that is being applied. */
export interface Applying {
  readonly from: ParsedRequest;
  readonly entry: Entry;
  readonly nowMs: number;
  /** Receives the response's fields after its header. Undefined if no client is waiting on this member. */
  readonly out: WireWriter | undefined;
  readonly outcome: EntryOutcome;
}

type Effect = (state: Applied, applying: Applying) => void;

/** Keyed by the operation's protobuf field number. Operations on users and roles are in AUTH_OPERATIONS. */
const EFFECTS: ReadonlyMap<number, Effect> = new Map<number, Effect>([
  rejectable(Operation.Compaction, compact),
  rejectable(Operation.LeaseGrant, grant),
  effect(Operation.LeaseCheckpoint, checkpoint),
  effect(Operation.Alarm, alarm),
  effect(Operation.ClusterVersionSet, ({ members }, { ver }) => members.setVersion(ver)),
  effect(Operation.ClusterMemberAttrSet, ({ members }, { memberID, memberAttributes: attributes }) =>
    members.publish(memberID, attributes?.name ?? "", attributes?.clientUrls ?? []),
  ),
  effect(Operation.DowngradeInfoSet, ({ members }, { ver, enabled }) =>
    members.setDowngrade({ target: ver, enabled }),
  ),
  effect(Operation.DowngradeVersionTest, () => {}),
  [NO_OPERATION, () => {}],
  [
    V2_REQUEST,
    ({ members, discardsV2Keys }, { entry }) => applyV2Request(entry.data, members, discardsV2Keys),
  ],
  [
    WRAPPED_V2_FIELD,
    ({ members, discardsV2Keys }, { entry, from }) =>
      applyV2Request(entry.data.subarray(from.start, from.end), members, discardsV2Keys),
  ],
]);

/** Builds a table row that decodes the request and passes it to `apply`. */
function effect<Desc extends DescMessage>(
  operation: LogOperation<Desc>,
  apply: (state: Applied, request: MessageShape<Desc>, applying: Applying) => void,
): [number, Effect] {
  return [
    operation.field,
    (state, applying) => {
      const { from, entry } = applying;
      apply(state, operation.decode(entry.data, from.start, from.end), applying);
    },
  ];
}

/** Like `effect`, for an operation that can be rejected. `apply` returns the error. */
function rejectable<Desc extends DescMessage>(
  operation: LogOperation<Desc>,
  apply: (state: Applied, request: MessageShape<Desc>, applying: Applying) => RpcError | undefined,
): [number, Effect] {
  return effect(operation, (state, request, applying) => {
    applying.outcome.error = apply(state, request, applying);
  });
}

export function applyMore(state: Applied, applying: Applying): void {
  const { from, entry, nowMs, out, outcome } = applying;
  const { field, start, end } = from;
  const apply = EFFECTS.get(field);
  if (apply !== undefined) return apply(state, applying);
  const authOperation = AUTH_OPERATIONS.get(field);
  // This operation is from a newer version. Skipping it or guessing its effect would make this member diverge
  // from the others.
  if (authOperation === undefined)
    panic("log entry holds an operation that this version does not know", { field });
  const { auth, logger } = state;
  const { data, index } = entry;
  const identity = identityOf(from);
  const { enabled } = auth;
  outcome.error = authOperation(auth, { data, start, end, identity, index, nowMs, out });
  if (auth.enabled !== enabled) logger.info(`${enabled ? "disabled" : "enabled"} authentication`);
  if (outcome.error === undefined) logUserChange(logger, data, from);
}

export function identityOf({ username, authRevision }: ParsedRequest): Identity {
  return new Identity(username, authRevision);
}

function compact(
  { alarms, store, watch }: Applied,
  request: rpcpb.CompactionRequest,
  { outcome }: Applying,
): RpcError | undefined {
  if (alarms.corrupt) return ErrCorrupt;
  const error = store.compact(clamp(request.revision));
  outcome.revision = store.currentRevision;
  if (error === undefined) watch.compacted();
  return error;
}

function grant(
  state: Applied,
  { ID, TTL }: rpcpb.LeaseGrantRequest,
  { entry, nowMs, out }: Applying,
): RpcError | undefined {
  const rejection = state.alarms.refusal(true);
  if (rejection !== undefined) return rejection;
  const granted = state.leases.grant(ID, clamp(TTL), nowMs, entry.index);
  if (!granted.ok) return granted.error;
  if (out !== undefined) {
    out.byte(0x10);
    out.bigint(ID);
    out.byte(0x18);
    out.varint(granted.value);
  }
  return undefined;
}

/** The lease exists until the step that publishes the deletion of its keys. */
export function* revoke(
  { alarms, auth, leases, store }: Applied,
  from: ParsedRequest,
  entry: Entry,
): Steps<WriteResult> {
  const { ID } = Operation.LeaseRevoke.decode(entry.data, from.start, from.end);
  const lease = leases.lookup(ID);
  const error = alarms.refusal(false) ?? (yield* revocationDenial(auth, identityOf(from), lease));
  if (error !== undefined || lease === undefined) return { error: error ?? ErrLeaseNotFound, revision: 0 };
  const result = yield* store.deleteKeys(lease.eachKey());
  leases.revoke(ID);
  return result;
}

/** Like `Auth.checkLease`, in steps. */
function* revocationDenial(
  auth: Auth,
  identity: Identity,
  lease: Lease | undefined,
): Steps<RpcError | undefined> {
  if (auth.checkRoot(identity) === undefined) return undefined;
  const keys: Uint8Array[] = [];
  const checkCollected = (): RpcError | undefined => auth.checkKeys(identity, () => keys.splice(0), true);
  for (const key of lease?.eachKey() ?? []) {
    if (keys.push(key) < STEP_KEYS) continue;
    const denial = checkCollected();
    if (denial !== undefined) return denial;
    yield;
  }
  return checkCollected();
}

function checkpoint({ leases }: Applied, request: rpcpb.LeaseCheckpointRequest, { nowMs }: Applying): void {
  for (const { ID, remainingTTL } of request.checkpoints) leases.checkpoint(ID, clamp(remainingTTL), nowMs);
}

function alarm(state: Applied, request: rpcpb.AlarmRequest, { entry, out, outcome }: Applying): void {
  const throttle = headerExtension(entry.data);
  if (throttle !== undefined) {
    outcome.error = state.throttles.apply(throttle);
    return;
  }
  const changed = changeAlarms(state, request);
  if (out === undefined) return;
  const alarms = changed.map(({ memberId, type }) => ({ memberID: memberId, alarm: type }));
  out.raw(messageBytes(rpcpb.AlarmResponseSchema, { alarms }));
}

function changeAlarms({ alarms, logger }: Applied, request: rpcpb.AlarmRequest): Alarm[] {
  switch (request.action) {
    case rpcpb.AlarmRequest_AlarmAction.ACTIVATE: {
      if (request.alarm === AlarmType.NONE) return [];
      const raised = alarms.activate(request.memberID, request.alarm);
      logger.warn("alarms changed", { alarms: alarms.names() });
      return [raised];
    }
    case rpcpb.AlarmRequest_AlarmAction.DEACTIVATE: {
      const cleared = alarms.deactivate(request.memberID, request.alarm);
      logger.warn("alarms changed", { alarms: alarms.names() });
      return cleared === undefined ? [] : [cleared];
    }
    default:
      return alarms.list(request.alarm);
  }
}

function clamp(value: bigint): number {
  if (value > BigInt(Number.MAX_SAFE_INTEGER)) return Number.MAX_SAFE_INTEGER;
  if (value < -BigInt(Number.MAX_SAFE_INTEGER)) return -Number.MAX_SAFE_INTEGER;
  return Number(value);
}
