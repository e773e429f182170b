import { expect, test } from "vitest";
import { defaultConfig, type EtcdSettings } from "#config";
import { completeConfig, localAddressOf } from "./config.js";
import { checkConfig } from "./config-check.js";

test.each([
  [["http://10.0.0.1:2380"], "10.0.0.1"],
  [["http://127.0.0.1:2380", "http://m1.example:2380", "https://10.0.0.2:2380"], "10.0.0.2"],
  [["http://[::1]:2380", "http://[fd00::2]:2380"], "fd00::2"],
  [["http://m1.example:2380"], undefined],
])("with the gate SetMemberLocalAddr and %j, peers are dialled from %s", (urls, expected) => {
  const config = { ...defaultConfig(), initialAdvertisePeerUrls: urls };
  expect(localAddressOf(config)).toBeUndefined();
  expect(localAddressOf({ ...config, featureGates: { SetMemberLocalAddr: true } })).toBe(expected);
});

test("TLS listeners need a certificate, and the error names them", () => {
  const refusal = (settings: EtcdSettings) => () => checkConfig(completeConfig(settings));
  expect(refusal({ listenClientUrls: ["https://127.0.0.1:1"] })).toThrow(
    "for client url https://127.0.0.1:1",
  );
  expect(refusal({ listenMetricsUrls: ["https://127.0.0.1:1"] })).toThrow("for metrics secure url");
});
