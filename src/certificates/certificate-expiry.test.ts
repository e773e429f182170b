import { expect, test } from "vitest";
import { Authority } from "../../test/e2e/client/certificates.js";
import { expiryOf } from "./certificate-expiry.js";

const DAY_MS = 86_400_000;

/** Days from now, rounded. */
function days(endsAt: number | undefined): number | undefined {
  return endsAt === undefined ? undefined : Math.round((endsAt - Date.now()) / DAY_MS);
}

function expiry(files: Readonly<Record<string, string>>): (number | undefined)[] {
  const contents = Object.fromEntries(Object.entries(files).map(([name, pem]) => [name, Buffer.from(pem)]));
  const { certificate, clientCertificate, authority } = expiryOf(contents);
  return [certificate, clientCertificate, authority].map(days);
}

test("a chain expires with its earliest certificate, and the CA's expiry is that of its signer", async () => {
  const [old, next] = [await Authority.create("old", 20), await Authority.create("next", 400)];
  const [short, long] = [await old.issue({ days: 5 }), await next.issue({ days: 90 })];
  const ca = old.cert + next.cert;
  expect(expiry({ cert: short.cert, ca })).toEqual([5, undefined, 20]);
  expect(expiry({ cert: long.cert, ca })).toEqual([90, undefined, 400]);
  const between = await next.subordinate("between"); // for 9 days
  const { cert } = await between.issue({ days: 30 });
  expect(expiry({ cert: cert + between.cert, clientCert: short.cert, ca })).toEqual([9, 5, 400]);
});

test("without a known signer the latest CA expiry is reported, and without files none is", async () => {
  const [one, other] = [await Authority.create("one", 20), await Authority.create("other", 400)];
  expect(expiry({ ca: one.cert + other.cert })).toEqual([undefined, undefined, 400]);
  expect(expiry({})).toEqual([undefined, undefined, undefined]);
  expect(expiry({ cert: "-----BEGIN CERTIFICATE-----\nMII\n-----END CERTIFICATE-----\n" })).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});
