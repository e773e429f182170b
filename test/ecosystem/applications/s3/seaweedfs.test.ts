// Tests the bucket store with the real AWS SDK against a real S3 server, which verifies signatures and has a
// certificate from a private CA. Everything listens on the loopback network.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { ClientRequest, createServer, type RequestListener } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { buffer } from "node:stream/consumers";
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { ManualClock } from "#testing";
import { BucketStore } from "../../../../src/backup/store/bucket-store.js";
import { SILENCE_MS } from "../../../../src/backup/store/deadlines.js";
import { loadLibrary, RELOAD_MS } from "../../../../src/backup/store/s3-client.js";
import { eventually, freePort, have, S3_MODULES, SEAWEEDFS } from "../../../support/index.js";
import { Program } from "../support.js";

const MIB = 1024 * 1024;
const SHORT_MS = 50;
const EMPTY_LISTING = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";
const SMALL = [Buffer.from("content")];

describe.runIf(have("seaweedfs"))("a bucket on SeaweedFS", () => {
  let directory: string;
  let server: Program;
  let port: number;
  let clock: ManualClock;
  /** The server creates these outside its directory. */
  const sockets: string[] = [];
  const path = (name: string): string => join(directory, name);

  function useKey(id: string): void {
    writeFileSync(
      path("credentials"),
      `[default]\naws_access_key_id = ${id}\naws_secret_access_key = dummy\n`,
    );
  }

  function configure(): void {
    for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) vi.stubEnv(name, undefined);
    vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
    vi.stubEnv("AWS_ENDPOINT_URL", `https://localhost:${port}`);
    vi.stubEnv("AWS_CA_BUNDLE", path("s3.pem"));
    vi.stubEnv("AWS_CONFIG_FILE", path("config"));
    vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", path("credentials"));
    writeFileSync(path("config"), "");
    useKey("writer");
    clock = new ManualClock();
  }

  const newStore = (): BucketStore => new BucketStore("s3://backups/etcd", clock, loadLibrary(S3_MODULES));

  function open(): BucketStore {
    const store = newStore();
    onTestFinished(() => store.close());
    return store;
  }

  /** Starts a proxy that needs a password and leads to the server. Returns the targets that it has tunneled. */
  async function useProxy(password = "p%40ss", leadsTo = port): Promise<string[]> {
    const targets: string[] = [];
    const proxy = createServer().on("connect", ({ url = "", headers }, client) => {
      if (headers["proxy-authorization"] !== `Basic ${btoa("user:p@ss")}`)
        return void client.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
      targets.push(url);
      client.write("HTTP/1.1 200 OK\r\n\r\n");
      pipeline(client, connect(leadsTo, "127.0.0.1"), client, () => {});
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void proxy.close());
    vi.stubEnv("HTTPS_PROXY", `http://user:${password}@127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    return targets;
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "etcd-seaweedfs-"));
    const request =
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout s3.key -out s3.pem -subj /CN=s3 " +
      "-addext subjectAltName=DNS:localhost,DNS:backups.localhost";
    execFileSync("openssl", request.split(" "), { cwd: directory, stdio: "ignore" });
    const identities = Object.entries({ writer: ["Admin"], reader: ["Read", "List"] }).map(
      ([name, actions]) => ({ name, actions, credentials: [{ accessKey: name, secretKey: "dummy" }] }),
    );
    writeFileSync(path("s3.json"), JSON.stringify({ identities }));
    port = await freePort();
    const flags = [
      ...["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", `-dir=${directory}`],
      ...["-master.volumeSizeLimitMB=64", "-volume.max=32", "-master.peers=none"],
      ...["-s3", "-s3.port.iceberg=0", "-s3.domainName=localhost"],
      ...[
        `-s3.config=${path("s3.json")}`,
        `-s3.cert.file=${path("s3.pem")}`,
        `-s3.key.file=${path("s3.key")}`,
      ],
      ...[`-s3.localSocket=${path("s3.sock")}`, `-filer.localSocket=${path("filer.sock")}`],
    ];
    for (const part of ["master", "volume", "filer", "s3"]) {
      const grpcPort = await freePort();
      flags.push(
        `-${part}.port.grpc=${grpcPort}`,
        `-${part}.port=${part === "s3" ? port : await freePort()}`,
      );
      sockets.push(`/tmp/seaweedfs-${part}-grpc-${grpcPort}.sock`);
    }
    server = new Program([SEAWEEDFS, "server", ...flags]);
    configure();
    const store = newStore();
    // The server creates the bucket at the first upload.
    await eventually("the server accepts uploads", () => store.write("first", SMALL)).finally(() =>
      store.close(),
    );
  });
  afterAll(async () => {
    // A graceful stop takes 30 s.
    await server.end("SIGKILL");
    for (const socket of sockets) rmSync(socket, { force: true });
    rmSync(directory, { recursive: true, force: true });
  });
  beforeEach(configure);
  afterEach(() => void vi.unstubAllEnvs());

  test.each([0, 3 * MIB, 16 * MIB + 1])(
    "an object of %d bytes is stored, listed and deleted",
    async (bytes) => {
      const [store, content] = [open(), randomBytes(bytes)];
      await store.write("a/b/object", [content]);
      expect(await store.list("a/b")).toEqual([{ name: "a/b/object", bytes, isDirectory: false }]);
      expect((await buffer(store.read("a/b/object"))).equals(content)).toBe(true);
      await store.delete("a/b/object");
      await expect(buffer(store.read("a/b/object"))).rejects.toMatchObject({ code: "ENOENT" });
    },
  );

  test("an unknown CA is reported with the remedy, and a new bundle needs no restart", async () => {
    vi.stubEnv("AWS_CA_BUNDLE", path("missing.pem"));
    await expect(open().list("")).rejects.toThrow(/the CA bundle cannot be read: .*missing.pem/);
    vi.stubEnv("AWS_CA_BUNDLE", "");
    const store = open();
    await expect(store.list("")).rejects.toThrow("set AWS_CA_BUNDLE to a PEM file with its CA");
    writeFileSync(path("config"), `[default]\nca_bundle = ${path("s3.pem")}\n`);
    clock.advance(RELOAD_MS);
    expect(await store.list("", "first")).toHaveLength(1);
  });

  test("a rejected key is read again, and the request succeeds with the new one", async () => {
    useKey("reader");
    const store = open();
    await expect(store.write("rotated", SMALL)).rejects.toThrow("Access Denied");
    useKey("writer");
    clock.advance(RELOAD_MS);
    expect(await store.write("rotated", SMALL)).toBe(7);
  });

  test.each([
    [200, "<html><body>Sign in</body></html>", "is not an S3 listing"],
    [200, "", "is not an S3 listing"],
    [413, "<html><body>Too large<hr></body></html>", "HTTP 413 Payload Too Large"],
    [405, "", "HTTP 405 Method Not Allowed"],
    [301, "<Error><Code>PermanentRedirect</Code></Error>", "the bucket is in the region eu-west-1"],
  ])("the response %d %j is reported with its cause", async (status, body, message) => {
    const other = createServer((_, response) => {
      response.writeHead(status, { "x-amz-bucket-region": "eu-west-1" }).end(body);
    });
    await once(other.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void other.close());
    vi.stubEnv("AWS_ENDPOINT_URL", `http://127.0.0.1:${(other.address() as AddressInfo).port}`);
    await expect(open().list("")).rejects.toThrow(message);
  });

  test.each([
    [7, "but does not list it"],
    [16 * MIB, "has no upload ID"],
  ])("an upload of %d bytes fails if a gateway responds with a web page", async (bytes, message) => {
    const gateway = createServer((request, response) => {
      const body = request.method === "GET" ? EMPTY_LISTING : "<html><body>Maintenance</body></html>";
      request.resume().on("end", () => response.writeHead(200, { etag: '"5f3a-1c"' }).end(body));
    });
    await once(gateway.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void gateway.close());
    vi.stubEnv("AWS_ENDPOINT_URL", `http://127.0.0.1:${(gateway.address() as AddressInfo).port}`);
    await expect(open().write("a/lost", [Buffer.alloc(bytes)])).rejects.toThrow(message);
  });

  /** Opens a store on this server, with an SDK whose own timeouts for a response last only `SHORT_MS`. */
  async function openImpatient(listener: RequestListener): Promise<BucketStore> {
    const other = createServer(listener);
    await once(other.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => other.close().closeAllConnections());
    vi.stubEnv("AWS_ENDPOINT_URL", `http://127.0.0.1:${(other.address() as AddressInfo).port}`);
    const library = loadLibrary(S3_MODULES);
    class S3Client extends library.S3Client {
      constructor(config: object) {
        const { requestHandler } = config as { requestHandler: Record<string, unknown> };
        for (const name of ["socketTimeout", "requestTimeout"]) requestHandler[name] &&= SHORT_MS;
        super(config);
      }
    }
    const store = new BucketStore("s3://backups/etcd", clock, { ...library, S3Client });
    onTestFinished(() => store.close());
    return store;
  }

  test("after a failure the next request has a new connection, which may lead to another address", async () => {
    vi.stubEnv("AWS_MAX_ATTEMPTS", "1");
    let first: unknown;
    const store = await openImpatient(({ socket }, response) => {
      first ??= socket;
      if (socket === first) response.writeHead(503).end("<Error><Message>down</Message></Error>");
      else response.end(EMPTY_LISTING);
    });
    await expect(store.list("")).rejects.toThrow("down");
    expect(await store.list("")).toEqual([]);
  });

  test("a slow part and a slow assembly are limited only by the store's deadlines", async () => {
    const methods: unknown[] = [];
    const store = await openImpatient((request, response) => {
      methods.push(request.method);
      request.resume();
      setTimeout(() => response.end("<Result><UploadId>1</UploadId></Result>"), 3 * SHORT_MS);
    });
    expect(await store.uploadInParts("slow", SMALL, async () => true)).toBe(true);
    expect(methods).toEqual(["POST", "PUT", "POST"]);
  });

  test("a request for a role's credentials times out, although the store cannot abort it", async () => {
    writeFileSync(path("credentials"), "");
    writeFileSync(path("token"), "dummy");
    vi.stubEnv("AWS_ROLE_ARN", "arn:aws:iam::1:role/backups");
    vi.stubEnv("AWS_WEB_IDENTITY_TOKEN_FILE", path("token"));
    const store = await openImpatient(() => {});
    await expect(store.list("")).rejects.toMatchObject({ name: "TimeoutError" });
  });

  test("a key that ends with a newline is reported", async () => {
    vi.stubEnv("AWS_ACCESS_KEY_ID", "writer\n");
    vi.stubEnv("AWS_SECRET_ACCESS_KEY", "dummy");
    await expect(open().list("")).rejects.toThrow("such as a final newline");
  });

  test.each([0, 7])("an upload of %d bytes is confirmed without a listing", async (bytes) => {
    const store = open();
    const list = vi.spyOn(store, "list");
    await store.write("confirmed", [Buffer.alloc(bytes)]);
    expect(list).not.toHaveBeenCalled();
  });

  test("empty variables count as unset", async () => {
    const names =
      "REGION DEFAULT_REGION ENDPOINT_URL_S3 PROFILE ACCESS_KEY_ID SECRET_ACCESS_KEY SESSION_TOKEN ROLE_ARN " +
      "WEB_IDENTITY_TOKEN_FILE S3_ADDRESSING_STYLE MAX_ATTEMPTS RETRY_MODE DEFAULTS_MODE USE_FIPS_ENDPOINT";
    for (const name of names.split(" ")) vi.stubEnv(`AWS_${name}`, "");
    vi.stubEnv("HTTPS_PROXY", "");
    expect(await open().write("empty", SMALL)).toBe(7);
    vi.stubEnv("AWS_RETRY_MODE", undefined);
    expect(await open().write("empty", SMALL)).toBe(7);
  });

  test("a large upload goes through the proxy, with the addressing style of the profile", async () => {
    const targets = await useProxy();
    await open().list("");
    writeFileSync(path("config"), "[default]\ns3 =\n  addressing_style = virtual\n");
    await open().write("proxied", [randomBytes(3 * MIB)]);
    expect(targets).toEqual([`localhost:${port}`, `backups.localhost:${port}`]);
    expect(await open().list("", "proxied")).toMatchObject([{ bytes: 3 * MIB }]);
  });

  test("a request succeeds even if the server is faster than the process", async () => {
    vi.stubEnv("AWS_MAX_ATTEMPTS", "1");
    const { onSocket } = ClientRequest.prototype;
    const spy = vi.spyOn(ClientRequest.prototype, "onSocket");
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementation(function (this: ClientRequest, ...args) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SHORT_MS);
      onSocket.apply(this, args);
    });
    expect(await open().list("", "first")).toHaveLength(1);
  });

  /** Starts a server that responds to listings with this status and body, or with an empty listing. */
  async function serve(rejection: () => readonly [number, string] | undefined): Promise<number> {
    const other = createServer((_, response) => {
      const [status, body] = rejection() ?? [200, EMPTY_LISTING];
      response.writeHead(status).end(body);
    });
    await once(other.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void other.close());
    return (other.address() as AddressInfo).port;
  }

  test.each([
    [403, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>"],
    [502, "<html><body>Bad gateway<hr></body></html>"],
    [200, "<html><body>Sign in</body></html>"],
  ])("after the response %d through the proxy, the server is not tried directly", async (status, body) => {
    const seen: string[] = [];
    await useProxy(undefined, await serve(() => (seen.push("proxy") ? [status, body] : undefined)));
    vi.stubEnv("HTTP_PROXY", process.env.HTTPS_PROXY);
    vi.stubEnv("AWS_ENDPOINT_URL", `http://127.0.0.1:${await serve(() => void seen.push("direct"))}`);
    vi.stubEnv("AWS_MAX_ATTEMPTS", "1");
    await expect(open().list("")).rejects.toThrow();
    vi.stubEnv("NO_PROXY", "127.0.0.1");
    await open().list("");
    expect(seen).toEqual(["proxy", "direct"]);
  });

  test.each(["127.0.0.1", "localhost"])("the endpoint %s without a scheme is reported", async (host) => {
    vi.stubEnv("AWS_ENDPOINT_URL", `${host}:${port}`);
    await expect(open().list("")).rejects.toThrow("AWS_ENDPOINT_URL must have the form");
  });

  test("a CA bundle may begin with a byte order mark", async () => {
    writeFileSync(path("bom.pem"), `\ufeff${readFileSync(path("s3.pem"), "utf8")}`);
    vi.stubEnv("AWS_CA_BUNDLE", path("bom.pem"));
    expect(await open().list("", "first")).toHaveLength(1);
  });

  test("a server that rejects the profile's region gets no other, unless AWS_REGION names one", async () => {
    const regions = await useStrictServer((region) =>
      region === "us-east-1" ? undefined : "AuthorizationHeaderMalformed",
    );
    await expect(open().list("")).rejects.toThrow("AuthorizationHeaderMalformed");
    vi.stubEnv("AWS_REGION", "us-east-1");
    await open().list("");
    expect(regions).toEqual(["eu-west-1", "us-east-1"]);
    vi.stubEnv("AWS_ENDPOINT_URL", process.env.AWS_ENDPOINT_URL?.replace("http:", "https:"));
    await expect(open().list("")).rejects.toThrow("does not respond with TLS");
  });

  /** Starts a server that responds with the error that `errorFor` returns. Returns the regions of its requests. */
  async function useStrictServer(errorFor: (region: string) => string | undefined): Promise<string[]> {
    const regions: string[] = [];
    const strict = createServer(({ headers }, response) => {
      const region = String(headers.authorization).split("/")[2];
      regions.push(region);
      const code = errorFor(region);
      if (code === undefined) return void response.end(EMPTY_LISTING);
      response.writeHead(400);
      response.end(`<Error><Code>${code}</Code><Message>${code}</Message></Error>`);
    });
    await once(strict.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void strict.close());
    vi.stubEnv("AWS_ENDPOINT_URL", `http://127.0.0.1:${(strict.address() as AddressInfo).port}`);
    writeFileSync(path("config"), "[default]\nregion = eu-west-1\n");
    return regions;
  }

  test("a credential_process that hangs is started again", async () => {
    const key = JSON.stringify({ Version: 1, AccessKeyId: "writer", SecretAccessKey: "dummy" });
    const script = `mkdir hung && while [ -d hung ]; do sleep 0.1; done\necho '${key}'\n`;
    writeFileSync(path("helper"), `cd ${directory}\n${script}`);
    onTestFinished(() => rmSync(path("hung"), { recursive: true, force: true }));
    writeFileSync(path("credentials"), `[default]\ncredential_process = sh ${path("helper")}\n`);
    const store = open();
    const first = store.list("");
    await eventually("the program has started", async () => statSync(path("hung")));
    clock.advance(SILENCE_MS);
    await expect(first).rejects.toThrow("did not respond");
    expect(await store.list("", "first")).toHaveLength(1);
  });

  test("the proxy's denial is final", async () => {
    await useProxy("wrong");
    await expect(open().list("")).rejects.toThrow(/HTTPS_PROXY \(it responded with 407 .*NO_PROXY$/);
  });
});
