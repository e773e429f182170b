// Tests what a failed S3 request is blamed on, and which message the operator gets.

import { expect, test } from "vitest";
import { errorText } from "#base";
import {
  explained,
  listsObjects,
  mayBeStale,
  NoListingError,
  readFailureText,
  TunnelError,
} from "./s3-failures.js";
import { httpError } from "./testkit.js";

function response(status: number, name: string, fields: object = {}): Error {
  return Object.assign(httpError(status, name), { name }, fields);
}

function noResponse(code: string | undefined, message = String(code)): Error {
  return Object.assign(new Error(message), { code });
}

test.each<[Error, boolean]>([
  [response(500, "InternalError"), false],
  [response(404, "NoSuchKey"), false],
  [response(400, "ExpiredToken"), true],
  [response(401, "Unauthorized"), true],
  [response(403, "AccessDenied"), true],
  [noResponse("ECONNRESET"), false],
  [noResponse("SELF_SIGNED_CERT_IN_CHAIN"), true],
  [noResponse("UNABLE_TO_GET_ISSUER_CERT_LOCALLY"), true],
  [noResponse("UNABLE_TO_VERIFY_LEAF_SIGNATURE"), true],
])("whether %s may come from a file that has changed is %s", (error, expected) => {
  expect(mayBeStale(error)).toBe(expected);
});

test("a failed tunnel names the proxy's variables, and keeps the code by which the SDK retries", () => {
  expect(new TunnelError("s3", true, noResponse("ECONNREFUSED"))).toMatchObject({
    message:
      "cannot reach s3 through the proxy of HTTPS_PROXY (ECONNREFUSED); to connect directly, add the host to NO_PROXY",
    code: "ECONNREFUSED",
  });
});

const NO_URL = "the S3 endpoint is not a URL: AWS_ENDPOINT_URL must have the form https://HOST:PORT";
const NOT_S3 =
  "and not in S3's format: check AWS_ENDPOINT_URL, NO_PROXY, and any gateway in front of the server";
const IN_REGION = { $response: { headers: { "x-amz-bucket-region": "eu-west-1" } } };

// The errors are created in each test, because their message may be replaced.
test.each<[string, () => Error]>([
  [
    "the S3 server does not respond with TLS: check the scheme and port in AWS_ENDPOINT_URL",
    () => noResponse("EPROTO", "SSL routines: wrong version number"),
  ],
  [NO_URL, () => noResponse("ERR_INVALID_URL")],
  [NO_URL, () => noResponse(undefined, "the endpoint `s3:9000` was not a valid URI")],
  [
    "the S3 access key ID or session token contains an invalid character, such as a final newline",
    () => noResponse("ERR_INVALID_CHAR"),
  ],
  [
    "the bucket is in the region eu-west-1: set AWS_REGION to that",
    () => response(301, "PermanentRedirect", IN_REGION),
  ],
  [`the response is HTTP 502 Bad Gateway, ${NOT_S3}`, () => response(502, "UnknownError")],
  [
    `the response is HTTP 599 with an unknown meaning, ${NOT_S3}`,
    () => httpError(599, "unexpected <. Deserialization error: see the response"),
  ],
  [
    "the server's response is not an S3 listing: AWS_ENDPOINT_URL must name the S3 API, without the bucket",
    () => new NoListingError({ httpStatusCode: 200 }),
  ],
])("a known failure is reported with its remedy: %s", (message, errorOf) => {
  expect(errorText(explained(errorOf()))).toBe(message);
});

test.each<[string, () => unknown]>([
  ["another TLS failure", () => noResponse("EPROTO", "handshake failure")],
  ["a wrong version that does not concern TLS", () => noResponse(undefined, "wrong version number")],
  ["an unknown error without a response", () => noResponse(undefined, "UnknownError")],
  ["a redirect without a region", () => response(301, "PermanentRedirect", { $response: {} })],
  ["a denial that names the bucket's region", () => response(403, "AccessDenied", IN_REGION)],
  ["a value that is no error", () => ({ message: "UnknownError", $metadata: { httpStatusCode: 502 } })],
  ["a rejection without a value", () => undefined],
])("%s has no known remedy, and is passed on unchanged", (_, errorOf) => {
  const error = errorOf();
  expect(explained(error)).toBe(error);
  expect(errorText(error)).toBe(errorText(errorOf()));
});

test("an untrusted certificate gets a remedy", () => {
  const cause = noResponse("DEPTH_ZERO_SELF_SIGNED_CERT", "self-signed certificate");
  expect(explained(cause)).toMatchObject({
    message:
      "the S3 server's certificate is not trusted (self-signed certificate); set AWS_CA_BUNDLE to a PEM file with its CA",
    cause,
  });
});

test("a denied download keeps the server's message, and adds the permission that is missing", () => {
  expect(readFailureText(response(403, "AccessDenied", { message: "No access to a.db" }))).toBe(
    "No access to a.db. Reading a backup needs the permission s3:GetObject. Grant it, or export " +
      "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY of a key that has it, and run the command again",
  );
});

test.each([
  [{ $metadata: {}, KeyCount: 0 }, true],
  [{ $metadata: {}, Prefix: "a", ContinuationToken: "b", Contents: undefined }, false],
])("whether the response %j is a listing of objects is %s", (page, isListing) => {
  expect(listsObjects(page)).toBe(isListing);
});
