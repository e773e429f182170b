// The check of `etcdctl doctor` that writes are committed. Reads do not show that, because they need neither a
// disk nor large packets. Every etcd lists the alarms through the Raft log, so that serves as a write that
// changes nothing, as it does for `etcdctl endpoint health`.

import { EtcdError } from "#client";
import { gapOf, type MemberFacts } from "#diagnosis";
import { ErrDiskFull, ErrFilesLost, PROBE_MEMBER_ID, rpcpb, StatusCode } from "#proto";
import type { Examined } from "./facts.js";

/** Adds the outcome for each member that has served a read, or a gap if the caller may not list the alarms. */
export async function withWrites(examined: Examined, timeoutMs: number): Promise<Examined> {
  const { facts, client } = examined;
  if (client === undefined) return examined;
  const gaps = [...examined.gaps];
  const withWrite = async (member: MemberFacts): Promise<MemberFacts> => {
    const { endpoint, readFailure, isLearner } = member;
    if (readFailure !== "" || isLearner) return member;
    try {
      await client.call(
        rpcpb.Maintenance.method.alarm,
        // With an alarm type, even an only voter reports the faults of its disk.
        { memberID: PROBE_MEMBER_ID, alarm: rpcpb.AlarmType.CORRUPT },
        { endpoint, timeoutMs },
      );
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.text.endsWith(ErrDiskFull.message)) return { ...member, diskFault: "full" };
      if (error.text.endsWith(ErrFilesLost.message)) return { ...member, diskFault: "lost files" };
      if (error.retryable || error.code === StatusCode.DeadlineExceeded)
        return { ...member, writeFailure: error.text };
      gaps.push(gapOf("write", member, error.text));
    }
    return member;
  };
  const members = await Promise.all(facts.members.map(withWrite));
  return { client, facts: { ...facts, members }, gaps };
}
