// Follows one call, and writes its audit line once its outcome is known. That is normally when the call ends.
// A write that has been proposed is logged when its entry is applied or times out instead, because it takes
// effect even if its client has left by then.

import { type Auth, Identity } from "#auth";
import { BytePages, copyInto, EMPTY_BYTES, type KeyRange, utf8, WireError } from "#base";
import { isTxnReadOnly, type WriteTrace } from "#mvcc";
import {
  decodeRangeRequest,
  decodeTxnRequest,
  ErrUserEmpty,
  ErrUserNotFound,
  type LeaseId,
  type RpcError,
  rpcpb,
  StatusCode,
} from "#proto";
import type { CallAudit } from "#rpc";
import { type Caller, decodeMessage } from "../api/call.js";
import { AUDIT_SPLIT_BYTES } from "../limits.js";
import type { AuditLog } from "./audit-log.js";
import { LineWriter } from "./line-writer.js";
import { type AuditOutcome, outcomeOf, type Status } from "./outcome.js";
import type { ReadPrefixes } from "./read-prefixes.js";
import type { AuditRule } from "./rules.js";
import { stepsOf, type TxnStep } from "./txn-steps.js";

export interface AuditedCaller {
  /** Empty unless the caller is authenticated. */
  readonly user: string;
  /** The encoded fields that identify the caller. The first `userBytes` of them are the user. */
  readonly fields: Uint8Array;
  readonly userBytes: number;
}

/** What the calls of one server share. */
export interface AuditContext {
  readonly log: AuditLog;
  readonly authorizer: { readonly auth: Pick<Auth, "checkRoot" | "revision" | "users"> };
  readonly prefixes: ReadPrefixes;
  readonly txnPartsMax: number;
  callerOf(call: Caller): AuditedCaller;
}

/** Returns undefined without --audit-log. */
export function auditOf({ audit }: Caller): AuditedCall | undefined {
  return audit as AuditedCall | undefined;
}

/** The calls in flight share pages for what they keep of their requests. */
const pages = new BytePages();
const FIELDS_PAGE_BYTES = 64 * 1024;
let fieldsPage = new LineWriter();
const methodFields = new Map<string, Uint8Array>();

export class AuditedCall implements CallAudit {
  private created: readonly [field: string, id: bigint] | undefined = undefined;
  /** A copy of the request, whose own memory is reused once its handler returns. */
  private request = EMPTY_BYTES;
  /** For a rule of the kind "keys", `fields[fieldsStart, fieldsEnd)` describes the request instead. */
  private fields = EMPTY_BYTES;
  private fieldsStart = 0;
  private fieldsEnd = 0;
  private state: "open" | "proposed" | "logged" = "open";

  constructor(
    private readonly context: AuditContext,
    private readonly method: { readonly name: string; readonly audit: AuditRule | undefined },
    public caller: AuditedCaller,
    message: Uint8Array,
  ) {
    if (method.audit?.kind === "keys") this.keepFields(method.audit, message);
    else if (message.length > 0) this.keepRequest(message);
  }

  /** Reports the ID of the lease or member that the call creates, which the server may have chosen. */
  onCreating(field: "lease" | "target_member", id: bigint): void {
    this.created = [field, id];
  }

  /** Either `onExecuted` or `onFailed` must follow. */
  onProposed(): void {
    if (this.state === "open") this.state = "proposed";
  }

  /**
   * Must be called directly after the store has executed the request, while `lastWrite` describes it.
   * @param nowMs the monotonic time, if it is known
   */
  onExecuted(error: RpcError | undefined, nowMs?: number): void {
    // A write takes effect even if its response is too large to send.
    const hasRun = error === undefined || error.name === "MessageTooLarge";
    if (hasRun) this.finish("ok", error, this.context.log.store.lastWrite, nowMs);
    else this.onFailed(error);
  }

