// Loads and configures the optional package @aws-sdk/client-s3, which users install themselves. The package
// reads the standard environment variables, such as AWS_ACCESS_KEY_ID, AWS_REGION and AWS_ENDPOINT_URL.

import { createRequire } from "node:module";
import { trustOptions } from "#rpc";
import { SILENCE_MS } from "./deadlines.js";

/** The SDK's releases since January 2027 do not work with Node 20. */
const FOR_NODE_20 = "@aws-sdk/client-s3@3.1194";

/** The fields of a request or a response. */
export type S3Fields = Readonly<Record<string, unknown>>;
type Command = new (input: S3Fields) => object;

export interface S3Client {
  send(command: object, options: { abortSignal: AbortSignal }): Promise<S3Fields>;
  destroy(): void;
}

/** The part of @aws-sdk/client-s3 that is used here. */
export interface S3Library {
  readonly S3Client: new (config: object) => S3Client;
  readonly AbortMultipartUploadCommand: Command;
  readonly CompleteMultipartUploadCommand: Command;
  readonly CreateMultipartUploadCommand: Command;
  readonly DeleteObjectCommand: Command;
  readonly GetObjectCommand: Command;
  readonly ListObjectsV2Command: Command;
  readonly PutObjectCommand: Command;
  readonly UploadPartCommand: Command;
}

/** Splits `s3://BUCKET/PREFIX` into bucket and prefix. Returns undefined for any other string. */
export function parseBucketUrl(url: string): { Bucket: string; prefix: string } | undefined {
  const found = /^s3:\/\/([^/]+)(?:\/(.*?)\/*)?$/.exec(url);
  if (found === null) return undefined;
  const [, Bucket, path = ""] = found;
  return { Bucket, prefix: path === "" ? "" : `${path}/` };
}

export function createClient(library: S3Library): S3Client {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION } = process.env;
  const hasOwnServer = (AWS_ENDPOINT_URL_S3 ?? AWS_ENDPOINT_URL ?? "") !== "";
  return new library.S3Client({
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

/** Returns the HTTP status of a failed request, or undefined if there was no response. */
export function statusOf(error: unknown): number | undefined {
  return (error as { $metadata?: { httpStatusCode?: number } } | undefined)?.$metadata?.httpStatusCode;
}

export function loadLibrary(): S3Library {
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
