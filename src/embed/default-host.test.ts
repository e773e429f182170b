import { expect, test } from "vitest";
import { defaultConfig } from "#config";
import { completeConfig } from "./config.js";
import { advertisedPeerUrls, defaultHost, hostUrl } from "./default-host.js";

const HEAD = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT\n";
const LAN = "eth0\t000200C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n";
const WIFI = "wlan0\t00000000\t0100000A\t0003\t0\t0\t600\t00000000\t0\t0\t0\n";
const WIRE = "eth0\t00000000\t010200C0\t0003\t0\t0\t100\t00000000\t0\t0\t0\n";
const ZERO = "0".repeat(32);
const IPV6 = `${ZERO} 00 ${ZERO} 00 fd000000000000000000000000000001 00000400 00000002 00000000 00000003     eth0\n`;
const NONE = `${ZERO} 00 ${ZERO} 00 ${ZERO} ffffffff 00000001 00000000 00200200       lo\n`;

const INTERFACES = {
  lo: [
    { address: "127.0.0.1", family: "IPv4" },
    { address: "::1", family: "IPv6", scopeid: 0 },
  ],
  eth0: [
    { address: "fe80::1", family: "IPv6", scopeid: 4 },
    { address: "fd00::2", family: "IPv6", scopeid: 0 },
    { address: "192.0.2.2", family: "IPv4" },
  ],
  wlan0: [{ address: "10.0.0.9", family: "IPv4" }],
} as const;

test.each([
  ["the IPv4 address on the best default route", HEAD + LAN + WIFI + WIRE, IPV6, "192.0.2.2"],
  ["the IPv6 address if there is no other route", HEAD + LAN, IPV6, "fd00::2"],
  ["none without a default route", HEAD + LAN, NONE, undefined],
  ["none where the system lists no routes", "", "", undefined],
])("the default host is %s", (_, ipv4, ipv6, expected) => {
  expect(defaultHost((family) => (family === "IPv4" ? ipv4 : ipv6), INTERFACES)).toBe(expected);
});

test("a listener with a specific address or an ephemeral port does not advertise the default host", () => {
  for (const url of ["http://127.0.0.1:2380", "http://localhost:2380", "unix:///tmp/x", "http://0.0.0.0:0"])
    expect(hostUrl(url)).toBeUndefined();
});

test.each([",", ", ", "\n"])("a member keeps the default URL of an initial cluster with %j", (separator) => {
  const config = { ...defaultConfig(), name: "a", listenPeerUrls: ["http://0.0.0.0:2380"] };
  const listed = `b=http://localhost:2390${separator}a=http://localhost:2380`;
  expect(advertisedPeerUrls(config, listed)).toEqual(["http://localhost:2380"]);
});

test.runIf(defaultHost() !== undefined)(
  "an application that listens on all interfaces advertises the default host",
  () => {
    const url = `https://${defaultHost()}:2390`;
    const config = completeConfig({ name: "a", listenPeerUrls: ["https://0.0.0.0:2390"] });
    expect(config).toMatchObject({ initialAdvertisePeerUrls: [url], initialCluster: `a=${url}` });
  },
);