  onFailed(error: Status): void {
    this.finish(this.isCallerUnknown(error) ? "denied" : outcomeOf(error), error, undefined);
  }

  onEnded(code: StatusCode, message: string): void {
    if (this.state !== "open") return;
    if (code === StatusCode.OK) this.finish("ok", undefined, undefined);
    else this.onFailed({ code, message });
  }

  /** Reports a watcher that was created, or that was denied then or after a change of permissions. */
  onWatch(call: Caller, range: KeyRange, denial: RpcError | undefined, startRevision = 0): void {
    if (denial === undefined && !this.context.prefixes.overlaps(range)) return;
    this.caller = this.context.callerOf(call);
    const line = this.begin();
    if (line === undefined) return;
    line.range(range.key, range.rangeEnd);
    if (startRevision > 0) line.value("at_revision", startRevision);
    this.context.log.end(line, denial === undefined ? "ok" : "denied", denial);
  }

  /** Reports the keys of a lease that the response is about to list. */
  onLeaseKeysRead(id: LeaseId, keys: readonly Uint8Array[]): void {
    const { prefixes, log } = this.context;
    const audited = keys.filter((key) => prefixes.overlaps({ key, rangeEnd: EMPTY_BYTES }));
    const line = audited.length === 0 ? undefined : this.begin();
    if (line === undefined) return;
    line.id("lease", id);
    line.range(audited[0]);
    line.value("keys_read", audited.length);
    log.end(line, "ok", undefined);
  }

  onRenewalDenied(call: Caller, id: LeaseId, denial: RpcError): void {
    this.caller = this.context.callerOf(call);
    const line = this.begin();
    if (line === undefined) return;
    line.id("lease", id);
    this.context.log.end(line, "denied", denial);
  }

  private keepRequest(message: Uint8Array): void {
    const at = pages.reserve(message.length);
    copyInto(pages.buf, at, message, 0, message.length);
    this.request = pages.cut(at, at + message.length);
  }

  private keepFields(rule: AuditRule, message: Uint8Array): void {
    if (fieldsPage.length > FIELDS_PAGE_BYTES / 2) fieldsPage = new LineWriter(FIELDS_PAGE_BYTES);
    this.fieldsStart = fieldsPage.length;
    describe(fieldsPage, rule, message);
    this.fields = fieldsPage.buf;
    this.fieldsEnd = fieldsPage.length;
  }

  /** Two errors are either about the caller, or about the user that a request of root names. */
  private isCallerUnknown({ message }: Status): boolean {
    if (message !== ErrUserEmpty.message && message !== ErrUserNotFound.message) return false;
    const { auth } = this.context.authorizer;
    return auth.checkRoot(new Identity(this.caller.user, auth.revision))?.message === message;
  }

  private finish(
    outcome: AuditOutcome,
    error: Status | undefined,
    trace: WriteTrace | undefined,
    nowMs?: number,
  ): void {
    if (this.state === "logged") return;
    this.state = "logged";
    const rule = this.method.audit ?? UNDECIDED;
    if (rule.kind === "txn") return this.finishTxn(outcome, error, trace);
    if (!this.isLogged(rule, outcome)) return;
    const line = rule.kind === "login" ? this.beginLogin() : this.begin(nowMs);
    if (line === undefined) return;
    if (this.created !== undefined) line.id(this.created[0], this.created[1]);
    if (rule.kind === "keys") line.copy(this.fields, this.fieldsStart, this.fieldsEnd);
    else describe(line, rule, this.request);
    this.context.log.end(line, outcome, error, rule.kind === "keys" ? trace?.changes : undefined);
  }

  private isLogged({ kind, changes }: AuditRule, outcome: AuditOutcome): boolean {
    if (kind === "messages") return false;
    if (outcome === "denied") return true;
    if (kind === "denied") return false;
    const { prefixes } = this.context;
    try {
      if (kind === "read") return !prefixes.isEmpty && prefixes.overlaps(decodeRangeRequest(this.request));
      return changes === undefined || changes(this.request);
    } catch (thrown) {
      ignoreMalformed(thrown);
      return false;
    }
  }

