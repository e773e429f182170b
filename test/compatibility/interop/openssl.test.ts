// A member's port for clients as `openssl s_client` sees it: versions, ciphers, revoked certificates, and a
// renewed one.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Authority, type Identity } from "../../e2e/client/certificates.js";
import { have, newMember, type ProcessMember } from "../../support/index.js";

const REQUEST = "GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n";

describe.runIf(have("openssl"))("openssl s_client", () => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-openssl-"));
  const file = (name: string): string => join(folder, name);
  let authority: Authority;
  let member: ProcessMember;
  let port: number;

  function save(name: string, { cert, key }: Identity): void {
    writeFileSync(file(`${name}.key`), key);
    writeFileSync(file(`${name}.crt`), cert);
  }

  /** What openssl says of the connection and how the request ended, in one line. */
  function connect(client: string, ...args: string[]): string {
    const identity = client === "" ? [] : ["-cert", file(`${client}.crt`), "-key", file(`${client}.key`)];
    const trust = ["-CAfile", file("ca.crt"), "-verify_return_error", "-brief", "-ign_eof"];
    const target = ["s_client", "-connect", `127.0.0.1:${port}`, ...trust, ...identity, ...args];
    const { stdout, stderr } = spawnSync("openssl", target, {
      input: REQUEST,
      encoding: "utf8",
      timeout: 20_000,
    });
    if (!stdout.startsWith("HTTP/1.1 200")) return "refused";
    const field = (name: string): string => new RegExp(`^${name}: (.*)$`, "m").exec(stderr)?.[1] ?? "?";
    return `${field("Protocol version")} ${field("Ciphersuite")} ${field("Peer certificate")}`;
  }

  beforeAll(async () => {
    authority = await Authority.create();
    writeFileSync(file("ca.crt"), authority.cert);
    save("server", await authority.issue({ commonName: "first", ips: ["127.0.0.1"] }));
    save("good", await authority.issue({ commonName: "alice" }));
    const revoked = await authority.issue({ commonName: "mallory" });
    save("revoked", revoked);
    writeFileSync(file("clients.crl"), await authority.revocationList([revoked]));
    member = await newMember("process").reservePorts();
    port = member.place.clientPort!;
    const url = `https://${member.endpoint}`;
    await member.start([
      ...["--listen-client-urls", url, "--advertise-client-urls", url],
      ...[
        "--cert-file",
        file("server.crt"),
        "--key-file",
        file("server.key"),
        "--trusted-ca-file",
        file("ca.crt"),
      ],
      ...["--client-cert-auth", "--client-crl-file", file("clients.crl")],
      ...["--cipher-suites", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_AES_128_GCM_SHA256"],
    ]);
  });
  afterAll(async () => {
    await member?.destroy();
    rmSync(folder, { recursive: true });
  });

  test("agrees on versions and ciphers", () => {
    expect(connect("good")).toBe("TLSv1.3 TLS_AES_128_GCM_SHA256 CN = first");
    expect(connect("good", "-tls1_2")).toBe("TLSv1.2 ECDHE-ECDSA-AES256-GCM-SHA384 CN = first");
    expect(connect("good", "-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-GCM-SHA256")).toBe("refused");
    expect(connect("good", "-tls1_1", "-cipher", "ALL:@SECLEVEL=0")).toBe("refused");
  });

  test("is rejected without a certificate, and with a revoked one", () => {
    for (const version of ["-tls1_2", "-tls1_3"]) {
      expect(connect("", version)).toBe("refused");
      expect(connect("revoked", version)).toBe("refused");
    }
  });

  test("sees a renewed certificate without a restart", async () => {
    save("server", await authority.issue({ commonName: "second", ips: ["127.0.0.1"] }));
    await expect.poll(() => connect("good"), { interval: 500 }).toMatch(/CN = second$/);
  });
});
