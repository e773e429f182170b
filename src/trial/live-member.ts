// The member's API through the client library. These are all the requests that a trial sends.

import { PermissionType } from "#auth";
import { errorText, OPEN_END } from "#base";
import { type CallOptions, type Client, EtcdError, type StatusResponse } from "#client";
import { hexId } from "#cluster";
import { ErrAuthFailed, ErrRoleNotFound, ErrUserNotFound, type RpcError } from "#proto";
import { HASH_CHECK_MS, HASH_TIMEOUT_MS, SNAPSHOT_SILENCE_MS } from "./limits.js";
import { type Member, MemberError, type Status, TrialError } from "./ports.js";

export interface Owner {
  readonly clusterId: bigint;
  readonly localId: bigint;
}

const TYPES = { read: PermissionType.Read, write: PermissionType.Write, readwrite: PermissionType.ReadWrite };

export function isOwner({ header }: StatusResponse, { clusterId, localId }: Owner): boolean {
  return header.clusterId === clusterId && header.memberId === localId;
}

/** @param client has only the endpoint of `owner` */
export function liveMember(client: Client, owner: Owner, options: CallOptions): Member {
  const { auth, cluster, kv, lease, maintenance } = client;
  return {
    status: async () => statusOf(await call(maintenance.status(options)), owner),
    snapshot: () => snapshotOf(client),
    watch(startRevision, onEvents, onFailed) {
      // No fragments: the Go etcd splits a response in quadratic time, which is minutes for a large delete.
      const watcher = client.watch.create(OPEN_END, { fromKey: true, startRevision });
      const read = async (): Promise<void> => {
        for await (const { events } of watcher) onEvents(events.map((event) => event.kv));
      };
      // The revisions that this misses are reported as a gap.
      read().catch(onFailed);
      return () => watcher.close();
    },
    range: async (key, rangeEnd, revision, limit) =>
      (await call(kv.get(key, { ...options, rangeEnd, revision, limit, serializable: true }))).kvs,
    revision: async () => (await call(kv.get(OPEN_END, { ...options, countOnly: true }))).header.revision,
    async hash() {
      // The client would otherwise spend the whole timeout waiting for a member that has stopped.
      const down = new AbortController();
      const check = (): void => void maintenance.status(options).catch((error: unknown) => down.abort(error));
      const timer = setInterval(check, HASH_CHECK_MS);
      const { header, hash, compactRevision } = await call(
        maintenance.hashKV(0, { timeoutMs: HASH_TIMEOUT_MS, signal: down.signal }),
      ).finally(() => clearInterval(timer));
      return { hash, revision: header.revision, compactRevision };
    },
    leases: async () => (await call(lease.leases(options))).leases,
    leaseTtl: async (id) => (await call(lease.timeToLive(id, options))).grantedTtl || undefined,
    auth: () => call(auth.status(options)),
    users: async () => (await call(auth.listUsers(options))).users,
    roles: async () => (await call(auth.listRoles(options))).roles,
    rolesOf: async (user) => (await call(unless(ErrUserNotFound, auth.getUser(user, options))))?.roles,
    async permissionsOf(role) {
      const response = await call(unless(ErrRoleNotFound, auth.getRole(role, options)));
      return response?.permissions.map((permission) => ({ ...permission, type: TYPES[permission.type] }));
    },
    members: async () => (await call(cluster.list({ ...options, serializable: true }))).members,
  };
}

function statusOf(response: StatusResponse, owner: Owner): Status {
  const { header, version, raftAppliedIndex, raftIndex, raftTerm, dbSize, errors } = response;
  if (!isOwner(response, owner)) {
    throw new TrialError(
      `the endpoint now leads to member ${hexId(header.memberId)} of cluster ${hexId(header.clusterId)}, and no longer to the owner of the data directory`,
    );
  }
  return {
    version,
    revision: header.revision,
    appliedIndex: raftAppliedIndex,
    commitIndex: raftIndex,
    term: raftTerm,
    databaseBytes: dbSize,
    // Listing the alarms would add an entry to the log.
    alarms: errors.flatMap((text) => /alarm:\s*(\w+)/.exec(text)?.[1] ?? []),
  };
}

async function* snapshotOf(client: Client): AsyncGenerator<Uint8Array> {
  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(new Error("the member sends nothing")), SNAPSHOT_SILENCE_MS);
  try {
    for await (const { blob } of client.maintenance.snapshot({ signal: silence.signal })) {
      yield blob;
      timer.refresh();
    }
  } catch (error) {
    const isDenied = error instanceof EtcdError && /permission denied|user name is empty/.test(error.text);
    throw new MemberError(errorText(error) + (isDenied ? ". A trial needs a user with the root role" : ""));
  } finally {
    clearTimeout(timer);
  }
}

function call<T>(response: Promise<T>): Promise<T> {
  return response.catch((error: unknown) => {
    // Retrying cannot help, and each attempt would cost the member a bcrypt hash.
    if (error instanceof EtcdError && error.row === ErrAuthFailed)
      throw new TrialError("the member no longer accepts the trial's user and password");
    throw new MemberError(errorText(error), { cause: error });
  });
}

function unless<T>(row: RpcError, response: Promise<T>): Promise<T | undefined> {
  return response.catch((error: unknown) => {
    if (error instanceof EtcdError && error.row === row) return undefined;
    throw error;
  });
}
