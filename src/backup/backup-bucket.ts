// Scheduled backups in a bucket of S3, or of a server that speaks its protocol. The client is the package @aws-sdk/client-s3, which is installed by
// those who use it, and loaded only here. It reads the standard variables (AWS_ACCESS_KEY_ID, AWS_REGION, AWS_ENDPOINT_URL and so on).
//
// A backup is sent in parts, straight from the database. The server compares the SHA-256 of each part, and the backup has its name only when all parts
// are there.

import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { piecesOf } from "#base";
import type { DatabaseImage } from "#proto";
import { trustOptions } from "#rpc";
import { type Backup, backupName, backupOf, contentOf, listBackups, STOPPING } from "./backup-files.js";

/** Bytes sent at once. A bucket takes 10,000 parts. */
const PART_BYTES = 16 * 1024 * 1024;

/** Of the releases since January 2027 none works with Node 20. */
const FOR_NODE_20 = "@aws-sdk/client-s3@3.1194";

/** A server that says nothing for so long has failed. */
const SILENCE_MS = 60_000;
/** For the end of an upload that was broken off: the member may be stopping. */
const ABORT_MS = 2000;

type Answer = Readonly<Record<string, unknown>>;
type Command = new (input: Readonly<Record<string, unknown>>) => object;

/** What is used of @aws-sdk/client-s3. */
export interface S3Library {
  readonly S3Client: new (
    config: object,
  ) => {
    send(command: object, options: { abortSignal: AbortSignal }): Promise<Answer>;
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

/** @returns bucket and prefix of `s3://BUCKET/PREFIX`; undefined for another text */
export function parseBucketUrl(url: string) {
  const found = /^s3:\/\/([^/]+)(?:\/(.*?)\/*)?$/.exec(url);
  if (found === null) return undefined;
  const [, Bucket, folder = ""] = found;
  return { Bucket, prefix: folder === "" ? "" : `${folder}/` };
}

export class BackupBucket {
  private readonly Bucket: string;
  private readonly prefix: string;
  private readonly client: InstanceType<S3Library["S3Client"]>;
  private readonly closing = new AbortController();

  /**
   * @param clusterId in hex, of the backups to list, write and delete; undefined to list all
   * @throws Error when the URL is none of a bucket, or the package is missing
   */
  constructor(
    url: string,
    private readonly clusterId: string | undefined,
    private readonly library: S3Library = loadLibrary(),
  ) {
    const place = parseBucketUrl(url);
    if (place === undefined) throw new Error(`a bucket is written s3://BUCKET/PREFIX, not ${url}`);
    ({ Bucket: this.Bucket, prefix: this.prefix } = place);
    const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env;
    const hasOwnServer = (AWS_ENDPOINT_URL_S3 ?? AWS_ENDPOINT_URL ?? "") !== "";
    this.client = new library.S3Client({
      // Names such as BUCKET.127.0.0.1 do not exist.
      forcePathStyle: hasOwnServer,
      region: AWS_REGION ?? AWS_DEFAULT_REGION ?? (hasOwnServer ? "us-east-1" : undefined),
      // Other servers than Amazon's do not know the newer checksums.
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      requestHandler: {
        connectionTimeout: SILENCE_MS,
        socketTimeout: SILENCE_MS,
        // The system's authorities, as for other connections: a server of one's own may have a certificate of one's own.
        httpsAgent: trustOptions(undefined),
      },
    });
  }

  /** The backups in the bucket, the newest first. */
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

  /** @param isStopped asked again and again; true breaks the writing off
   *  @returns the name of the backup; undefined when another member has saved one meanwhile */
  async write(image: DatabaseImage, madeAt: number, isStopped: () => boolean): Promise<string | undefined> {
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
      // No member sees what others are sending. Several backups of one moment would take the places of older ones.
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
      // What went wrong before matters more; buckets can delete such remains by a rule.
    });
  }

  /** The content of an object below the prefix. */
  async *read(name: string): AsyncGenerator<Uint8Array, void> {
    const object = { Bucket: this.Bucket, Key: this.prefix + name };
    const { Body } = await this.send(new this.library.GetObjectCommand(object));
    yield* Body as AsyncIterable<Uint8Array>;
  }

  async delete(name: string): Promise<void> {
    const object = { Bucket: this.Bucket, Key: this.prefix + name };
    await this.send(new this.library.DeleteObjectCommand(object));
  }

  /** Breaks off what is being asked: a server that does not answer must not hold up the end of a member. */
  close(): void {
    this.closing.abort();
    this.client.destroy();
  }

  private send(command: object): Promise<Answer> {
    return this.client.send(command, { abortSignal: this.closing.signal });
  }
}

/** All backups in a folder or, for s3://BUCKET/PREFIX, in a bucket: the newest first. */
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
function nextToken(page: Answer, used: Set<string>): string | undefined {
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

/** Buckets with Object Lock demand it. Systems in FIPS mode do not have it. */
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
