import { afterEach, expect, test, vi } from "vitest";
import { ManualClock } from "#testing";
import { SILENCE_MS } from "./deadlines.js";
import { parseBucketUrl, ReloadingClient } from "./s3-client.js";

afterEach(() => vi.unstubAllEnvs());

class ListObjectsV2Command {}

const NO_LISTING = {};

/** Returns a client whose profile asks for virtual hosts, and the styles in which it sends its requests. */
function clientOf(errorOf: (style: string) => object | undefined) {
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_S3_ADDRESSING_STYLE", "AWS_PROFILE"]) vi.stubEnv(name, "");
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
  const client = new ReloadingClient(library as never, new ManualClock());
  const send = (command: object = new ListObjectsV2Command()): Promise<unknown> =>
    client.send(command, { abortSignal: new AbortController().signal });
  return { created, styles, send };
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
])("a request that fails with %o is not repeated in another addressing style", async (error) => {
  const { styles, send } = clientOf((style) => (style === "virtual" ? error : undefined));
  await expect(send()).rejects.toThrow(error === NO_LISTING ? "not an S3 listing" : "virtual failed");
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
