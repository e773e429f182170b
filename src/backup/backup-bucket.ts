// Stores scheduled backups in a bucket on S3 or an S3-compatible server. A backup is streamed from the
// database as a multipart upload, which is completed only if no other member has saved one in the meantime.

import type { DatabaseSnapshot } from "#proto";
import {
  type Backup,
  backupName,
  type Claim,
  checkedContentOf,
  type Destination,
  listBackupsIn,
} from "./backup-files.js";
import type { BucketStore } from "./store/bucket-store.js";
import { type BackupStore, type Encoding, PLAIN } from "./store/index.js";

export type Bucket = BackupStore & Pick<BucketStore, "uploadInParts">;

export class BackupBucket implements Destination {
  /** @param clusterId the cluster whose backups are listed and written, in hex */
  constructor(
    readonly store: Bucket,
    private readonly clusterId: string,
    private readonly encoding: Encoding = PLAIN,
  ) {}

  async write(
    image: DatabaseSnapshot,
    madeAt: number,
    isStopped: () => boolean,
    claim: Claim = async () => true,
  ): Promise<string | undefined> {
    const list = (): Promise<Backup[]> => listBackupsIn(this.store, this.clusterId);
    const known = new Set((await list()).map((backup) => backup.name));
    const name = backupName(this.clusterId, madeAt) + this.encoding.suffix;
    // Members cannot see each other's uploads in progress, and one backup is enough.
    const isFirst = async (): Promise<boolean> =>
      (await list()).every((one) => known.has(one.name)) && claim(name);
    const content = this.encoding.encode(checkedContentOf(image, isStopped));
    return (await this.store.uploadInParts(name, content, isFirst)) ? name : undefined;
  }

  close(): void {
    this.store.close();
  }
}
