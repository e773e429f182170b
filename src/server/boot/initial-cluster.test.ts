import { expect, test, vi } from "vitest";
import { SILENT } from "#base";
import { checkInitialCluster } from "./initial-cluster.js";

const ADDRESSES: Readonly<Record<string, string>> = {
  "http://m1.example:2380": "http://10.0.0.1:2380",
  "http://m2.example:2380": "http://10.0.0.2:2380",
};

async function check(own: string, advertised: string, unresolved = 0): Promise<string> {
  const config = {
    name: "default",
    initialCluster: `default=${own}`,
    initialAdvertisePeerUrls: [advertised],
  };
  let failures = unresolved;
  const resolve = async (url: string): Promise<string> => {
    if (failures-- > 0) throw new Error("getaddrinfo ENOTFOUND");
    return ADDRESSES[url] ?? url;
  };
  return checkInitialCluster(config, SILENT, resolve).then(
    () => "accepted",
    (error: Error) => error.message,
  );
}

test("a host name and the address that it resolves to are the same URL", async () => {
  expect(await check("http://m1.example:2380", "http://10.0.0.1:2380")).toBe("accepted");
  expect(await check("http://10.0.0.2:2380", "http://m2.example:2380")).toBe("accepted");
  expect(await check("http://m1.example:2380", "http://10.0.0.2:2380")).toBe(
    "--initial-cluster has default=http://m1.example:2380 but missing from --initial-advertise-peer-urls=http://10.0.0.2:2380 " +
      '(resolved urls: "http://10.0.0.2:2380" != "http://10.0.0.1:2380")',
  );
});

test("equal URLs need no lookup, and a name that does not resolve yet is looked up again", async () => {
  expect(await check("http://new.example:1", "http://new.example:1", 1000)).toBe("accepted");
  expect(await check("http://m1.example:2380", "http://10.0.0.1:2380", 2)).toBe("accepted");
});

test("a clock correction does not end the wait for a name", async () => {
  const { now } = Date;
  const clock = vi.spyOn(Date, "now");
  for (const stepMs of [0, 0, 3_600_000]) clock.mockImplementationOnce(() => now() + stepMs);
  expect(await check("http://m1.example:2380", "http://10.0.0.1:2380", 1)).toBe("accepted");
  clock.mockRestore();
});
