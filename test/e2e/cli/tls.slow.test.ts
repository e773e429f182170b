// Tests etcdctl's TLS flags against a Go member that requires client certificates. Ours must connect whenever
// the Go etcdctl does, and must name the cause otherwise.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePort, have, newMember, type Target } from "../../support/index.js";
import { Authority, type Identity } from "../client/certificates.js";
import { runOurs, runReference } from "./in-process.js";

const hasReference = have("reference");
const directory = mkdtempSync(join(tmpdir(), "etcdctl-tls-"));
let member: Target | undefined;
let endpoint = "";

const file = (name: string): string => join(directory, name);

function save(name: string, { cert, key }: Identity): void {
  writeFileSync(file(`${name}.crt`), cert);
  writeFileSync(file(`${name}.key`), key);
}

beforeAll(async () => {
  if (!hasReference) return;
  const authority = await Authority.create();
  writeFileSync(file("ca.crt"), authority.cert);
  writeFileSync(file("other.crt"), (await Authority.create("other")).cert);
  save("server", await authority.issue({ ips: ["127.0.0.1"], dns: ["localhost"] }));
  save("client", await authority.issue({ commonName: "someone" }));
  const revoked = await authority.issue({ commonName: "nobody" });
  save("revoked", revoked);
  writeFileSync(file("revoked.crl"), await authority.revocationList([revoked], "raw"));
  endpoint = `127.0.0.1:${await freePort()}`;
  // The member's plain URL stays: it is how the harness knows that the member is up.
  member = newMember("reference", [
    ...["--listen-client-urls", `https://${endpoint}`, "--advertise-client-urls", `https://${endpoint}`],
    ...["--cert-file", file("server.crt"), "--key-file", file("server.key")],
    ...["--client-cert-auth", "--trusted-ca-file", file("ca.crt"), "--client-crl-file", file("revoked.crl")],
  ]);
  await member.start();
});

afterAll(async () => {
  await member?.destroy();
  rmSync(directory, { recursive: true });
});

const CA = "--cacert ca.crt";
const IDENTITY = "--cert client.crt --key client.key";

function argsOf(flags: string, scheme: string): string[] {
  const paths = flags.split(" ").map((word) => (/\.(crt|key)$/.test(word) ? file(word) : word));
  return ["put", "a", "b", "--endpoints", `${scheme}${endpoint}`, "--command-timeout", "2s", ...paths];
}

describe.skipIf(!hasReference)("etcdctl over TLS", () => {
  test.each([
    ["", `${CA} ${IDENTITY}`],
    ["https://", `${CA} ${IDENTITY}`],
    ["https://", `--insecure-skip-tls-verify ${IDENTITY}`],
  ])("connects to %s with %s", async (scheme, flags) => {
    const args = argsOf(flags, scheme);
    const expected = { stdout: "OK\n", stderr: "", code: 0 };
    expect(await runReference({ args })).toEqual(expected);
    expect(await runOurs({ args })).toEqual(expected);
  });

  test.each([
    ["no client certificate", "https://", CA, /certificate/],
    ["another authority", "", `--cacert other.crt ${IDENTITY}`, /certificate/],
    ["no authority", "", IDENTITY, /certificate/],
    ["no TLS", "http://", "--insecure-transport", /./],
  ])("rejects and says why: %s", async (_title, scheme, flags, cause) => {
    const args = argsOf(flags, scheme);
    expect((await runReference({ args })).code).toBe(1);
    const { code, stderr } = await runOurs({ args });
    expect(code).toBe(1);
    expect(stderr).toMatch(cause);
  });

  test("keeps retrying with a revoked certificate, as the reference does", async () => {
    const args = argsOf(`${CA} --cert revoked.crt --key revoked.key`, "https://");
    const late = expect.stringMatching(/Error: context deadline exceeded\n$/) as string;
    expect(await runReference({ args })).toEqual({ stdout: "", stderr: late, code: 1 });
    expect(await runOurs({ args })).toEqual({ stdout: "", stderr: late, code: 1 });
  });

  test.each(["--cert client.crt", "--key client.key", "--cacert none.crt", "--cert  --key client.key"])(
    "rejects %s as the reference does",
    async (flags) => {
      const args = argsOf(flags, "");
      expect(await runOurs({ args })).toEqual(await runReference({ args }));
    },
  );
});
