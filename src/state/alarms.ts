// The cluster's active alarms. An alarm is raised for a member, survives restarts, and restricts the whole
// cluster: NOSPACE rejects writes that would grow the database, and CORRUPT rejects nearly all requests.
// Alarms change only through log entries, so every member has the same set. As in etcd, each is stored in the
// `alarm` bucket with the encoded AlarmMember as its key.

import { fromBinary } from "@bufbuild/protobuf";
import { EMPTY_BYTES } from "#base";
import { type Backend, ErrCorrupt, ErrNoSpace, messageBytes, type RpcError, rpcpb } from "#proto";

export type AlarmType = rpcpb.AlarmType;
/**
 * Duplicates the generated enum, because loading the schema would add milliseconds to startup. The schema is
 * loaded when a message first needs it.
 */
export const AlarmType: typeof rpcpb.AlarmType = {
  NONE: 0,
  NOSPACE: 1,
  CORRUPT: 2,
  0: "NONE",
  1: "NOSPACE",
  2: "CORRUPT",
};

export interface Alarm {
  readonly memberId: bigint;
  readonly type: AlarmType;
}

export class Alarms {
  /** Sorted by member and type, so that a restarted member lists them in the same order as the others. */
  private active: Alarm[] = [];
  /** Whether any member has an alarm of each type, cached for the write path. */
  noSpace = false;
  corrupt = false;

  constructor(private readonly backend: Pick<Backend, "put" | "delete" | "scan">) {}

  restore(): void {
    this.active = [];
    this.backend.scan("alarm", (key) => {
      const alarm = fromBinary(rpcpb.AlarmMemberSchema, key);
      this.active.push({ memberId: alarm.memberID, type: alarm.alarm });
    });
    this.refresh();
  }

  /** Returns the active alarms of one type, or of all types for NONE. */
  list(type: AlarmType): Alarm[] {
    return type === AlarmType.NONE ? [...this.active] : this.active.filter((alarm) => alarm.type === type);
  }

  isActive(memberId: bigint, type: AlarmType): boolean {
    return this.active.some((alarm) => alarm.memberId === memberId && alarm.type === type);
  }

  /** Raises an alarm. Raising an active alarm again has no effect. */
  activate(memberId: bigint, type: AlarmType): Alarm {
    const known = this.active.find((alarm) => alarm.memberId === memberId && alarm.type === type);
    if (known !== undefined) return known;
    const alarm = { memberId, type };
    this.active.push(alarm);
    this.backend.put("alarm", keyOf(alarm), EMPTY_BYTES);
    this.refresh();
    return alarm;
  }

  /** Disarms an alarm and returns it, or returns undefined if it was not active. */
  deactivate(memberId: bigint, type: AlarmType): Alarm | undefined {
    const at = this.active.findIndex((alarm) => alarm.memberId === memberId && alarm.type === type);
    if (at < 0) return undefined;
    const [alarm] = this.active.splice(at, 1);
    this.backend.delete("alarm", keyOf(alarm));
    this.refresh();
    return alarm;
  }

  /** Returns the names of the active alarm types, such as NOSPACE. */
  names(): string[] {
    const names: string[] = [];
    if (this.noSpace) names.push("NOSPACE");
    if (this.corrupt) names.push("CORRUPT");
    return names;
  }

  /**
   * Returns the error for an entry that was proposed before an alarm was raised and must now be rejected.
   * `grows` is true if the entry would grow the database.
   */
  refusal(grows: boolean): RpcError | undefined {
    if (this.corrupt) return ErrCorrupt;
    return grows && this.noSpace ? ErrNoSpace : undefined;
  }

  private refresh(): void {
    this.active.sort(inOrder);
    this.noSpace = this.active.some((alarm) => alarm.type === AlarmType.NOSPACE);
    this.corrupt = this.active.some((alarm) => alarm.type === AlarmType.CORRUPT);
  }
}

function inOrder(a: Alarm, b: Alarm): number {
  if (a.memberId !== b.memberId) return a.memberId < b.memberId ? -1 : 1;
  return a.type - b.type;
}

function keyOf(alarm: Alarm): Uint8Array {
  return messageBytes(rpcpb.AlarmMemberSchema, { memberID: alarm.memberId, alarm: alarm.type });
}
