// Stores scheduled backups in a bucket on S3 or an S3-compatible server. It uses the optional package
// @aws-sdk/client-s3, which users install themselves and which is loaded only here. The package reads the
// standard environment variables, such as AWS_ACCESS_KEY_ID, AWS_REGION and AWS_ENDPOINT_URL.
//
// A backup is streamed from the database as a multipart upload. The server verifies the checksum of each
// part, and the object appears only when the upload is complete.

import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { piecesOf } from "#base";
import type { DatabaseSnapshot } from "#proto";
import { trustOptions } from "#rpc";
import { type Backup, backupName, backupOf, contentOf, listBackups, STOPPING } from "./backup-files.js";

/** The size of one part of an upload. S3 allows at most 10,000 parts. */
const PART_BYTES = 16 * 1024 * 1024;

/** The SDK's releases since January 2027 do not work with Node 20. */
const FOR_NODE_20 = "@aws-sdk/client-s3@3.1194";

/** A request fails if the server is silent for this long. */
const SILENCE_MS = 60_000;
/** The timeout for aborting an upload. It is short because the member may be stopping. */
const ABORT_MS = 2000;

type S3Response = Readonly<Record<string, unknown>>;
type Command = new (input: Readonly<Record<string, unknown>>) => object;

/** The part of @aws-sdk/client-s3 that this file uses. */
export interface S3Library {
  readonly S3Client: new (
    config: object,
  ) => {
    send(command: object, options: { abortSignal: AbortSignal }): Promise<S3Response>;
    destroy(): void;
  };
  readonly AbortMultipartUploadCommand: Command;
  readonly CompleteMultipartUploadCommand: Command;
  readonly CreateMultipartUploadCommand: Command;
  readonly DeleteObjectCommand: Command;
  readonly GetObjectCommand: Command;
  readonly ListObjectsV2Command: Command;
  readonly UploadPartCommand: Command;
}

