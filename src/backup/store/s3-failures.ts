// Decides what may have caused a failed S3 request, and how it is reported. It does no I/O.

import { STATUS_CODES } from "node:http";
import { errorCode, errorText } from "#base";
import type { Settings } from "./s3-settings.js";

/** The statuses with which servers reject a key. An expired token gets 400. */
const REJECTIONS = [400, 401, 403];

/** The fields that do not show that a response lists objects. A list of buckets can have them too. */
const NO_SIGN_OF_LISTING = ["$metadata", "Prefix", "ContinuationToken"];

/** Amazon's status for a request to another region than the bucket's. */
const MOVED = 301;

/** The SDK's messages for a response that is empty or is not XML. */
const NO_S3_ERROR = /^UnknownError$|Deserialization error/;

/** The codes of OpenSSL's errors for a certificate whose CA is not trusted. */
const UNKNOWN_CA = /SELF_SIGNED|^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/;

/** Whether the cause may be a key or a CA bundle whose file has changed since it was read. */
export function mayBeStale(error: unknown): boolean {
  const status = statusOf(error);
  return status === undefined ? isUntrusted(error) : REJECTIONS.includes(status);
}

/** The proxy's URL is left out, because it may contain a password. */
export class TunnelError extends Error {
  /** The SDK decides by the code whether to retry. */
  readonly code: string | undefined;

  constructor(host: string, isTls: boolean, error: unknown) {
    super(
      `cannot reach ${host} through the proxy of ${isTls ? "HTTPS" : "HTTP"}_PROXY (${errorText(error)}); ` +
        "to connect directly, add the host to NO_PROXY",
    );
    this.code = errorCode(error);
  }
}

/** Adds the remedy to an error. */
export function explained(error: unknown): unknown {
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
  const remedy = "set AWS_CA_BUNDLE to a PEM file with its CA";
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
      "check AWS_ENDPOINT_URL, NO_PROXY, and any gateway in front of the server";
  return error;
}

/** Returns the HTTP status of a failed request, or undefined if there was no response. */
export function statusOf(error: unknown): number | undefined {
  return (error as { $metadata?: { httpStatusCode?: number } } | undefined)?.$metadata?.httpStatusCode;
}
