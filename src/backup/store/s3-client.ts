// Loads and configures the optional package @aws-sdk/client-s3, which users install themselves. The package
// reads the standard environment variables, such as AWS_ACCESS_KEY_ID, AWS_REGION and AWS_ENDPOINT_URL.
//
// The SDK reads a key once, but a member runs for longer than a key is valid. So after a failure that the
// configuration may have caused, the SDK's client is replaced by one that reads the files again.
//
// There are up to four ways to the bucket (s3-settings.ts). A request starts with the last one that has worked, and
// after a failure takes the next that differs only in what may have caused it. Every change of the way is logged.

import { readFile } from "node:fs/promises";
import {
  backoffMs,
  type Clock,
  errorCode,
  errorText,
  isBundled,
  LEAVE_EXTERNAL,
  requireOf,
  unlessAborted,
} from "#base";
import { SILENCE_MS } from "./deadlines.js";
import { S3Connections } from "./s3-connections.js";
import {
  explained,
  type Failure,
  listsObjects,
  mostTelling,
  NoListingError,
  type RequestKind,
  type Suspects,
  statusOf,
  suspectsOf,
} from "./s3-failures.js";
import { describeWay, isStrict, type Settings, type Way, waysOf } from "./s3-settings.js";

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

interface Candidate extends Way {
  readonly name: string;
  readonly connections: S3Connections;
  /** The SDK's client, which is created at its first use. */
  readonly client: () => S3Client;
}

interface Loaded {
  readonly candidates: Promise<Candidate[]>;
  readonly sinceMs: number;
}

export class ReloadingClient implements S3Client {
  /** By the name of their way. They outlast a reload. */
  private readonly connections = new Map<string, S3Connections>();
  private current: Loaded | undefined;
  /** Why the CA bundle cannot be read. That matters only if the system's CAs do not suffice. */
  private bundleError: unknown;
  /** The number of clients in a row that were replaced because a request never ended. */
  private hangs = 0;
  private isClosed = false;
  /** The name of the fallback in use. */
  private fallback: string | undefined;

  constructor(
    private readonly library: S3Library,
    private readonly clock: Clock,
    private readonly warn: (message: string) => void,
  ) {}

  async send(command: object, { abortSignal }: { abortSignal: AbortSignal }): Promise<S3Fields> {
    const kind = this.kindOf(command);
    const failures = new Map<Candidate, Failure & Suspects>();
    let [loaded, mayReload] = [this.loaded(), true];
    for (;;) {
      const all = await unlessAborted(loaded.candidates, abortSignal).catch((error: unknown) => {
        this.expire(loaded, RELOAD_MS);
        throw explained(error, undefined);
      });
      const way = this.nextOf(all, failures);
      if (way === undefined) break;
      try {
        // While the SDK waits for credentials, it ignores the signal.
        const sent = way.client().send(command, { abortSignal, requestTimeout: 0 });
        const response = await unlessAborted(sent, abortSignal);
        if (kind === "list" && !listsObjects(response)) throw new NoListingError(response.$metadata);
        this.hangs = 0;
        if (failures.size > 0) this.prefer(way, all, [...failures.values()][0].error);
        return response;
      } catch (error) {
        const suspects = suspectsOf(kind, error, way.connections.isSilent);
        failures.set(way, { ...suspects, error, isDirect: way.isDirect });
        if (abortSignal.aborted) {
          this.onHung(loaded, way, all);
          throw error;
        }
        if (suspects.files || statusOf(error) === undefined) this.expire(loaded, RELOAD_MS);
        if (!suspects.files || !mayReload || this.current === loaded) continue;
        [loaded, mayReload] = [this.loaded(), false];
        failures.clear();
      }
    }
    // After a failover by DNS, retries would keep a connection to the former address open for good.
    if (kind !== "delete") for (const { connections } of failures.keys()) connections.closeIdle();
    throw explained(mostTelling([...failures.values()]), this.bundleError);
  }