  private begin(nowMs?: number): LineWriter | undefined {
    const line = this.context.log.queue.begin(nowMs);
    if (line === undefined) return undefined;
    line.encoded(this.caller.fields);
    this.writeMethod(line);
    return line;
  }

  /** The name of a user who does not exist is left out, because it may be a password. */
  private beginLogin(): LineWriter | undefined {
    const line = this.context.log.queue.begin();
    if (line === undefined) return undefined;
    try {
      const { name } = decodeMessage(rpcpb.AuthenticateRequestSchema, this.request);
      if (this.context.authorizer.auth.users.get(name) !== undefined) line.name("user", name);
    } catch (thrown) {
      ignoreMalformed(thrown);
    }
    const { fields, userBytes } = this.caller;
    line.copy(fields, userBytes, fields.length);
    this.writeMethod(line);
    return line;
  }

  private writeMethod(line: LineWriter): void {
    const { name } = this.method;
    let field = methodFields.get(name);
    if (field === undefined) {
      field = utf8(`,"method":"${name}"`);
      methodFields.set(name, field);
    }
    line.encoded(field);
  }

  /**
   * A long transaction continues on further lines, so that no operation can be hidden behind others. One that
   * had no effect gets a single line, because anybody can send such requests.
   */
  private finishTxn(outcome: AuditOutcome, error: Status | undefined, trace: WriteTrace | undefined): void {
    const steps = this.loggedSteps(outcome, trace);
    if (steps === undefined) return;
    const hadNoEffect = outcome === "denied" || outcome === "failed";
    for (let part = 1, next = 0; part === 1 || (next < steps.length && !hadNoEffect); part++) {
      const line = this.begin();
      if (line === undefined) return;
      if (part > 1) line.value("part", part);
      next = writeSteps(line, steps, next);
      if (hadNoEffect && next < steps.length) line.value("ops_omitted", steps.length - next);
      if (trace !== undefined) line.literal(trace.path[0] ? ',"succeeded":true' : ',"succeeded":false');
      this.context.log.end(line, outcome, error, part === 1 ? trace?.changes : undefined);
    }
  }

  /** Returns undefined if the transaction is not logged. */
  private loggedSteps(outcome: AuditOutcome, trace: WriteTrace | undefined): TxnStep[] | undefined {
    const { prefixes, txnPartsMax } = this.context;
    try {
      const request = decodeTxnRequest(this.request, 0, this.request.length, txnPartsMax);
      if (request === undefined) return [];
      if (outcome === "denied" || !isTxnReadOnly(request)) return stepsOf(request, trace);
      const steps = prefixes.isEmpty ? [] : stepsOf(request, trace);
      return steps.some((step) => prefixes.overlaps(step)) ? steps : undefined;
    } catch (thrown) {
      ignoreMalformed(thrown);
      return [];
    }
  }
}

const UNDECIDED: AuditRule = { kind: "always" };

function describe(line: LineWriter, rule: AuditRule, request: Uint8Array): void {
  try {
    rule.describe?.(line, request);
  } catch (thrown) {
    ignoreMalformed(thrown);
  }
}

/** Writes the steps from `first` on until the line is full, and returns the index of the next one. */
function writeSteps(line: LineWriter, steps: readonly TxnStep[], first: number): number {
  const full = line.length + AUDIT_SPLIT_BYTES;
  let next = first;
  line.literal(',"ops":[');
  for (; next < steps.length && line.length < full; next++) {
    if (next > first) line.literal(",");
    steps[next].writeTo(line);
  }
  line.literal("]");
  return next;
}

/** The handler has rejected a malformed request, whose line only lacks the fields of the request. */
function ignoreMalformed(thrown: unknown): void {
  if (!(thrown instanceof WireError)) throw thrown;
}