/** Splits `s3://BUCKET/PREFIX` into bucket and prefix. Returns undefined for any other string. */
export function parseBucketUrl(url: string): { Bucket: string; prefix: string } | undefined {
  const found = /^s3:\/\/([^/]+)(?:\/(.*?)\/*)?$/.exec(url);
  if (found === null) return undefined;
  const [, Bucket, path = ""] = found;
  return { Bucket, prefix: path === "" ? "" : `${path}/` };
}

export class BackupBucket {
  private readonly Bucket: string;
  private readonly prefix: string;
  private readonly client: InstanceType<S3Library["S3Client"]>;
  private readonly closing = new AbortController();

  /**
   * @param clusterId the cluster whose backups are listed and written, in hex; undefined lists all backups
   * @throws Error if the URL is not an S3 URL, or if the SDK is not installed
   */
  constructor(
    url: string,
    private readonly clusterId: string | undefined,
    private readonly library: S3Library = loadLibrary(),
  ) {
    const place = parseBucketUrl(url);
    if (place === undefined)
      throw new Error(`a bucket URL must have the form s3://BUCKET/PREFIX, not ${url}`);
    ({ Bucket: this.Bucket, prefix: this.prefix } = place);
    const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env;
    const hasOwnServer = (AWS_ENDPOINT_URL_S3 ?? AWS_ENDPOINT_URL ?? "") !== "";
    this.client = new library.S3Client({
      // Host names such as BUCKET.127.0.0.1 do not resolve.
      forcePathStyle: hasOwnServer,
      region: AWS_REGION ?? AWS_DEFAULT_REGION ?? (hasOwnServer ? "us-east-1" : undefined),
      // Servers other than Amazon's do not support the newer checksums.
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      requestHandler: {
        connectionTimeout: SILENCE_MS,
        socketTimeout: SILENCE_MS,
        // Trust the system's CAs, as other connections do, because a self-hosted server may use a private CA.
        httpsAgent: trustOptions(undefined),
      },
    });
  }

  /** Returns the backups in the bucket, newest first. */
  async list(): Promise<Backup[]> {
    const { Bucket, prefix } = this;
    const backups: Backup[] = [];
    const tokens = new Set<string>();
    let ContinuationToken: string | undefined;
    do {
      const input = { Bucket, Prefix: `${prefix}etcd-`, ContinuationToken };
      const page = await this.send(new this.library.ListObjectsV2Command(input));
      for (const { Key, Size } of (page["Contents"] ?? []) as { Key: string; Size: number }[]) {
        const backup = backupOf(Key.slice(prefix.length), Size);
        if (backup !== undefined && (this.clusterId ?? backup.clusterId) === backup.clusterId)
          backups.push(backup);
      }
      ContinuationToken = nextToken(page, tokens);
    } while (ContinuationToken !== undefined);
    return backups.sort((a, b) => b.madeAt - a.madeAt);
  }

  /**
   * Uploads a backup.
   * @param isStopped is polled before each part; true aborts the upload
   * @returns the name of the backup, or undefined if another member has saved one in the meantime
   */
  async write(
    image: DatabaseSnapshot,
    madeAt: number,
    isStopped: () => boolean,
  ): Promise<string | undefined> {
    const { library } = this;
    const known = new Set((await this.list()).map((backup) => backup.name));
    const name = backupName(this.clusterId ?? "0", madeAt);
    const object = { Bucket: this.Bucket, Key: this.prefix + name };
    const { UploadId } = await this.send(new library.CreateMultipartUploadCommand(object));
    const upload = { ...object, UploadId };
    try {
      const Parts: object[] = [];
      for await (const Body of piecesOf(contentOf(image), [Buffer.allocUnsafe(PART_BYTES)])) {
        if (isStopped()) throw new Error(STOPPING);
        const PartNumber = Parts.length + 1;
        const part = { ...upload, PartNumber, Body, ContentMD5: md5Of(Body) };
        const { ETag } = await this.send(new library.UploadPartCommand(part));
        Parts.push({ ETag, PartNumber });
      }
      // Members cannot see each other's uploads in progress. If all of them completed theirs, the duplicates
      // would push older backups out of the retention window.
      if ((await this.list()).some((backup) => !known.has(backup.name))) {
        await this.abort(upload);
        return undefined;
      }
      await this.send(new library.CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts } }));
      return name;
    } catch (error) {
      await this.abort(upload);
      throw error;
    }
  }

  private async abort(upload: Readonly<Record<string, unknown>>): Promise<void> {
    const options = { abortSignal: AbortSignal.timeout(ABORT_MS) };
    await this.client.send(new this.library.AbortMultipartUploadCommand(upload), options).catch(() => {
      // The original error matters more, and a lifecycle rule of the bucket can remove incomplete uploads.
    });
  }

  /** Streams an object whose name is relative to the prefix. */
  async *read(name: string): AsyncGenerator<Uint8Array, void> {
    const object = { Bucket: this.Bucket, Key: this.prefix + name };
    const { Body } = await this.send(new this.library.GetObjectCommand(object));
    yield* Body as AsyncIterable<Uint8Array>;
  }

  async delete(name: string): Promise<void> {
    const object = { Bucket: this.Bucket, Key: this.prefix + name };
    await this.send(new this.library.DeleteObjectCommand(object));
  }

  /** Aborts the requests in flight, so that an unresponsive server cannot delay the member's shutdown. */
  close(): void {
    this.closing.abort();
    this.client.destroy();
  }

  private send(command: object): Promise<S3Response> {
    return this.client.send(command, { abortSignal: this.closing.signal });
  }
}

/** Lists the backups in a directory or at s3://BUCKET/PREFIX, newest first. */
export async function backupsIn(place: string): Promise<Backup[]> {
  if (!place.startsWith("s3://")) return listBackups(place);
  const bucket = new BackupBucket(place, undefined);
  try {
    return await bucket.list();
  } finally {
    bucket.close();
  }
}

/**
 * Returns the token of the page after this one, or undefined after the last page. Some servers send an empty
 * or a stale token with the last page.
 * @param used the tokens of this listing so far; the new one is added
 * @throws Error when the listing is incomplete and cannot continue
 */
function nextToken(page: S3Response, used: Set<string>): string | undefined {
  const { IsTruncated, NextContinuationToken } = page;
  const token = typeof NextContinuationToken === "string" ? NextContinuationToken : "";
  if (IsTruncated === false || (IsTruncated === undefined && token === "")) return undefined;
  if (token === "" || used.has(token)) {
    throw new Error(
      "the S3 server truncated the list of backups without a new continuation token: it must support ListObjectsV2",
    );
  }
  used.add(token);
  return token;
}

/** Buckets with Object Lock require an MD5 checksum. Returns undefined in FIPS mode, which disables MD5. */
function md5Of(part: Uint8Array): string | undefined {
  try {
    return createHash("md5").update(part).digest("base64");
  } catch {
    return undefined;
  }
}

function loadLibrary(): S3Library {
  try {
    return createRequire(import.meta.url)("@aws-sdk/client-s3") as S3Library;
  } catch (error) {
    throw new Error(
      "backups in a bucket need the package @aws-sdk/client-s3 beside etcd-ts: npm install --global @aws-sdk/client-s3 " +
        `(Node 20: ${FOR_NODE_20})`,
      { cause: error },
    );
  }
}
