// Loads and configures the optional package @aws-sdk/client-s3, which users install themselves. The package
// reads the standard environment variables, such as AWS_ACCESS_KEY_ID, AWS_REGION and AWS_ENDPOINT_URL.
//
// The SDK reads a key once, but a member runs for longer than a key is valid. So after a failure that the
// configuration may have caused, the SDK's client is replaced by one that reads the files again.

import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { backoffMs, type Clock, errorCode, unlessAborted } from "#base";
import { SILENCE_MS } from "./deadlines.js";
import { S3Connections } from "./s3-connections.js";
import {
  explained,
  isMisaddressed,
  listsObjects,
  NoListingError,
  type RequestKind,
  type Suspects,
  suspectsOf,
} from "./s3-failures.js";
import { type S3Settings, type Settings, s3Settings } from "./s3-settings.js";

/** The configuration is read again at most this often, because that may run a program or call STS. */
export const RELOAD_MS = 5000;

/** The UTF-8 byte order mark, read as Latin-1. It would hide the first certificate of a bundle. */
const BYTE_ORDER_MARK = /^\xef\xbb\xbf/;

/** The SDK's parser of `~/.aws/config`, which was a package of its own in older releases. */
const PROFILE_READERS = ["@smithy/core/config", "@smithy/shared-ini-file-loader"];

/** The SDK's releases since January 2027 do not work with Node 20. */
const FOR_NODE_20 = "@aws-sdk/client-s3@3.1194";

/** The fields of a request or a response. */
export type S3Fields = Readonly<Record<string, unknown>>;
type Command = new (input: S3Fields) => object;

export interface S3Client {
  send(command: object, options: { abortSignal: AbortSignal; requestTimeout?: number }): Promise<S3Fields>;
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
  /** Reads the profiles in the SDK's configuration and credentials files. */
  readonly parseKnownFiles?: (options: object) => Promise<Readonly<Record<string, Settings | undefined>>>;
  /** Reads the CA bundle. A fake has neither function, and so does not depend on the machine's files. */
  readonly readFile?: (path: string, encoding: "latin1") => Promise<string>;
}

