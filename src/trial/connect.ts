// Finds the endpoint of the member that owns a WAL, and checks that a trial can follow that member.

import { type Disk, errorText } from "#base";
import { type CallOptions, type Client, EtcdError, type StatusResponse } from "#client";
import { hexId, parseVersion } from "#cluster";
import { clientspb, StatusCode } from "#proto";
import { ownerOf } from "#server";
import { metadataOfWal, WalError } from "#storage";
import { isOwner, liveMember, type Owner } from "./live-member.js";
import { type Member, TrialError } from "./ports.js";

export interface Connection {
  readonly disk: Disk;
  readonly walDirectory: string;
  readonly endpoints: readonly string[];
  readonly options: CallOptions;
  /** Opens a client of one endpoint. The caller closes it when the trial is over. */
  open(endpoint: string): Promise<Client>;
}

/** @throws TrialError or DiskError */
export async function connectTo({
  disk,
  walDirectory,
  endpoints,
  options,
  open,
}: Connection): Promise<Member> {
  const owner = await ownerOfWal(disk, walDirectory);
  const others: string[] = [];
  for (const endpoint of endpoints) {
    let client: Client | undefined;
    try {
      client = await open(endpoint);
      const status = await client.maintenance.status(options);
      if (isOwner(status, owner)) {
        await rejectOurs(client, options);
        return liveMember(client, checked(status, owner), options);
      }
      others.push(`${endpoint} is ${describeMember(status.header.memberId, status.header.clusterId)}`);
    } catch (error) {
      if (error instanceof TrialError) throw error;
      others.push(`${endpoint}: ${errorText(error)}`);
    }
    client?.close();
  }
  throw new TrialError(
    `${walDirectory} belongs to ${describeMember(owner.localId, owner.clusterId)}, which did not respond (${others.join("; ")}). Give that member's client URL with --endpoints, and the certificates and user that it needs`,
  );
}

async function ownerOfWal(disk: Disk, directory: string): Promise<Owner> {
  const metadata = await metadataOfWal(disk, directory).catch((error: unknown) => {
    if (error instanceof WalError) throw new TrialError(`${error.place.file}: ${error.place.cause}`);
    throw new TrialError(`${errorText(error)}. Run the trial as the member's user, or as root`);
  });
  if (metadata !== undefined) return ownerOf(metadata);
  throw new TrialError(
    `${directory} has no WAL. Run the trial on the member's machine, with its --data-dir and, if it has one, its --wal-dir`,
  );
}

/** etcd-ts reports the version of etcd that it replaces, so it is recognized by a method that only it has. */
async function rejectOurs(client: Client, options: CallOptions): Promise<void> {
  try {
    await client.call(clientspb.Clients.method.top, { limit: 1 }, options);
  } catch (error) {
    if (error instanceof EtcdError && error.code === StatusCode.Unimplemented) return;
    throw error;
  }
  throw new TrialError(
    "the member already runs etcd-ts, which a trial would only compare with itself. Choose a member that runs the Go etcd",
  );
}

function checked({ version, isLearner }: StatusResponse, owner: Owner): Owner {
  const parsed = parseVersion(version);
  if (parsed?.major !== 3 || parsed.minor < 5 || parsed.minor > 7)
    throw new TrialError(`the member runs etcd ${version}, and a trial needs etcd 3.5 to 3.7`);
  if (isLearner)
    throw new TrialError("the member is a learner, which serves no watch. Choose a voting member");
  return owner;
}

function describeMember(memberId: bigint, clusterId: bigint): string {
  return `member ${hexId(memberId)} of cluster ${hexId(clusterId)}`;
}
