// etcdctl certificates: issuing, renewal, CA rotation and the peer CA. certificate-files.slow.test.ts covers files
// that people have edited, and certificate-own-ca.slow.test.ts covers CAs from other tools.

import { createPrivateKey } from "node:crypto";
import { chmodSync, lstatSync, statSync, symlinkSync } from "node:fs";
import { expect, test } from "vitest";
import { SILENT } from "#base";
import { closeCertificates, loadCertificates } from "#certificates";
import { defaultConfig, type TransportSecurity } from "#config";
import { certificatesIn } from "#embed";
import { handshakeInMemory, TlsRules } from "#rpc";
import {
  certificate,
  contents,
  daysLeft,
  fail,
  isTrusted,
  path,
  removePeerFiles,
  succeed,
  text,
  useCertificateDirectory,
  warnings,
  write,
} from "./certificate-directory.js";

useCertificateDirectory();

/** The TLS settings of a machine that has loaded the files as they are now. */
function machine(name: string, trustFile: string): TlsRules {
  const [cert, key, ca] = [`${name}.pem`, `${name}.key`, trustFile].map((file) => Buffer.from(text(file)));
  return new TlsRules({ cert, key, ca });
}

const connect = (from: TlsRules, to: TlsRules): Promise<string | undefined> =>
  handshakeInMemory(to, { ...from.clientOptions, servername: "localhost" });

/** Checks that members with the files of consecutive steps accept each other, in both directions. */
async function expectNoInterruption(steps: readonly TlsRules[]): Promise<void> {
  for (const [i, later] of steps.slice(1).entries())
    expect([await connect(steps[i], later), await connect(later, steps[i])], `step ${i + 1}`).toEqual([
      undefined,
      undefined,
    ]);
}

test("the CAs and the certificates of a member and of clients are issued and listed", async () => {
  expect(await succeed("authority")).toMatch(
    /^authority.pem, valid until \d{4}-\d\d-\d\d, etcd CA \S+ \w+\nauthority.peer.pem, .*, etcd peer CA .*\n$/,
  );
  await succeed("member", "m1", "https://10.0.0.1:2380", "M1.example.com,fd00::1");
  await succeed("client", "a,b=c", "--days", "30");
  await succeed("client", "proxy", "--anonymous");
  expect(certificate("proxy").toLegacyObject().subject).toEqual({ O: "etcd" });
  const loopback = "DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1";
  for (const name of ["m1", "m1.peer"]) {
    expect(certificate(name).subjectAltName).toBe(
      `IP Address:10.0.0.1, DNS:m1.example.com, IP Address:FD00:0:0:0:0:0:0:1, ${loopback}`,
    );
    expect(certificate(name).keyUsage).toEqual(["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"]);
  }
  expect(certificate("a,b=c").toLegacyObject().subject).toEqual({ CN: "a,b=c" });
  expect([daysLeft("authority"), daysLeft("m1"), daysLeft("a,b=c")]).toEqual([3650, 365, 30]);
  for (const name of ["m1", "m1.peer", "a,b=c", "authority", "authority.peer"]) {
    expect(isTrusted(name, name.endsWith(".peer") ? "ca.peer.pem" : "ca.pem")).toBe(true);
    expect(certificate(name).checkPrivateKey(createPrivateKey(text(`${name}.key`)))).toBe(true);
    expect(statSync(path(`${name}.key`)).mode & 0o777).toBe(0o600);
  }
  expect((await succeed("list")).match(/^\S+(?=,)/gm)).toEqual([
    "authority.pem",
    "authority.peer.pem",
    "a,b=c.pem",
    "m1.pem",
    "m1.peer.pem",
    "proxy.pem",
  ]);
});

test("only members can be peers", async () => {
  await succeed("authority");
  await succeed("member", "m1", "10.0.0.1");
  await succeed("member", "m2", "10.0.0.2");
  await succeed("client", "m3");
  const toPeerPort = (name: string) =>
    connect(machine(name, "ca.peer.pem"), machine("m1.peer", "ca.peer.pem"));
  expect(await toPeerPort("m2.peer")).toBeUndefined();
  expect(await toPeerPort("m3")).toContain("signed by unknown authority");
  expect(await toPeerPort("m2")).toContain("signed by unknown authority");
  expect(await fail("client", "m2.peer")).toContain("m2.peer.pem already exists");
  write("m3.peer.pem", text("m3.pem"));
  expect(await fail("renew")).toContain("m3.peer.pem is a client's certificate");
});

test("a certificate whose name ends in .peer is signed and renewed by the main CA", async () => {
  await succeed("authority");
  await succeed("member", "m1.peer", "10.1.0.1");
  await succeed("client", "app.peer");
  await succeed("client", "proxy.peer", "--anonymous");
  const before = text("m1.peer.pem");
  expect(await warnings("member", "m1", "10.0.0.1", "--overwrite")).toContain("issued separately");
  await succeed("renew", "m1");
  expect(text("m1.peer.pem")).toBe(before);
  await succeed("renew");
  expect(["m1.peer", "app.peer", "proxy.peer"].filter((name) => !isTrusted(name))).toEqual([]);
  expect(certificate("m1.peer").checkIP("10.1.0.1")).toBe("10.1.0.1");
});