/** Splits `s3://BUCKET/PREFIX` into bucket and prefix. Returns undefined for any other string. */
export function parseBucketUrl(url: string): { Bucket: string; prefix: string } | undefined {
  const found = /^s3:\/\/([^/]+)(?:\/(.*?)\/*)?$/.exec(url);
  if (found === null) return undefined;
  const [, Bucket, path = ""] = found;
  return { Bucket, prefix: path === "" ? "" : `${path}/` };
}

export class ReloadingClient implements S3Client {
  private readonly connections: S3Connections;
  private current: { readonly clients: Promise<S3Client[]>; readonly sinceMs: number } | undefined;
  /** Why the CA bundle cannot be read. That matters only if the system's CAs do not suffice. */
  private bundleError: unknown;
  /** The number of clients in a row that were replaced because a request never ended. */
  private hangs = 0;
  /** The index of the client that has last succeeded where the other one failed. */
  private preferred = 0;

  constructor(
    private readonly library: S3Library,
    private readonly clock: Clock,
  ) {
    this.connections = new S3Connections(process.env, clock);
  }

  /** Retries at most once for each suspect that has changed since the request was sent. */
  async send(command: object, { abortSignal }: { abortSignal: AbortSignal }): Promise<S3Fields> {
    const { clock, connections } = this;
    const retried = new Set<keyof Suspects>();
    for (;;) {
      this.current ??= { clients: this.load(), sinceMs: clock.now() };
      const used = this.current;
      const { deadTunnels, rejectedRoutes } = connections;
      try {
        const sent = used.clients.then((clients) => this.sendByEither(clients, command, abortSignal));
        // While the SDK waits for credentials, it ignores the signal.
        const response = await unlessAborted(sent, abortSignal);
        this.hangs = 0;
        return response;
      } catch (error) {
        if (abortSignal.aborted) {
          if (this.current === used) this.onHung(used.sinceMs);
          throw error;
        }
        const { files, connection, route } = suspectsOf(this.kindOf(command), error);
        const isDue = this.current === used && clock.now() - used.sinceMs >= RELOAD_MS;
        if (isDue && (files || connection)) this.current = undefined;
        let changed: keyof Suspects | undefined;
        if (files && this.current !== used && !retried.has("files")) changed = "files";
        else if (connection && connections.deadTunnels > deadTunnels) changed = "connection";
        // If the other route has not helped, this returns to the first one.
        else if (route && connections.leaveRoute(rejectedRoutes)) changed = "route";
        if (changed === undefined || retried.has(changed)) {
          // After a failover by DNS, retries would keep a connection to the former address open for good.
          if (this.kindOf(command) !== "delete") connections.closeIdle();
          throw explained(error, this.bundleError);
        }
        retried.add(changed);
      }
    }
  }

  private kindOf(command: object): RequestKind {
    if (command instanceof this.library.ListObjectsV2Command) return "list";
    if (command instanceof this.library.GetObjectCommand) return "get";
    return command instanceof this.library.DeleteObjectCommand ? "delete" : "write";
  }

  /** Tries the client with the other settings if they may help, and prefers it once they have. */
  private async sendByEither(
    clients: S3Client[],
    command: object,
    abortSignal: AbortSignal,
  ): Promise<S3Fields> {
    const kind = this.kindOf(command);
    const sendBy = async (client: S3Client): Promise<S3Fields> => {
      const response = await client.send(command, { abortSignal, requestTimeout: 0 });
      if (kind === "list" && !listsObjects(response)) throw new NoListingError(response.$metadata);
      return response;
    };
    const first = this.preferred % clients.length;
    try {
      return await sendBy(clients[first]);
    } catch (error) {
      if (clients.length === 1 || abortSignal.aborted || !suspectsOf(kind, error).settings) throw error;
      const response = await sendBy(clients[1 - first]).catch((other: unknown) => {
        throw isMisaddressed(error) && !isMisaddressed(other) ? other : error;
      });
      this.preferred = 1 - first;
      return response;
    }
  }

  /** The SDK's clients own nothing but these connections. */
  destroy(): void {
    this.connections.close();
  }

  /**
   * All requests of a client wait for the same `credential_process`, which has no timeout. Each replacement may
   * leave such a process behind, so the backoff doubles.
   */
  private onHung(sinceMs: number): void {
    if (this.clock.now() - sinceMs < backoffMs({ firstMs: RELOAD_MS, maxMs: Infinity }, this.hangs)) return;
    this.hangs++;
    this.current = undefined;
  }

  /**
   * Returns a client with the profile's region and the addressing style, and one without them if that differs.
   * They may be meant for another provider, and 0.5.0 ignored them for a server that a variable names.
   */
  private async load(): Promise<S3Client[]> {
    const profiles = await this.library.parseKnownFiles?.({ ignoreCache: true });
    const profile = profiles?.[process.env.AWS_PROFILE || "default"] ?? {};
    const settings = s3Settings(process.env, profile);
    const plain = s3Settings(
      { ...process.env, AWS_S3_ADDRESSING_STYLE: undefined },
      {
        ...profile,
        region: undefined,
        "s3.addressing_style": undefined,
      },
    );
    const { caBundle } = settings;
    this.bundleError = undefined;
    try {
      const bundle = caBundle && (await this.library.readFile?.(caBundle, "latin1"));
      this.connections.trust(bundle?.replace(BYTE_ORDER_MARK, ""));
    } catch (error) {
      this.bundleError = error;
    }
    const differs = plain.region !== settings.region || plain.forcePathStyle !== settings.forcePathStyle;
    return (differs ? [settings, plain] : [settings]).map((one) => this.create(one, profile));
  }

  private create({ region, forcePathStyle }: S3Settings, profile: Settings): S3Client {
    return new this.library.S3Client({
      region,
      forcePathStyle,
      ignoreCache: true,
      // The SDK rejects this variable if it is empty.
      ...(process.env.AWS_DEFAULTS_MODE === "" && { defaultsMode: profile.defaults_mode ?? "legacy" }),
      // Servers other than Amazon's do not support the newer checksums.
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      expectContinueHeader: false,
      requestHandler: {
        connectionTimeout: SILENCE_MS,
        // Node sees no progress within a TLS write, so a socket timeout would abort a slow but steady upload.
        socketTimeout: 0,
        // This is for the SDK's own requests to STS. Ours turn it off, because they have the store's deadlines.
        requestTimeout: SILENCE_MS,
        throwOnRequestTimeout: true,
        ...this.connections.agents,
      },
    });
  }
}

/** @param from the module from which the package is resolved */
export function loadLibrary(from: string = import.meta.url): S3Library {
  try {
    const path = createRequire(from).resolve("@aws-sdk/client-s3");
    const require = createRequire(path);
    return { ...(require(path) as S3Library), parseKnownFiles: profileReader(require), readFile };
  } catch (error) {
    throw new Error(
      "backups in a bucket need the package @aws-sdk/client-s3 beside etcd-ts: npm install --global @aws-sdk/client-s3 " +
        `(Node 20: ${FOR_NODE_20})`,
      { cause: error },
    );
  }
}

function profileReader(require: NodeJS.Require): S3Library["parseKnownFiles"] {
  for (const name of PROFILE_READERS) {
    try {
      return (require(name) as S3Library).parseKnownFiles;
    } catch (error) {
      if (!["MODULE_NOT_FOUND", "ERR_PACKAGE_PATH_NOT_EXPORTED"].includes(errorCode(error) ?? ""))
        throw error;
    }
  }
  return undefined;
}
