// The audit log of a member (docs/audit-log.md). This file writes the fields that all lines share, and the
// lines for changes that the member makes on its own. audited-call.ts writes those for clients' calls.

import { utf8 } from "#base";
import type { Store } from "#mvcc";
import type { LineWriter } from "./line-writer.js";
import { type AuditOutcome, errorOf, outcomeOf, type Status } from "./outcome.js";
import type { AuditQueue } from "./queue.js";

/** The part of an environment that has the audit log, which is undefined without --audit-log. */
export interface Audited {
  readonly auditLog?: AuditLog | undefined;
}

/** Why a member made a change that no client of its own had requested. */
export type OwnCause = "expiry" | "auto-compaction" | "auto-join" | "peer" | "server";

const SUCCEEDED = utf8(',"outcome":"ok","revision":');
const CHANGED_ONE_KEY = utf8(',"keys":1,"outcome":"ok","revision":');

export class AuditLog {
  constructor(
    readonly queue: AuditQueue,
    readonly store: Pick<Store, "currentRevision" | "lastWrite">,
  ) {}

  /** Logs a change that the member has made or attempted. `method` is the RPC that has the same effect. */
  record(
    method: string,
    via: OwnCause,
    error: Status | undefined,
    describe: (line: LineWriter) => void,
  ): void {
    const line = this.queue.begin();
    if (line === undefined) return;
    line.word("via", via);
    line.word("method", method);
    describe(line);
    this.end(line, outcomeOf(error), error);
  }

  /** Logs a request that the JSON gateway has denied, because it cannot log in with a certificate. */
  readonly recordGatewayDenial = (method: string, remote: string, commonName: string): void => {
    const line = this.queue.begin();
    if (line === undefined) return;
    line.name("certificate", commonName);
    line.name("address", remote);
    line.word("via", "gateway");
    line.word("method", method);
    this.end(line, "denied", undefined);
  };

  /**
   * Completes a line that `queue.begin` has opened.
   * @param keys the number of keys that a successful request has changed, if it can change any
   */
  end(line: LineWriter, outcome: AuditOutcome, error: Status | undefined, keys?: number): void {
    if (outcome === "ok") {
      if (keys !== undefined && keys !== 1) line.value("keys", keys);
      line.encoded(keys === 1 ? CHANGED_ONE_KEY : SUCCEEDED);
      line.digits(this.store.currentRevision);
    } else line.word("outcome", outcome);
    if (error !== undefined) line.word("error", errorOf(error));
    this.queue.end();
  }
}
