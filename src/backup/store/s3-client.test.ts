import { afterEach, expect, test, vi } from "vitest";
import { ManualClock } from "#testing";
import { SILENCE_MS } from "./deadlines.js";
import { parseBucketUrl, ReloadingClient } from "./s3-client.js";

afterEach(() => vi.unstubAllEnvs());

class ListObjectsV2Command {}

const NO_LISTING = {};

/** Returns a client whose profile asks for virtual hosts, and the styles in which it sends its requests. */
function clientOf(errorOf: (style: string) => object | undefined) {
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_S3_ADDRESSING_STYLE", "AWS_PROFILE", "AWS_S3_STRICT"])
    vi.stubEnv(name, "");
  vi.stubEnv("AWS_ENDPOINT_URL", "http://localhost:1");
  const styles: string[] = [];
  const created: object[] = [];
  class S3Client {
    constructor(private readonly settings: { forcePathStyle: boolean }) {
      created.push(settings);
    }

    async send() {
      const style = this.settings.forcePathStyle ? "path" : "virtual";
      styles.push(style);
      const error = errorOf(style);
      // A list of buckets can have this field too.
      if (error === NO_LISTING) return { Prefix: "etcd/", $metadata: { httpStatusCode: 200 } };
      if (error !== undefined) throw Object.assign(new Error(`${style} failed`), error);
      return { IsTruncated: false };
    }
  }
  const parseKnownFiles = async () => ({ default: { "s3.addressing_style": "virtual" } });
  const library = {
    S3Client,
    ListObjectsV2Command,
    GetObjectCommand: class {},
    DeleteObjectCommand: class {},
    parseKnownFiles,
  };
  const warnings: string[] = [];
  const client = new ReloadingClient(library as never, new ManualClock(), (text) => warnings.push(text));
  const send = (command: object = new ListObjectsV2Command()): Promise<unknown> =>
    client.send(command, { abortSignal: new AbortController().signal });
  return { created, styles, send, warnings };
}

test("the SDK gets our connections, deadlines that spare a slow upload, and no newer checksums", async () => {
  const { created, send } = clientOf(() => undefined);
  await send();
  expect(created).toMatchObject([
    {
      ignoreCache: true,
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      expectContinueHeader: false,
      requestHandler: {
        connectionTimeout: SILENCE_MS,
        socketTimeout: 0,
        requestTimeout: SILENCE_MS,
        throwOnRequestTimeout: true,
        httpAgent: expect.anything(),
        httpsAgent: expect.anything(),
      },
    },
  ]);
});

test("a user without a home directory is told to set HOME", async () => {
  const { send } = clientOf(() => ({ code: "ERR_SYSTEM_ERROR", syscall: "uv_os_homedir" }));
  await expect(send()).rejects.toThrow("set HOME");
});

test.each([
  { code: "ENOTFOUND" },
  { code: "ERR_TLS_CERT_ALTNAME_INVALID" },
  { name: "NoSuchBucket" },
  { code: "ECONNREFUSED" },
  { name: "AccessDenied", $metadata: { httpStatusCode: 403 } },
  NO_LISTING,
])("a server without host names for buckets gets the path style, as it did from 0.5.0: %o", async (error) => {
  const { styles, send } = clientOf((style) => (style === "virtual" ? error : undefined));
  await send();
  await send();
  expect(styles).toEqual(["virtual", "path", "path"]);
});

test("an outage of DNS does not change the style for a server that needs virtual hosts", async () => {
  let hasDns = false;
  const { styles, send } = clientOf((style) => {
    if (style === "path") return { name: "PathStyleDomainForbidden" };
    return hasDns ? undefined : { code: "EAI_AGAIN" };
  });
  await expect(send()).rejects.toThrow();
  hasDns = true;
  await send();
  expect(styles).toEqual(["virtual", "path", "virtual"]);
});

test("an upload never changes the style, in which it could reach another bucket", async () => {
  let error: object | undefined;
  const { styles, send } = clientOf((style) => (style === "virtual" ? NO_LISTING : error));
  await send();
  for (error of [{ code: "EAI_AGAIN" }, { name: "NoSuchBucket" }])
    await expect(send({})).rejects.toThrow("path failed");
  expect(styles).toEqual(["virtual", "path", "path", "path"]);
});

test("a rejected key is reported, although the first style does not reach the bucket", async () => {
  const rejection = { name: "InvalidAccessKeyId", $metadata: { httpStatusCode: 403 } };
  const { send } = clientOf((style) => (style === "virtual" ? NO_LISTING : rejection));
  await expect(send()).rejects.toMatchObject(rejection);
});

test("a style from the variable has the same fallback", async () => {
  const { styles, send } = clientOf((style) => (style === "virtual" ? NO_LISTING : undefined));
  vi.stubEnv("AWS_S3_ADDRESSING_STYLE", "virtual");
  await send();
  expect(styles).toEqual(["virtual", "path"]);
});

test("a bucket that neither style finds is reported with the error of the configured one", async () => {
  await expect(clientOf(() => ({ name: "NoSuchBucket" })).send()).rejects.toThrow("virtual failed");
});

test("each change of the way is logged once, with its cause", async () => {
  let working = "";
  const { send, warnings } = clientOf((style) => (style === working ? undefined : { name: "NoSuchBucket" }));
  for (working of ["virtual", "path", "path", "virtual"]) await Promise.all([send(), send()]);
  expect(warnings).toEqual([
    expect.stringMatching(/fall back .* path style.* virtual failed; AWS_S3_STRICT/),
    expect.stringMatching(/return to the configured .* path failed/),
  ]);
});

test("AWS_S3_STRICT forbids the other style", async () => {
  const { styles, send } = clientOf((style) => (style === "virtual" ? { name: "NoSuchBucket" } : undefined));
  vi.stubEnv("AWS_S3_STRICT", "true");
  await expect(send()).rejects.toThrow("virtual failed");
  expect(styles).toEqual(["virtual"]);
});

test.each([
  ["s3://bucket", { Bucket: "bucket", prefix: "" }],
  ["s3://bucket//", { Bucket: "bucket", prefix: "" }],
  ["s3://bucket/a/b", { Bucket: "bucket", prefix: "a/b/" }],
  ["s3://bucket/a//", { Bucket: "bucket", prefix: "a/" }],
  ["s3://", undefined],
  ["/mnt/s3://bucket", undefined],
])("the location %s is parsed as %j", (url, expected) => {
  expect(parseBucketUrl(url)).toEqual(expected);
});
