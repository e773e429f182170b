// What members and the gRPC proxy must agree on about the HTTP health checks.

/** Why a member's health checks fail although it serves reads. The gRPC proxy looks for this text. */
export const STUCK_WRITES = "writes are not being committed; the disks of a quorum may be hung";

/** The key that observers read to probe a member, as `etcdctl endpoint health` does. It need not exist. */
export const PROBE_KEY = "health";

/**
 * Our `etcdctl endpoint health` and `doctor` list the alarms with this member ID, which asks the member to test its disk even
 * if the read of `PROBE_KEY` still waits, as for a throttle. Every etcd ignores the ID when it lists alarms.
 */
export const PROBE_MEMBER_ID = 0x68_65_61_6c_74_68n;
