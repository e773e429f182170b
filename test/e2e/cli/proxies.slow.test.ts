// `etcd gateway` and `etcd grpc-proxy` as processes, in front of a member.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { Client } from "#client";
import { until } from "#testing";
import { EtcdProcess, freePort, newMember, type Target } from "../../support/index.js";
import { Authority } from "../client/certificates.js";

let member: Target;
const children: EtcdProcess[] = [];

beforeAll(async () => {
  member = newMember("process");
  await member.start();
});
afterEach(async () => {
  for (const child of children.splice(0)) await child.stop("SIGKILL");
});
afterAll(() => member.destroy());

function etcd(...args: string[]): EtcdProcess {
  const child = new EtcdProcess(args);
  children.push(child);
  return child;
}

async function ended(child: EtcdProcess): Promise<{ stdout: string; stderr: string; code: number | null }> {
  const { code } = await child.ended;
  return { stdout: child.stdout, stderr: child.stderr, code };
}

test("etcd grpc-proxy generates its own certificate, and starts with flags that have no effect", async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const dataDir = mkdtempSync(join(tmpdir(), "grpc-proxy-"));
  const flags = ["--auto-tls", "--data-dir", dataDir, "--listen-addr", address];
  flags.push("--permit-without-stream", "--enable-pprof", "--experimental-enable-grpc-logging");
  etcd("grpc-proxy", "start", ...flags, `--endpoints=${member.endpoint}`);
  const client = new Client({
    endpoints: [`https://${address}`],
    tls: { insecureSkipVerify: true },
    unreachableAfterMs: 30_000,
  });
  await client.kv.put("a", "b");
  client.close();
  rmSync(dataDir, { recursive: true });
});

test("etcd grpc-proxy reloads renewed certificates, in both directions", async () => {
  const dir = mkdtempSync(join(tmpdir(), "grpc-proxy-"));
  const files = { ca: join(dir, "ca"), cert: join(dir, "cert"), key: join(dir, "key") };
  /** Exchanges the CA and everything that it has signed. */
  const renew = async () => {
    const authority = await Authority.create();
    const { cert, key } = await authority.issue({ commonName: "", ips: ["127.0.0.1"] });
    writeFileSync(files.key, key);
    writeFileSync(files.cert, cert);
    writeFileSync(files.ca, authority.cert);
    return { ca: authority.cert, cert, key };
  };
  const tls = await renew();
  const secured = newMember("process");
  await secured.reservePorts();
  const urls = ["listen-client-urls", "advertise-client-urls"];
  const own = ["--cert-file", files.cert, "--key-file", files.key, "--trusted-ca-file", files.ca];
  const flags = [...urls.map((name) => `--${name}=https://${secured.endpoint}`), ...own];
  await secured.start(flags);
  const address = `127.0.0.1:${await freePort()}`;
  const upstream = ["--cacert", files.ca, "--cert", files.cert, "--key", files.key];
  etcd("grpc-proxy", "start", "--listen-addr", address, "--endpoints", secured.endpoint, ...own, ...upstream);
  const put = async (options: typeof tls) => {
    const client = new Client({ endpoints: [address], tls: options, unreachableAfterMs: 60_000 });
    await client.kv.put("a", "b").finally(() => client.close());
  };
  await put(tls);
  const renewed = await renew();
  await secured.stop();
  await secured.start(flags);
  // The proxy reads its files again after a moment. Until then its certificate is of a CA that the
  // client does not know.
  await until(() =>
    put(renewed).then(
      () => true,
      () => false,
    ),
  );
  await secured.destroy();
  rmSync(dir, { recursive: true });
});

test("etcd grpc-proxy rejects a certificate that would make all of its clients one user", async () => {
  const dir = mkdtempSync(join(tmpdir(), "grpc-proxy-"));
  const { cert, key } = await (await Authority.create()).issue({ commonName: "root" });
  writeFileSync(join(dir, "cert"), cert);
  writeFileSync(join(dir, "key"), key);
  const files = ["--cert", join(dir, "cert"), "--key", join(dir, "key")];
  const { stderr, code } = await ended(etcd("grpc-proxy", "start", "--listen-addr", "127.0.0.1:0", ...files));
  expect(stderr).toContain(`cert has non empty Common Name (root): ${join(dir, "cert")}`);
  expect(code).toBe(1);
  rmSync(dir, { recursive: true });
});

describe.each(["gateway", "grpc-proxy"])("etcd %s", (name) => {
  test("serves a cluster", async () => {
    const address = `127.0.0.1:${await freePort()}`;
    etcd(name, "start", "--listen-addr", address, `--endpoints=${member.endpoint}`);
    const client = new Client({ endpoints: [address], unreachableAfterMs: 20_000 });
    await client.kv.put(name, "through");
    expect(Buffer.from((await client.kv.get(name)).kvs[0].value).toString()).toBe("through");
    client.close();
  });

  test("prints help, and rejects unknown arguments", async () => {
    const help = await ended(etcd(name, "start", "--help"));
    expect(help.stdout).toContain(`Usage:\n  etcd ${name} start [flags]\n`);
    expect(help.code).toBe(0);
    const refused = await ended(etcd(name, "start", "--nope"));
    expect([refused.code, refused.stderr.split("\n")[0]]).toEqual([1, "Error: unknown flag: --nope"]);
    expect((await ended(etcd(name, "start", "--listen-addr", "nowhere"))).code).toBe(1);
    expect((await ended(etcd(name))).code).toBe(0);
  });
});