test("a member named after another one's peer files replaces them once, and keeps copies", async () => {
  await succeed("authority");
  await succeed("member", "m1", "10.0.0.1");
  const before = [text("m1.peer.pem"), text("m1.peer.key")];
  expect(await warnings("member", "m1.peer", "10.1.0.1")).toContain("m1.peer.pem.replaced");
  expect([text("m1.peer.pem.replaced"), text("m1.peer.key.replaced")]).toEqual(before);
  expect(statSync(path("m1.peer.key.replaced")).mode & 0o777).toBe(0o600);
  expect(isTrusted("m1.peer")).toBe(true);
  expect(await fail("member", "m1.peer", "10.1.0.2")).toContain("already exists");
});

test("existing files are replaced only with --overwrite", async () => {
  await succeed("authority");
  await succeed("member", "m1", "10.0.0.1");
  for (const args of [["authority"], ["member", "m1", "10.0.0.2"], ["client", "m1"]])
    expect(await fail(...args)).toMatch(/exists: "etcdctl certificates (authority --next|renew m1)"/);
  expect(await fail("authority", "--peer")).toContain("authority.peer.pem already exists");
  chmodSync(path("m1.key"), 0o640); // for the group that the member runs with
  await succeed("member", "m1", "10.0.0.2", "--overwrite");
  for (const name of ["m1", "m1.peer"]) expect(certificate(name).subjectAltName).toMatch("10.0.0.2");
  expect(statSync(path("m1.key")).mode & 0o777).toBe(0o640);
});

test("a renewal keeps names, key and lifetime", async () => {
  await succeed("authority", "--days", "100");
  await succeed("member", "m1", "10.0.0.1", "--days", "20");
  await succeed("client", "root", "--days", "20");
  symlinkSync("m1.pem", path("server.pem"));
  const identity = () => {
    const { subject, subjectAltName, keyUsage } = certificate("m1");
    return [subject, subjectAltName, keyUsage, text("m1.key")];
  };
  const [before, { serialNumber }] = [identity(), certificate("m1")];
  await succeed("renew");
  expect(certificate("m1").serialNumber).not.toBe(serialNumber);
  expect(identity()).toEqual(before);
  expect([daysLeft("m1"), daysLeft("root"), isTrusted("m1")]).toEqual([20, 20, true]);
  expect([isTrusted("m1.peer", "ca.peer.pem"), isTrusted("m1.peer")]).toEqual([true, false]);
  expect(lstatSync(path("server.pem")).isSymbolicLink()).toBe(true);
  expect(await warnings("renew", "m1", "--days", "400")).toMatch(
    /m1.pem is valid only until .* its CA expires/,
  );
  expect([daysLeft("m1"), daysLeft("m1.peer"), daysLeft("root")]).toEqual([100, 100, 20]);
});

test("a lifetime that the old CA cut short is a year again after the rotation", async () => {
  await succeed("authority", "--days", "20");
  expect(await warnings("member", "m1", "10.0.0.1")).toContain("not for 365 days");
  await succeed("client", "short", "--days", "7");
  await succeed("authority", "--next");
  await succeed("renew");
  await succeed("authority", "--finish");
  expect([daysLeft("m1"), daysLeft("m1.peer"), daysLeft("short")]).toEqual([365, 365, 7]);
});

test("a CA rotation interrupts no connection", async () => {
  await succeed("authority");
  await succeed("member", "m1", "10.0.0.1");
  await succeed("client", "root");
  const [clientPort, peerPort]: TlsRules[][] = [[], []];
  const record = (): void => {
    clientPort.push(machine("m1", "ca.pem"));
    peerPort.push(machine("m1.peer", "ca.peer.pem"));
  };
  record();
  await succeed("authority", "--next");
  record();
  expect(certificatesIn(text("ca.pem"))).toHaveLength(2);
  expect(await fail("authority", "--next")).toContain("--finish");
  await succeed("renew", "m1");
  record();
  expect(await fail("authority", "--finish")).toContain('"etcdctl certificates renew root"');
  await succeed("renew");
  await succeed("authority", "--finish");
  record();

  for (const steps of [clientPort, peerPort]) {
    await expectNoInterruption(steps);
    expect(await connect(steps[0], steps[3])).toContain("unknown authority");
  }
  expect([text("ca.pem"), text("ca.peer.pem")]).toEqual([text("authority.pem"), text("authority.peer.pem")]);
  expect(isTrusted("root")).toBe(true);
  expect(Object.keys(contents()).filter((file) => file.includes("old"))).toEqual([]);
  expect(await fail("authority", "--finish")).toContain("no CA rotation is in progress");
});

test("the peer CA can be rotated alone", async () => {
  await succeed("authority");
  await succeed("member", "m1", "10.0.0.1");
  const before = contents();
  await succeed("authority", "--peer", "--next");
  await succeed("renew", "m1.peer");
  await succeed("authority", "--peer", "--finish");
  const changed = Object.keys(contents()).filter((file) => text(file) !== before[file]);
  expect(changed.sort()).toEqual(["authority.peer.key", "authority.peer.pem", "ca.peer.pem", "m1.peer.pem"]);
});

