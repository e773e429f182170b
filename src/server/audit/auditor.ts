// Attaches an AuditedCall to each call that enters the server, and identifies its caller. The caller's fields
// are encoded once per connection and token, because this is on the hot path of every request.

import type { EtcdConfig } from "#config";
import { LOCAL } from "#fairness";
import { txnPartsMax } from "#mvcc";
import type { MethodRule } from "../api/admission.js";
import type { Authorizer } from "../api/authorizer.js";
import type { Caller } from "../api/call.js";
import { metadataOf } from "../api/client-metadata.js";
import type { AuditLog } from "./audit-log.js";
import { type AuditContext, AuditedCall, type AuditedCaller, auditOf } from "./audited-call.js";
import { LineWriter } from "./line-writer.js";
import { ReadPrefixes } from "./read-prefixes.js";

interface CachedCaller extends AuditedCaller {
  readonly token: string | undefined;
  readonly epoch: number;
}

const scratch = new LineWriter();

export class Auditor implements AuditContext {
  readonly prefixes: ReadPrefixes;
  readonly txnPartsMax: number;
  private readonly callers = new WeakMap<object, CachedCaller>();

  constructor(
    readonly log: AuditLog,
    readonly authorizer: Pick<Authorizer, "auth" | "epoch" | "identify">,
    config: EtcdConfig,
  ) {
    this.prefixes = new ReadPrefixes(config.auditLogReadPrefixes);
    this.txnPartsMax = txnPartsMax(config.maxTxnOps);
  }

  /** A call that has waited for this member to catch up enters twice. Its token may be known only then. */
  onEntered(call: Caller, method: MethodRule, message: Uint8Array): void {
    const caller = this.callerOf(call);
    const known = auditOf(call);
    if (known !== undefined) known.caller = caller;
    else call.audit = new AuditedCall(this, method, caller, message);
  }

  callerOf(call: Caller): AuditedCaller {
    const { token } = metadataOf(call);
    const { epoch } = this.authorizer;
    const slot = call.connectionSlot ?? call;
    const cached = this.callers.get(slot);
    if (cached !== undefined && cached.token === token && cached.epoch === epoch) return cached;
    const identity = this.authorizer.identify(call);
    const user = identity?.user ?? "";
    scratch.length = 0;
    if (user !== "") scratch.name("user", user);
    const userBytes = scratch.length;
    describeConnection(scratch, call);
    const caller = { user, fields: scratch.finish(), userBytes, token, epoch };
    if (identity !== undefined) this.callers.set(slot, caller);
    return caller;
  }
}

function describeConnection(line: LineWriter, { origin, commonName, remote }: Caller): void {
  const certificate = origin?.commonName ?? commonName ?? "";
  if (certificate !== "") line.name("certificate", certificate);
  const address = origin?.remote ?? remote ?? "@";
  line.name("address", address === "@" ? LOCAL : address);
  if (origin !== undefined) line.word("via", origin.via);
}
