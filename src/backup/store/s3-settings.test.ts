import { expect, test } from "vitest";
import { proxyFor, type S3Settings, type Settings, s3Settings } from "./s3-settings.js";

const OWN = { AWS_ENDPOINT_URL: "http://127.0.0.1:9000" };

test.each<[Settings, Settings, Partial<S3Settings>]>([
  [{}, {}, { region: undefined, forcePathStyle: false, caBundle: undefined }],
  [{ ...OWN, AWS_ENDPOINT_URL_S3: "", AWS_REGION: "" }, {}, { region: "us-east-1", forcePathStyle: true }],
  [{ AWS_REGION: "", AWS_DEFAULT_REGION: "a" }, { region: "b" }, { region: "a" }],
  [OWN, { region: "b" }, { region: "b" }],
  [OWN, { region: '"b"' }, { region: "us-east-1" }],
  [{ ...OWN, AWS_ACCESS_KEY_ID: "key" }, { region: "b" }, { region: "us-east-1" }],
  [OWN, { "s3.addressing_style": "virtual" }, { forcePathStyle: false }],
  [{ ...OWN, AWS_ACCESS_KEY_ID: "key" }, { "s3.addressing_style": "virtual" }, { forcePathStyle: true }],
  [{ AWS_S3_ADDRESSING_STYLE: "path" }, { "s3.addressing_style": "virtual" }, { forcePathStyle: true }],
  [{ AWS_CA_BUNDLE: "" }, { ca_bundle: "ca.pem" }, { caBundle: "ca.pem" }],
  [{ HOME: "/home/a" }, { ca_bundle: "~/ca.pem" }, { caBundle: "/home/a/ca.pem" }],
  [{}, { ca_bundle: "~/ca.pem" }, { caBundle: "~/ca.pem" }],
  [{ HOME: "/home/a" }, { ca_bundle: "/old~/ca.pem" }, { caBundle: "/old~/ca.pem" }],
])("the variables %j and the profile %j give %j", (env, profile, expected) => {
  expect(s3Settings(env, profile)).toMatchObject(expected);
});

test.each([
  ["", "s3.example.com", true],
  ["*", "s3.example.com", false],
  ["a, .Example.com", "s3.example.com", false],
  ["example.com", "example.com", false],
  ["ample.com", "example.com", true],
  ["example.com:443", "example.com", false],
  ["example.com:9000", "example.com", true],
  ["10.0.0.0/8", "10.1.2.3", false],
  ["10.0.0.0/16,10.0.0.0/99,x/8", "10.1.2.3", true],
  ["x/8", "example.com", true],
  ["[::1]:443", "::1", false],
  ["", "example.com.", true],
  ["0.0.0.0/0", "10.1.2.3", false],
  ["10.1.2.3/32", "10.1.2.3", false],
  ["10.0.0.0/-1,10.0.0.0/8.5,::/0", "10.1.2.3", true],
  ["fd00::/64", "fd00::1", false],
  ["fd00::/64", "fd00:1::1", true],
  ["fd00::1:443", "fd00::1:443", false],
])("with NO_PROXY=%s, whether %s is reached through the proxy is %s", (NO_PROXY, host, isProxied) => {
  const env = { https_proxy: "", HTTPS_PROXY: "secure", HTTP_PROXY: "plain", NO_PROXY };
  expect(proxyFor(env, true, host, 443)).toBe(isProxied ? "secure" : undefined);
  expect(proxyFor(env, false, host, 443)).toBe(isProxied ? "plain" : undefined);
});