test("a directory without a peer CA keeps working as it is", async () => {
  await succeed("authority");
  removePeerFiles();
  expect(await warnings("member", "m1", "10.0.0.1")).toContain("has no peer CA");
  await succeed("client", "root");
  for (const step of [["authority", "--next"], ["renew"], ["authority", "--finish"]]) await succeed(...step);
  expect(Object.keys(contents()).sort().join(" ")).toBe(
    "authority.key authority.pem ca.pem m1.key m1.pem root.key root.pem",
  );
  expect(await connect(machine("m1", "ca.pem"), machine("m1", "ca.pem"))).toBeUndefined();
});

test("adding a peer CA interrupts no connection, and locks clients out of the peer port", async () => {
  await succeed("authority");
  await succeed("member", "m1", "10.0.0.1", "m1.example.com");
  await succeed("client", "root");
  removePeerFiles();
  const before = contents();
  const steps = [machine("m1", "ca.pem")];
  expect((await succeed("authority", "--peer")).match(/^\S+(?=,)/gm)).toEqual([
    "authority.peer.pem",
    "m1.peer.pem",
  ]);
  steps.push(machine("m1.peer", "ca.peer.pem"));
  expect(await fail("authority", "--finish")).toContain('"etcdctl certificates renew m1.peer"');
  expect(await fail("authority", "--next")).toContain("a CA rotation is in progress");
  for (const step of [
    ["renew", "m1.peer"],
    ["authority", "--finish"],
  ]) {
    await succeed(...step);
    steps.push(machine("m1.peer", "ca.peer.pem"));
  }
  await expectNoInterruption(steps);
  expect(await connect(machine("root", "ca.peer.pem"), steps[3])).toContain("unknown authority");
  expect(certificate("m1.peer").subjectAltName?.split(", ").sort()).toEqual(
    certificate("m1").subjectAltName?.split(", ").sort(),
  );
  expect(contents()).toMatchObject(before);
});

test.each([
  [["member", "m1"], /expects a name, and the addresses/],
  [["member", "m1", ","], /expects a name, and the addresses/],
  [["member", "m1", "10.0.0.256"], /"10.0.0.256" is neither an IP address nor a host name/],
  [["member", "m1", "0.0.0.0"], /0.0.0.0 is a listen address/],
  [["member", "ca", "10.0.0.1"], /"ca" cannot be the name of a certificate/],
  [["client", "../root"], /cannot be the name of a certificate/],
  [["client", "root", "--days", "0"], /--days must be between 1 and 36500, not 0/],
  [["client", "root"], /authority.pem does not exist: create the CA with "etcdctl certificates authority"/],
  [["renew"], /authority.pem does not exist/],
  [["authority", "--peer"], /authority.pem does not exist/],
])("%j fails with its cause", async (args, cause) => {
  expect(await fail(...args)).toMatch(cause);
});

test.each([
  ["::ffff:10.0.0.1", "10.0.0.1"],
  ["https://[fe80::1%eth0]:2380", "fe80::1"],
  ["FD00:0:0::1", "fd00::1"],
])("the address %s is issued as %s", async (typed, address) => {
  await succeed("authority");
  await succeed("member", "m1", typed);
  expect(certificate("m1").checkIP(address)).toBe(address);
});

test("a peer port that trusts the clients' CA still rejects the certificates of clients", async () => {
  await succeed("authority");
  await succeed("member", "m1", "127.0.0.1");
  await succeed("client", "app");
  await succeed("renew");

  /** Why the client port and the peer port of m1 reject the certificate of that name. */
  async function rejections(name: string, peerFlags: Partial<TransportSecurity> = {}): Promise<unknown[]> {
    const config = defaultConfig();
    const files = { certFile: path("m1.pem"), keyFile: path("m1.key"), trustedCaFile: path("ca.pem") };
    const tls = { ...config.peerTls, ...files };
    const listenClientUrls = ["https://127.0.0.1:2379"];
    const loaded = await loadCertificates(
      { ...config, listenClientUrls, clientTls: tls, peerTls: { ...tls, ...peerFlags } },
      SILENT,
    );
    closeCertificates(loaded);
    const ports = [loaded.clients!, loaded.peers!];
    return Promise.all(ports.map(({ rules }) => connect(machine(name, "ca.pem"), rules)));
  }

  expect(await rejections("app")).toEqual([undefined, expect.stringContaining("not valid at the peer port")]);
  expect(await rejections("m1")).toEqual([undefined, undefined]);
  // These flags show that members themselves may have such certificates.
  const dialsAsClient = { clientCertFile: path("app.pem"), clientKeyFile: path("app.key") };
  expect(await rejections("app", dialsAsClient)).toEqual([undefined, undefined]);
  expect(await rejections("app", { allowedCn: ["app", "m1"] })).toEqual([undefined, undefined]);
});
