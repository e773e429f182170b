// Compares src/rpc/x509/certificate-path.ts with Go's verifier on random certificate chains. Ours runs only after
// OpenSSL has rejected a chain, so it may reject more than Go, but must never accept what Go rejects.
//
//   CERTIFICATE_SEED=7 TEST_CASES=100 npx vitest run --project main test/compatibility/interop/certificate-path.slow.test.ts

import { execFileSync } from "node:child_process";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SeededRandom } from "#base";
import { cases } from "#testing";
import { isGoodDespite, Usage } from "../../../src/rpc/x509/certificate-path.js";
import { have } from "../../support/index.js";
import { type Chain, RandomCertificates, readKeys } from "./random-certificates.js";

const CHAINS = cases(4000);
const SEED = Number(process.env["CERTIFICATE_SEED"] ?? 1);

function accepts({ authorities, shown }: Chain, usage: Usage): boolean {
  try {
    const [roots, chain] = [authorities, shown].map((list) => list.map((der) => new X509Certificate(der)));
    return isGoodDespite("UNABLE_TO_GET_ISSUER_CERT", chain, () => roots, usage);
  } catch {
    return false; // OpenSSL cannot read one of them, so the handshake fails
  }
}

function newKeys(): string[] {
  const pem = { format: "pem", type: "pkcs8" } as const;
  const curve = { namedCurve: "P-256", privateKeyEncoding: pem };
  const publicKeyEncoding = { format: "pem", type: "spki" } as const;
  const ec = Array.from({ length: 4 }, () => generateKeyPairSync("ec", { ...curve, publicKeyEncoding }));
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048, privateKeyEncoding: pem, publicKeyEncoding });
  return [...ec, rsa].map(({ privateKey }) => privateKey);
}

test.runIf(have("go"))(`no chain that Go rejects is accepted, seed ${SEED}`, () => {
  const folder = mkdtempSync(join(tmpdir(), "certificate-path-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const program = join(folder, "verify");
  const cwd = join(import.meta.dirname, "certificates");
  execFileSync("go", ["build", "-trimpath", "-buildvcs=false", "-o", program, "."], {
    cwd,
    stdio: "inherit",
  });

  const random = new RandomCertificates(new SeededRandom(SEED), readKeys(newKeys()));
  const chains = Array.from({ length: CHAINS }, () => random.chain());
  const lines = chains.map(({ authorities, shown }, i) => {
    const list = (ders: readonly Buffer[]): string => ders.map((der) => der.toString("base64")).join();
    return `${i % 2 === 0 ? "client" : "server"} ${list(authorities)} ${list(shown)}\n`;
  });
  const options = { input: lines.join(""), encoding: "utf8", maxBuffer: 1e9 } as const;
  const answers = execFileSync(program, options).trimEnd().split("\n");
  const ours = chains.map((chain, i) => accepts(chain, i % 2 === 0 ? Usage.Client : Usage.Server));

  const wrong = answers.flatMap((answer, i) =>
    ours[i] && answer !== "ok" ? [`${answer}: ${lines[i]}`] : [],
  );
  expect(wrong).toEqual([]);
  // The chains are near enough to the border to say something.
  const good = answers.filter((answer) => answer === "ok").length;
  expect(good).toBeGreaterThan(CHAINS / 10);
  expect(ours.filter(Boolean).length).toBeGreaterThan(good / 2);
});
