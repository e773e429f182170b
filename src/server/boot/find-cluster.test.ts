import { expect, test } from "vitest";
import { type Member, memberJson } from "#cluster";
import { defaultConfig } from "#config";
import { findCluster } from "./find-cluster.js";

const URLS = ["http://127.0.0.1:1", "http://127.0.0.1:2", "http://127.0.0.1:3"];

/** The member m3 joins a cluster that has the first `count` of the URLs. */
async function join(
  initialCluster: string,
  count: number,
  { name = "m3", isDowngrading = false, joining = "" } = {},
): Promise<unknown> {
  const running = URLS.slice(0, count).map((url, i): Member => {
    return {
      id: BigInt(i + 1),
      name: i < 2 ? `m${i + 1}` : "",
      peerUrls: [url],
      clientUrls: i < 2 ? ["http://c"] : [],
      isLearner: false,
    };
  });
  const json = `[${running.map(memberJson).join()}]`;
  const none = { ok: false, error: new Error("not asked") } as never;
  const ask = {
    members: async ([url]: readonly string[]) =>
      url === undefined
        ? none
        : ({ ok: true, value: { clusterId: 7n, json: url === joining ? "[]" : json } } as const),
    version: async () => ({ ok: true, value: { etcdserver: "3.7.0", etcdcluster: "3.7.0" } }) as const,
    isDowngradeEnabled: async () => ({ ok: true, value: isDowngrading }) as const,
  };
  return findCluster({ ...defaultConfig(), name, initialCluster }, ask);
}

test("a rejected join gives the remedy", async () => {
  const whole = `m1=${URLS[0]},m2=${URLS[1]},m3=${URLS[2]}`;
  await expect(join(whole, 3)).resolves.toMatchObject({ clusterId: 7n, localId: 3n });
  await expect(join(whole, 2)).rejects.toThrow(`\`etcdctl member add m3 --peer-urls=${URLS[2]}\``);
  await expect(join(`m1=${URLS[0]},m3=${URLS[2]}`, 3)).rejects.toThrow(`--initial-cluster=${whole}`);
  await expect(join(`m3=${URLS[2]}`, 3)).rejects.toThrow("--initial-cluster lists only this member");
  await expect(join(whole, 3, { isDowngrading: true })).rejects.toThrow("Remedy: `etcdctl downgrade cancel`");
  // It has lost its data, and its peer URLs have changed since the flags were written.
  await expect(join(`m1=${URLS[0]},m2=${URLS[2]}`, 2, { name: "m2" })).rejects.toThrow(
    "stop the other voter",
  );
  await expect(join(`m1=${URLS[0]},m2=http://127.0.0.1:4`, 3, { name: "m2" })).rejects.toThrow(
    "`etcdctl member remove 2`",
  );
});

test("another joining member that has no member list yet does not block the join", async () => {
  const whole = `m1=${URLS[0]},m2=${URLS[1]},m3=${URLS[2]}`;
  await expect(join(whole, 3, { joining: URLS[0] })).resolves.toMatchObject({ localId: 3n });
});
