// Tests that `etcdctl doctor` finds a member that is listed at a wrong peer URL, and that its command fixes that.

import { expect, onTestFinished, test } from "vitest";
import { Etcd } from "#embed";
import { freePort, testDirectory } from "#testing";
import { runOurs } from "../cli/in-process.js";

test("a member that is listed at the default peer URL is reported until the command has run", async () => {
  const settings = {
    logLevel: "error" as const,
    dataDir: testDirectory(),
    listenClientUrls: [`http://127.0.0.1:${await freePort()}`],
  };
  await (await Etcd.start({ ...settings, listenPeerUrls: [] })).stop();
  const urls = [`http://127.0.0.1:${await freePort()}`];
  const advertised = { initialAdvertisePeerUrls: urls, advertiseClientUrls: settings.listenClientUrls };
  const etcd = await Etcd.start({ ...settings, ...advertised, listenPeerUrls: urls });
  onTestFinished(() => etcd.stop());
  const ctl = (...args: string[]) =>
    runOurs({ args, env: { ETCDCTL_ENDPOINTS: settings.listenClientUrls[0] } });
  const advice = async (): Promise<string | undefined> =>
    /etcdctl (member update \w+ --peer-urls \S+)/.exec((await ctl("doctor", "--patience=0s")).stdout)?.[1];
  await expect.poll(advice).toContain(urls[0]);
  expect(await ctl(...(await advice())!.split(" "))).toMatchObject({ code: 0 });
  await expect.poll(advice).toBeUndefined();
});