  private nextOf(
    all: readonly Candidate[],
    failures: ReadonlyMap<Candidate, Suspects>,
  ): Candidate | undefined {
    if (failures.size === 0) return all.find(({ name }) => name === this.fallback) ?? all[0];
    const mayHelp = (way: Candidate): boolean =>
      [...failures].some(
        ([failed, { region, style, route }]) =>
          (region || way.region === failed.region) &&
          (style || way.forcePathStyle === failed.forcePathStyle) &&
          ((route && failed.connections.hasProxy) || way.isDirect === failed.isDirect),
      );
    return all.find((way) => !failures.has(way) && mayHelp(way));
  }

  private prefer(way: Candidate, [configured]: readonly Candidate[], cause: unknown): void {
    const fallback = way === configured ? undefined : way.name;
    if (fallback === this.fallback) return;
    this.fallback = fallback;
    const change = `(${way.name}) after this failure: ${errorText(explained(cause, this.bundleError))}`;
    this.warn(
      fallback === undefined
        ? `S3 requests return to the configured settings ${change}`
        : `S3 requests fall back to other settings ${change}; AWS_S3_STRICT=true forbids that`,
    );
  }

  private kindOf(command: object): RequestKind {
    if (command instanceof this.library.ListObjectsV2Command) return "list";
    if (command instanceof this.library.GetObjectCommand) return "get";
    return command instanceof this.library.DeleteObjectCommand ? "delete" : "write";
  }

  /** The SDK's clients own nothing but these connections. */
  destroy(): void {
    this.isClosed = true;
    for (const connections of this.connections.values()) connections.close();
  }

  /**
   * All requests of a client wait for the same `credential_process`, which has no timeout. Each replacement may
   * leave such a process behind, so the backoff doubles. A route that has stayed silent is left.
   */
  private onHung(loaded: Loaded, way: Candidate, all: readonly Candidate[]): void {
    if (this.expire(loaded, backoffMs({ firstMs: RELOAD_MS, maxMs: Infinity }, this.hangs))) this.hangs++;
    const suspects = { files: false, region: false, style: false, route: way.connections.isSilent };
    const other = this.nextOf(all, new Map([[way, suspects]]));
    if (other !== undefined && !this.isClosed)
      this.prefer(other, all, new Error("the server did not respond"));
  }

  /** Makes the next request read the configuration again, if it is this old. Returns whether it is. */
  private expire(loaded: Loaded, ageMs: number): boolean {
    const isDue = this.current === loaded && this.clock.now() - loaded.sinceMs >= ageMs;
    if (isDue) this.current = undefined;
    return isDue;
  }

  private loaded(): Loaded {
    this.current ??= { candidates: this.load(), sinceMs: this.clock.now() };
    return this.current;
  }

  private async load(): Promise<Candidate[]> {
    const profiles = await this.library.parseKnownFiles?.({ ignoreCache: true });
    const profile = profiles?.[process.env.AWS_PROFILE || "default"] ?? {};
    const candidates = waysOf(process.env, profile).map((way) => this.candidateOf(way, profile));
    const [{ caBundle }] = candidates;
    this.bundleError = undefined;
    try {
      const bundle = caBundle && (await this.library.readFile?.(caBundle, "latin1"));
      for (const { connections } of candidates) connections.trust(bundle?.replace(BYTE_ORDER_MARK, ""));
    } catch (error) {
      this.bundleError = error;
    }
    return candidates;
  }

  private candidateOf(way: Way, profile: Settings): Candidate {
    const name = describeWay(way);
    const route = way.isDirect ? "direct" : isStrict(process.env) ? "only" : "configured";
    const connections = this.connections.get(name) ?? new S3Connections(route, process.env, this.clock);
    this.connections.set(name, connections);
    let client: S3Client | undefined;
    return { ...way, name, connections, client: () => (client ??= this.create(way, profile, connections)) };
  }

  private create({ region, forcePathStyle }: Way, profile: Settings, { agents }: S3Connections): S3Client {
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
        ...agents,
      },
    });
  }
}

/** @param from the module from which the package is resolved */
export function loadLibrary(from: string = import.meta.url): S3Library {
  try {
    const path = requireOf(from).resolve("@aws-sdk/client-s3");
    const require = requireOf(path);
    return { ...(require(path) as S3Library), parseKnownFiles: profileReader(require), readFile };
  } catch (error) {
    if (isBundled())
      throw new Error(`etcd-ts cannot load @aws-sdk/client-s3 from a bundle. ${LEAVE_EXTERNAL}`, {
        cause: error,
      });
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
