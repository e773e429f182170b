import { afterEach, expect, test, vi } from "vitest";
import { ManualClock } from "#testing";
import { ReloadingClient } from "./s3-client.js";

afterEach(() => vi.unstubAllEnvs());

/** Returns a client whose profile asks for virtual hosts, and the styles in which it sends its requests. */
function clientOf(errorOf: (style: string) => object | undefined) {
  for (const name of ["AWS_ACCESS_KEY_ID", "AWS_S3_ADDRESSING_STYLE", "AWS_PROFILE"]) vi.stubEnv(name, "");
  vi.stubEnv("AWS_ENDPOINT_URL", "http://localhost:1");
  const styles: string[] = [];
  class S3Client {
    constructor(private readonly settings: { forcePathStyle: boolean }) {}

    async send() {
      const style = this.settings.forcePathStyle ? "path" : "virtual";
      styles.push(style);
      const error = errorOf(style);
      if (error !== undefined) throw Object.assign(new Error(`${style} failed`), error);
      return {};
    }
  }
  const parseKnownFiles = async () => ({ default: { "s3.addressing_style": "virtual" } });
  const library = { S3Client, DeleteObjectCommand: class {}, parseKnownFiles };
  const client = new ReloadingClient(library as never, new ManualClock());
  return { styles, send: () => client.send({}, { abortSignal: new AbortController().signal }) };
}

test.each([{ code: "ENOTFOUND" }, { code: "ERR_TLS_CERT_ALTNAME_INVALID" }, { name: "NoSuchBucket" }])(
  "a server without host names for buckets gets the path style, as it did from 0.5.0: %o",
  async (error) => {
    const { styles, send } = clientOf((style) => (style === "virtual" ? error : undefined));
    await send();
    await send();
    expect(styles).toEqual(["virtual", "path", "path"]);
  },
);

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

test("a bucket that neither style finds is reported with the error of the configured one", async () => {
  await expect(clientOf(() => ({ name: "NoSuchBucket" })).send()).rejects.toThrow("virtual failed");
});
