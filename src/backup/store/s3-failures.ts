// Decides what may have caused a failed S3 request, and how it is reported. It does no I/O.

import { STATUS_CODES } from "node:http";
import { errorCode, errorText } from "#base";
import type { Settings } from "./s3-settings.js";

/** The statuses with which servers reject a key. An expired token gets 400. */
const REJECTIONS = [400, 401, 403];

const FORBIDDEN = 403;

/** The region is part of the signature, so some servers report a wrong one like a wrong secret. */
const WRONG_REGION = [
  "AuthorizationHeaderMalformed",
  "InvalidRegion",
  "InvalidRegionName",
  "SignatureDoesNotMatch",
];

/** The fields that do not show that a response lists objects. A list of buckets can have them too. */
const NO_SIGN_OF_LISTING = ["$metadata", "Prefix", "ContinuationToken"];

/** Amazon's status for a request to another region than the bucket's. */
const MOVED = 301;

/** The SDK's messages for a response that is empty or is not XML. */
const NO_S3_ERROR = /^UnknownError$|Deserialization error/;

/** The codes of OpenSSL's errors for a certificate whose CA is not trusted. */
const UNKNOWN_CA = /SELF_SIGNED|^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/;

export type RequestKind = "list" | "get" | "write" | "delete";

/** The possible causes of a failure that the client can remove by itself. */
export interface Suspects {
  readonly region: boolean;
  /** The addressing style. */
  readonly style: boolean;
  /** The key or the CA bundle, whose files may have changed. */
  readonly files: boolean;
  /** The proxy or the bucket's policy may admit only the other route. */
  readonly route: boolean;
}

/** @param isSilent whether the newest connection has failed before any response */
export function suspectsOf(kind: RequestKind, error: unknown, isSilent: boolean): Suspects {
  const isRead = kind === "list" || kind === "get";
  const status = statusOf(error);
  return {
    // A bucket's host name may lead anywhere, so a read can fail in any way. A write must keep its style: a server
    // without such host names would take the start of the key for the bucket.
    style: isRead,
    region: isRead || hasName(error, WRONG_REGION),
    files: status === undefined ? isUntrusted(error) : REJECTIONS.includes(status),
    // Many buckets deny all deletions.
    route: status === undefined ? isSilent : kind !== "delete" && (status === FORBIDDEN || isForeign(error)),
  };
}

/** The proxy's URL is left out, because it may contain a password. */
export class TunnelError extends Error {
  /** The SDK decides by the code whether to retry. */
  readonly code: string | undefined;

  constructor(host: string, isTls: boolean, error: unknown) {
    super(
      `cannot reach ${host} through the proxy of ${isTls ? "HTTPS" : "HTTP"}_PROXY (${errorText(error)})`,
    );
    this.code = errorCode(error);
  }
}

export interface Failure {
  readonly error: unknown;
  readonly isDirect: boolean;
}

/** Chooses among the failures of one request: that of the first attempt which has reached the bucket. */
export function mostTelling(failures: readonly Failure[]): unknown {
  const reached = failures.find(({ error }) => !isMisaddressed(error));
  if (reached !== undefined) return reached.error;
  const tunnel = failures.find(({ error }) => error instanceof TunnelError);
  const direct = failures.find(({ isDirect }) => isDirect);
  if (tunnel === undefined || direct === undefined) return failures[0].error;
  if (statusOf(direct.error) !== undefined) return direct.error;
  const both = new Error(`${errorText(tunnel.error)}, nor directly (${errorText(direct.error)})`);
  return Object.assign(both, { code: errorCode(direct.error) });
}

/** Adds the remedy to an error. @param bundleError why the CA bundle cannot be read, if that is so */
export function explained(error: unknown, bundleError: unknown): unknown {
  if (errorCode(error) === "EPROTO" && errorText(error).includes("wrong version number"))
    return new Error(
      "the S3 server does not respond with TLS: check the scheme and port in AWS_ENDPOINT_URL",
    );
  if (errorCode(error) === "ERR_INVALID_URL" || errorText(error).endsWith("was not a valid URI"))
    return new Error("the S3 endpoint is not a URL: AWS_ENDPOINT_URL must have the form https://HOST:PORT");
  if (errorCode(error) === "ERR_INVALID_CHAR")
    return new Error(
      "the S3 access key ID or session token contains an invalid character, such as a final newline",
    );
  if ((error as { syscall?: string } | undefined)?.syscall === "uv_os_homedir")
    return new Error(
      "the S3 client needs a home directory, and this user has none: set HOME, for example to /",
    );
  if (!isUntrusted(error)) return withResponse(error);
  const remedy =
    bundleError === undefined
      ? "set AWS_CA_BUNDLE to a PEM file with its CA"
      : `the CA bundle cannot be read: ${errorText(bundleError)}`;
  return new Error(`the S3 server's certificate is not trusted (${errorText(error)}); ${remedy}`, {
    cause: error,
  });
}

/** Describes a failed download. A key that saves backups need not have the permission to read them. */
export function readFailureText(error: unknown): string {
  if (!hasName(error, ["AccessDenied"])) return errorText(error);
  return (
    `${errorText(error).replace(/\.$/, "")}. Reading a backup needs the permission s3:GetObject. Grant it, or export ` +
    "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY of a key that has it, and run the command again"
  );
}

export class NoListingError extends Error {
  constructor(readonly $metadata: unknown) {
    super(
      "the server's response is not an S3 listing: AWS_ENDPOINT_URL must name the S3 API, without the bucket",
    );
  }
}

/** The SDK takes any successful response for a listing, such as a web page or an empty object. */
export function listsObjects(page: object): boolean {
  return Object.entries(page).some(
    ([name, value]) => !NO_SIGN_OF_LISTING.includes(name) && value !== undefined,
  );
}

/** Whether the response is not one that S3 gives to this request. */
function isForeign(error: unknown): boolean {
  return error instanceof NoListingError || NO_S3_ERROR.test(errorText(error));
}

/** Whether the request has not reached the bucket. */
function isMisaddressed(error: unknown): boolean {
  return (
    statusOf(error) === undefined || isForeign(error) || hasName(error, [...WRONG_REGION, "NoSuchBucket"])
  );
}

function isUntrusted(error: unknown): boolean {
  return UNKNOWN_CA.test(errorCode(error) ?? "");
}

function hasName(error: unknown, names: readonly string[]): boolean {
  return error instanceof Error && names.includes(error.name);
}

/** Replaces the SDK's message where it omits what the response says. The error keeps its name and status. */
function withResponse(error: unknown): unknown {
  const status = statusOf(error);
  if (status === undefined || !(error instanceof Error)) return error;
  const { $response } = error as { $response?: { headers?: Settings } };
  const region = $response?.headers?.["x-amz-bucket-region"];
  if (status === MOVED && region !== undefined)
    error.message = `the bucket is in the region ${region}: set AWS_REGION to that`;
  else if (NO_S3_ERROR.test(error.message))
    error.message =
      `the response is HTTP ${status} ${STATUS_CODES[status] ?? "with an unknown meaning"}, and not in S3's format: ` +
      "check AWS_ENDPOINT_URL, and any gateway in front of the server";
  return error;
}

/** Returns the HTTP status of a failed request, or undefined if there was no response. */
export function statusOf(error: unknown): number | undefined {
  return (error as { $metadata?: { httpStatusCode?: number } } | undefined)?.$metadata?.httpStatusCode;
}
