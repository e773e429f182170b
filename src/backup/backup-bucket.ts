// Stores scheduled backups in a bucket on S3 or an S3-compatible server. A backup is streamed from the
// database as a multipart upload, which is completed only if no other member has saved one in the meantime.

import { NODE_CLOCK } from "#base";
import type { DatabaseSnapshot } from "#proto";
import { type Backup, backupName, type Claim, checkedContentOf, listBackupsIn } from "./backup-files.js";
import { BucketStore } from "./store/bucket-store.js";
import { type BackupStore, type Encoding, PLAIN } from "./store/index.js";
import type { S3Library } from "./store/s3-client.js";

export type Bucket = BackupStore & Pick<BucketStore, "uploadInParts">;

export class BackupBucket {
  readonly store: Bucket;

  /**
   * @param clusterId the cluster whose backups are listed and written, in hex
   * @param library replaces the SDK in tests
   * @throws Error if the URL is not an S3 URL, or if the SDK is not installed
   */
  constructor(
    bucket: string | Bucket,
    private readonly clusterId: string,
    library?: S3Library,
    private readonly encoding: Encoding = PLAIN,
  ) {
    this.store = typeof bucket === "string" ? new BucketStore(bucket, NODE_CLOCK, library) : bucket;
  }

  /** Returns the backups of this cluster, newest first. */
  list(): Promise<Backup[]> {
    return listBackupsIn(this.store, this.clusterId);
  }

  /**
   * Uploads a backup.
   * @param isStopped is polled before each chunk; true aborts the upload
   * @returns the name of the backup, or undefined if another member has saved one in the meantime
   */
  async write(
    image: DatabaseSnapshot,
    madeAt: number,
    isStopped: () => boolean,
    claim: Claim = async () => true,
  ): Promise<string | undefined> {
    const known = new Set((await this.list()).map((backup) => backup.name));
    const name = backupName(this.clusterId, madeAt) + this.encoding.suffix;
    // Members cannot see each other's uploads in progress, and one backup is enough.
    const isFirst = async (): Promise<boolean> =>
      (await this.list()).every((one) => known.has(one.name)) && claim(name);
    const content = this.encoding.encode(checkedContentOf(image, isStopped));
    return (await this.store.uploadInParts(name, content, isFirst)) ? name : undefined;
  }

  /** Aborts the requests in flight, so that an unresponsive server cannot delay the member's shutdown. */
  close(): void {
    this.store.close();
  }
}
