import { expect, test, vi } from "vitest";
import { SILENT } from "#base";
import { DEFAULT_LISTEN_PEER_URL, defaultConfig } from "#config";
import { CheckPeerUrls, DIAL_WAIT_MS } from "./check-peer-urls.js";

const [OLD, NEW] = ["http://10.0.0.1:2380", "http://10.0.0.5:2380"];
const RESTORED = {
  listed: DEFAULT_LISTEN_PEER_URL,
  advertised: NEW,
  listen: "http://0.0.0.0:2380",
  size: 1,
  isDialed: false,
  autoJoin: false,
};

function start(changes: Partial<typeof RESTORED>) {
  const facts = { ...RESTORED, ...changes };
  const member = () => ({ id: 0xa1n, name: "m", peerUrls: [facts.listed], clientUrls: [], isLearner: false });
  const config = {
    ...defaultConfig(),
    autoJoin: facts.autoJoin,
    initialAdvertisePeerUrls: [facts.advertised],
    listenPeerUrls: [facts.listen],
  };
  const warn = vi.fn();
  const replica = { hasAppliedInTerm: true, localId: 0xa1n };
  const check = new CheckPeerUrls(
    { member, list: () => Array.from({ length: facts.size }, member) },
    replica,
    { isDialed: () => facts.isDialed },
    { config, logger: { ...SILENT, warn } },
  );
  return { check, facts, replica, warn };
}

// biome-ignore format: a table, one case a line
test.each<[string, Partial<typeof RESTORED>, "at once" | "after a wait" | "never"]>([
  ["was restored with the default URL", {}, "at once"],
  ["was restored with the default URL, and listens there too", { listen: DEFAULT_LISTEN_PEER_URL }, "at once"],
  ["has moved without an update", { listed: OLD, size: 3 }, "after a wait"],
  ["is listed as it advertises", { listed: NEW }, "never"],
  ["has moved, kept its flag, and listens at the listed URL", { listed: NEW, advertised: OLD, listen: NEW }, "never"],
  ["has moved, kept its flag, and is reached by the others", { listed: NEW, advertised: OLD, size: 3, isDialed: true }, "never"],
  ["is restarted without the flag", { listed: OLD, advertised: DEFAULT_LISTEN_PEER_URL }, "never"],
  ["has moved with --auto-join", { listed: OLD, autoJoin: true }, "never"],
])("a member that %s is reported: %j %s", (_, facts, when) => {
  const { check, warn } = start(facts);
  check.onTick(0);
  expect(check.wrong !== undefined).toBe(when === "at once");
  for (const nowMs of [DIAL_WAIT_MS, 2 * DIAL_WAIT_MS]) check.onTick(nowMs);
  expect(check.wrong !== undefined).toBe(when !== "never");
  const remedy = expect.stringContaining(`etcdctl member update a1 --peer-urls ${NEW}`);
  expect(warn.mock.calls).toMatchObject(when === "never" ? [] : [[expect.any(String), { remedy }]]);
});

test.each([
  ["corrects the list", DEFAULT_LISTEN_PEER_URL, NEW],
  ["begins a move", NEW, OLD],
])("there is no fault after an update that %s", (_, before, after) => {
  const { check, facts } = start({ listed: before });
  check.onTick(0);
  facts.listed = after;
  check.onTick(DIAL_WAIT_MS);
  expect(check.wrong).toBeUndefined();
});

test("a list from before the member has caught up is not judged", () => {
  const { check, facts, replica, warn } = start({ listed: OLD });
  replica.hasAppliedInTerm = false;
  check.onTick(0);
  facts.listed = NEW;
  replica.hasAppliedInTerm = true;
  check.onTick(DIAL_WAIT_MS);
  expect(warn).not.toHaveBeenCalled();
});
