// Tests the console's state layer without a browser, against a member in this process. The test's `fetch` can
// lose responses, and can send the requests to another member, as after a restore.

import * as fc from "fast-check";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Client } from "#client";
import { noResponse, Patience } from "#diagnosis";
import { Etcd } from "#embed";
import { ZapShapedLogger } from "#observability";
import { EVERYTHING, folderOf, prefixed } from "../data/bytes.js";
import { ANYONE, actor, become, hasExpired, isEditing } from "./actor.js";
import { call } from "./api.js";
import { CHANGES_MAX, ChangeLog } from "./changes.js";
import { judge } from "./cluster.js";
import { draftOf, edit, NEW_KEY, save, update } from "./drafts.js";
import { historyOf } from "./history.js";
import { importAll, permanent, previewing } from "./import.js";
import { liveKey } from "./key.js";
import { readingLeases, readLease, revoke } from "./leases.js";
import { Listing } from "./listing.js";
import { turn } from "./pace.js";
import { getKey } from "./reads.js";
import { Resource } from "./resource.js";
import { scanning } from "./scan.js";
import { put, remove } from "./writes.js";

vi.mock("./pace.js", async (original) => ({ ...(await original<object>()), turn: vi.fn(async () => {}) }));

const { signal } = new AbortController();
const LOADING = { signal, show: () => {}, previous: undefined };
const send = fetch;

let client: Client;
let port: number;
let requests: string[];
/** The response to the next request whose path ends with this is lost. */
let lost: string | undefined;

async function startMember() {
  const logger = new ZapShapedLogger("error", "json", { write: () => {} });
  const config = {
    listenPeerUrls: [],
    listenClientUrls: ["http://127.0.0.1:0"],
    bcryptCost: 4,
    enableConsole: true,
  };
  const etcd = await Etcd.start(config, { memory: true, logger });
  port = etcd.clientPort();
  const own = new Client({ endpoints: [`127.0.0.1:${port}`] });
  client = own;
  return async () => {
    own.close();
    await etcd.stop();
  };
}

beforeEach(() => {
  for (const name of ["sessionStorage", "localStorage"]) {
    const items = new Map();
    vi.stubGlobal(name, {
      getItem: (key) => items.get(key) ?? null,
      setItem: items.set.bind(items),
      removeItem: items.delete.bind(items),
    });
  }
  vi.stubGlobal("location", { host: "console" });
  vi.stubGlobal("fetch", async (path, init) => {
    requests.push(path);
    const response = await send(new URL(path, `http://127.0.0.1:${port}/console/`), init);
    if (lost === undefined || !path.endsWith(lost)) return response;
    lost = undefined;
    throw new TypeError("fetch failed");
  });
  requests = [];
  become(ANYONE);
  isEditing.value = true;
  return startMember();
});

const read = async (key) => (await getKey(key, 0, signal)).kvs?.[0];
const stored = async (key) => atob((await read(key)).value ?? "");

async function putAll(keys) {
  for (let at = 0; at < keys.length; at += 128)
    await call("kv/txn", {
      success: keys.slice(at, at + 128).map((key) => ({ request_put: { key: btoa(key) } })),
    });
}

/** Runs a watching resource until `stop` is called. */
function watching(load) {
  const resource = new Resource(load, "watch");
  const stop = resource.start();
  onTestFinished(stop);
  return { stop, shown: () => resource.state.value.value };
}

test("a save whose response was lost succeeds when it is repeated, and leaves one lease", async () => {
  edit(NEW_KEY, undefined, "/a\\xff");
  update(draftOf(NEW_KEY), { text: "one\r\ntwo", ttl: "600" });
  lost = "kv/txn";
  await expect(save(draftOf(NEW_KEY))).rejects.toThrow("No connection to console");
  expect(await save(draftOf(NEW_KEY))).toBe(true);
  const kv = await read("/a\xff");
  expect(kv).toMatchObject({ value: btoa("one\r\ntwo"), version: "1" });
  expect((await call("lease/leases", {})).leases).toEqual([{ ID: kv.lease }]);
});

test.each(["", "300"])(
  "creating a key again with the same value and the TTL %j is a conflict",
  async (ttl) => {
    const create = (ttl) => {
      edit(NEW_KEY, undefined, "k");
      update(draftOf(NEW_KEY), { text: "same", ttl });
      return save(draftOf(NEW_KEY));
    };
    expect([await create("600"), await create(ttl), draftOf(NEW_KEY).hasConflict]).toEqual([
      true,
      false,
      true,
    ]);
    expect(await save(draftOf(NEW_KEY))).toBe(true);
    const { lease } = await read("k");
    expect(lease === undefined ? "" : String((await readLease(lease, signal)).grantedSeconds)).toBe(ttl);
  },
);

test.each([1_800_000, 3_000_000])(
  "a value of %i bytes is rejected with the limit, and leaves no lease",
  async (bytes) => {
    const write = { key: "k", value: "v".repeat(bytes), seen: undefined };
    await expect(put(write, 600)).rejects.toThrow("The value is too large. Members accept 1.5 MiB");
    expect((await call("lease/leases", {})).leases).toBeUndefined();
  },
);

test("a scan that a compaction interrupts advises to read again", async () => {
  await putAll(Array.from({ length: 100 }, (_, i) => `k${i}`));
  const scan = scanning([EVERYTHING], true, () => {});
  await expect(scan({ signal, show: () => (lost = "kv/range") })).rejects.toThrow("No connection");
  await call("kv/compaction", { revision: (await client.kv.put("later", "")).header.revision });
  await expect(scan(LOADING)).rejects.toThrow("Choose Read again");
});

test("each conflict keeps the draft and the other value, until a save has seen the latest", async () => {
  await client.kv.put("k", "first");
  const first = await read("k");
  edit("k", first);
  update(draftOf("k"), { text: "mine" });
  for (const theirs of ["second", "third"]) {
    await client.kv.put("k", theirs);
    expect(await save(draftOf("k"))).toBe(false);
    expect(draftOf("k")).toMatchObject({ text: "mine", hasConflict: true, seen: { value: btoa(theirs) } });
  }
  await expect(remove(first)).rejects.toThrow("was not deleted");
  expect(await stored("k")).toBe("third");
  expect(await save(draftOf("k"))).toBe(true);
  expect([await stored("k"), draftOf("k")]).toEqual(["mine", undefined]);
});

test("after a rejected token nothing is sent, Editing is off, and the drafts are not the next user's", async () => {
  await call("auth/user/add", { name: "root", password: "p" });
  await call("auth/user/grant", { user: "root", role: "root" });
  await call("auth/enable", {});
  become({ kind: "password", user: "root", token: "expired.1" });
  edit("secret", undefined);
  isEditing.value = true;
  await expect(read("k")).rejects.toThrow("Your session has expired");
  expect([actor.value, isEditing.value, hasExpired.value]).toEqual([undefined, false, true]);
  requests = [];
  await expect(read("k")).rejects.toThrow("Sign in first");
  expect(requests).toEqual([]);
  become({ kind: "certificate", user: "other" });
  expect(draftOf("secret")).toBeUndefined();
});

test("an import leaves alone what has changed since its preview", async () => {
  await putAll(["k0", "k1"]);
  const entries = Array.from({ length: 150 }, (_, i) => ({ key: `k${i}`, value: i === 0 ? "" : "imported" }));
  const plan = await previewing(entries)(LOADING);
  expect(plan.slice(0, 3).map(({ effect }) => effect)).toEqual(["same", "changed", "created"]);
  await client.kv.put("k2", "theirs");
  const report = vi.fn();
  await importAll(plan.slice(1), signal, report);
  expect(report.mock.lastCall[0]).toMatchObject({ written: 148, skipped: [{ key: "k2" }] });
  expect(await Promise.all(["k1", "k2", "k149"].map(stored))).toEqual(["imported", "theirs", "imported"]);
});

test("an import attaches the leases that exist, and leaves out the keys of the others unless they are made permanent", async () => {
  for (const ID of ["1", "3", "4"]) await call("lease/grant", { ID, TTL: 600 });
  await call("kv/put", { key: btoa("old"), lease: "4" });
  const leases = { live: "1", gone: "2", expiring: "3", old: "2" };
  const entries = Object.entries(leases).map(([key, lease]) => ({ key, value: "v", lease }));
  const plan = await previewing(entries)(LOADING);
  expect(plan.map(({ effect }) => effect)).toEqual(["created", "left out", "created", "left out"]);
  await call("lease/revoke", { ID: "3" });
  const report = vi.fn();
  await importAll([plan[0], plan[2], permanent(plan[3]), permanent(plan[1])], signal, report);
  expect(report.mock.lastCall[0]).toMatchObject({ written: 3, skipped: [{ key: "expiring" }] });
  const kvs = await Promise.all(Object.keys(leases).map(read));
  expect(kvs.map((kv) => kv && (kv.lease ?? "none"))).toEqual(["1", "none", undefined, "none"]);
});

test("a key with the same value is the same if it has the exported lease, or if that is gone", async () => {
  for (const ID of ["1", "2"]) await call("lease/grant", { ID, TTL: 600 });
  const leases = { same: "1", other: "2", none: "0" };
  for (const [key, lease] of Object.entries(leases))
    await call("kv/put", { key: btoa(key), value: btoa("v"), lease });
  const plan = await previewing(Object.keys(leases).map((key) => ({ key, value: "v", lease: "1" })))(LOADING);
  expect(plan.map(({ effect }) => effect)).toEqual(["same", "changed", "changed"]);
  const renewed = await previewing(Object.keys(leases).map((key) => ({ key, value: "v", lease: "9" })))(
    LOADING,
  );
  expect(renewed.map(({ effect }) => effect)).toEqual(["same", "same", "same"]);
  expect([...plan, ...renewed].map((one) => permanent(one).effect)).toEqual(Array(6).fill("same"));
});

test("a permanent import that overwrites keys leaves only the exported lease on them", async () => {
  for (const ID of ["1", "2"]) await call("lease/grant", { ID, TTL: 600 });
  const leases = { same: "1", other: "2", none: "0" };
  for (const [key, lease] of Object.entries(leases)) await call("kv/put", { key: btoa(key), lease });
  const plan = await previewing(Object.keys(leases).map((key) => ({ key, value: "v", lease: "1" })))(LOADING);
  await importAll(plan.map(permanent), signal, () => {});
  const kvs = await Promise.all(Object.keys(leases).map(read));
  expect(kvs.map((kv) => kv?.lease)).toEqual(["1", undefined, undefined]);
  expect(await Promise.all(Object.keys(leases).map(stored))).toEqual(["v", "v", "v"]);
});

test("an import names the key or the lease that is denied", async () => {
  await call("lease/grant", { ID: "1", TTL: 600 });
  await call("kv/put", { key: btoa("foreign"), lease: "1" });
  for (const name of ["root", "app"]) {
    await call("auth/user/add", { name, password: "p" });
    await call("auth/role/add", { name });
    await call("auth/user/grant", { user: name, role: name });
  }
  for (const [key, permType] of Object.entries({ own: "READWRITE", leased: "READWRITE", shared: "READ" }))
    await call("auth/role/grant", { name: "app", perm: { key: btoa(key), permType } });
  await call("auth/enable", {});
  const { token } = await call("auth/authenticate", { name: "app", password: "p" });
  become({ kind: "password", user: "app", token });
  isEditing.value = true;
  const preview = (...keys) => previewing(keys.map((key) => ({ key, value: "" })))(LOADING);
  await expect(preview("own", "foreign")).rejects.toThrow("to read foreign.");
  const report = vi.fn();
  await expect(importAll(await preview("own", "shared"), signal, report)).rejects.toThrow("to write shared.");
  expect(report.mock.lastCall[0].written).toBe(1);
  const attach = async (key) =>
    importAll(await previewing([{ key, value: "", lease: "1" }])(LOADING), signal, report);
  await expect(attach("shared")).rejects.toThrow("to write shared.");
  await expect(attach("leased")).rejects.toThrow("leased cannot be attached to the lease 0000000000000001");
  expect(await read("leased")).toBeUndefined();
});

test("a lease is not revoked if it has a key that the user has not seen", async () => {
  const { ID } = await call("lease/grant", { TTL: 600 });
  const seen = await readLease(ID, signal);
  await call("kv/put", { key: btoa("k"), lease: ID });
  await expect(revoke(seen)).rejects.toThrow("was not revoked");
  expect(await read("k")).toBeDefined();
  await revoke(await readLease(ID, signal));
  expect(await read("k")).toBeUndefined();
});

test("each request waits for its turn, and a new lease is read before those that are known", async () => {
  for (const ID of ["1", "2", "3", "4"]) await call("lease/grant", { ID, TTL: 600 });
  const previous = await readingLeases(["1", "2", "3"])(LOADING);
  const show = vi.fn();
  turn.mockClear();
  await readingLeases(["2", "3", "4"])({ signal, show, previous });
  expect(show.mock.calls.map(([leases]) => [...leases.keys()].join(""))).toEqual(["234", "342", "423"]);
  expect(turn.mock.calls).toEqual([[signal], [signal], [signal]]);
});

test("a scan accepts no huge page when large values follow small ones", async () => {
  await putAll(Array.from({ length: 200 }, (_, i) => `a${i}`));
  for (let i = 0; i < 12; i++) await client.kv.put(`b${i}`, "v".repeat(1_000_000));
  const pages = [];
  await scanning([EVERYTHING], true, (page) => pages.push(page))(LOADING);
  expect(new Set(pages.flat().map(({ key }) => key)).size).toBe(212);
  expect(Math.max(...pages.map((page) => JSON.stringify(page).length))).toBeLessThan(8_000_000);
});

test.each([0, 5])(
  "a key's last version outlives a reconnection, but not a restore with %i writes",
  async (writes) => {
    await client.kv.put("k", "lost");
    const load = liveKey("k");
    const visit = async () => {
      const { shown, stop } = watching(load);
      await expect.poll(shown).toBeDefined();
      stop();
      return shown();
    };
    await visit();
    await call("kv/deleterange", { key: btoa("k") });
    expect(await visit()).toMatchObject({ kv: undefined, last: { value: btoa("lost") }, losses: 0 });
    onTestFinished(await startMember());
    for (let i = 0; i < writes; i++) await client.kv.put("other", "");
    expect(await visit()).toMatchObject({ kv: undefined, last: undefined, losses: 1 });
  },
);

test("a listing has every entry once, or counts it as left, however the keys change between refreshes", async () => {
  const groups = fc.array(fc.tuple(fc.constantFrom("a", "b/", "b0", "c/", "c/d/", "e", "f/"), fc.nat(130)), {
    maxLength: 5,
  });
  await fc.assert(
    fc.property(fc.array(fc.tuple(groups, fc.boolean()), { minLength: 2, maxLength: 3 }), async (rounds) => {
      const listing = new Listing(prefixed("/"), "/");
      for (const [chosen, wantsMore] of rounds) {
        const keys = [
          ...new Set(
            chosen.flatMap(([name, count]) => Array.from({ length: count }, (_, i) => `/${name}${i}`)),
          ),
        ].sort();
        await call("kv/deleterange", { key: btoa("/"), range_end: btoa("0") });
        await putAll(keys);
        if (wantsMore) listing.showMore();
        const { entries, left } = await listing.load(LOADING);
        const names = [...new Set(keys.map((key) => folderOf(key, "/") ?? key))];
        expect(entries.map(({ name }) => name)).toEqual(names.slice(0, Math.max(60, entries.length)));
        expect(entries.reduce((sum, { count = 1 }) => sum + count, left)).toBe(keys.length);
      }
    }),
    { numRuns: 10 },
  );
});

test("a refresh of a directory takes two requests, however many large subdirectories it has", async () => {
  await putAll(Array.from({ length: 700 }, (_, i) => `/${i % 10}/${i}`));
  const listing = new Listing(EVERYTHING, "");
  const first = await listing.load(LOADING);
  requests = [];
  expect(await listing.load(LOADING)).toEqual(first);
  expect([first.entries.length, requests.length]).toEqual([10, 2]);
});

test("a scan that fails goes on where it was, at its revision", async () => {
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`).sort();
  await putAll(keys);
  const seen = [];
  const scan = scanning([EVERYTHING], true, (page) => seen.push(...page.map(({ key }) => atob(key))));
  await expect(scan({ signal, show: () => (lost = "kv/range") })).rejects.toThrow("No connection");
  await client.kv.put("z", "later");
  expect(await scan(LOADING)).toMatchObject({ done: 300, total: 300, isDone: true });
  expect(seen).toEqual(keys);
});

test("the log of changes counts what it drops, and keeps the notice of a compaction", async () => {
  const log = new ChangeLog([EVERYTHING]);
  const before = watching(log.load);
  await expect.poll(before.shown).toBeDefined();
  before.stop();
  for (const value of ["a", "b", "c"]) await client.kv.put("k", value);
  await call("kv/compaction", { revision: 4 });
  await putAll(Array.from({ length: CHANGES_MAX + 5 }, (_, i) => `k${i}`));
  const { shown } = watching(log.load);
  await expect.poll(() => shown()?.dropped).toBe(6);
  expect(shown().gaps).toEqual([expect.stringContaining("from revision 2 to 3 may be missing")]);
  expect(shown().changes).toHaveLength(CHANGES_MAX);
});

test.each([0, 5])("the log of changes notices other data that is %i revisions further", async (writes) => {
  const log = new ChangeLog([EVERYTHING]);
  const before = watching(log.load);
  await expect.poll(before.shown).toBeDefined();
  await client.kv.put("k", "lost");
  await expect.poll(() => before.shown().changes).toHaveLength(1);
  before.stop();
  onTestFinished(await startMember());
  for (let i = 0; i < writes; i++) await client.kv.put("k", "restored");
  const { shown } = watching(log.load);
  await expect.poll(() => shown()?.gaps).toEqual([expect.stringContaining("data was replaced")]);
  await client.kv.put("next", "");
  await expect.poll(() => shown().changes[0].key).toBe("next");
});

test("a history of several ranges is complete only at its newest revision, despite a stall and further writes", async () => {
  for (let i = 0; i < 25; i++)
    await Promise.all(Array.from({ length: 100 }, () => client.kv.put("/busy/k", "")));
  await client.kv.put("/other", "");
  const direct = fetch;
  let resume = () => {};
  const stall = new Promise<void>((resolve) => (resume = resolve));
  vi.stubGlobal("fetch", async (path, init) => {
    const response = await direct(path, init);
    if (!path.endsWith("watch")) return response;
    let bytes = 0;
    const transform = async (chunk, controller) => {
      const before = chunk.subarray(0, Math.max(0, 200_000 - bytes));
      bytes += chunk.length;
      controller.enqueue(before);
      if (before.length < chunk.length) await stall;
      controller.enqueue(chunk.subarray(before.length));
    };
    return new Response(response.body.pipeThrough(new TransformStream({ transform })));
  });
  const ended = new AbortController();
  const shown = [];
  const show = (history) => shown.push(history);
  const loading = historyOf(
    [prefixed("/busy/"), prefixed("/idle/")],
    0,
  )({ ...LOADING, signal: ended.signal, show });
  await expect.poll(() => shown.at(-1)?.revisions.length, { timeout: 20_000 }).toBe(100);
  expect(shown.at(-1).isComplete).toBe(false);
  resume();
  while (!shown.at(-1).isComplete) await client.kv.put("/busy/k", "");
  ended.abort();
  await expect(loading).rejects.toThrow();
  const { revisions } = shown.find(({ isComplete }) => isComplete);
  expect(revisions[0].revision).toBeGreaterThanOrEqual(2501);
  expect(revisions).toHaveLength(100);
});

test("the history of a new cluster is complete", async () => {
  await expect
    .poll(watching(historyOf([EVERYTHING], 0)).shown)
    .toMatchObject({ revisions: [], isComplete: true });
});

test("endpoints that have never responded are no lost quorum", () => {
  const round = {
    members: [{ ...noResponse("a:2379", "the server expects TLS"), samples: [] }],
    isAdmitted: false,
  };
  expect(judge(round, new Patience(0), 0)).toMatchObject({
    isReached: false,
    confirmed: [],
    health: "incomplete",
  });
});

const LISTED = ["1", "2", "3"].map((id) => ({
  id,
  name: `m${id}`,
  clientUrls: [`http://m${id}:2379`],
  peerUrls: [],
  isLearner: false,
}));

/** Judges m1 behind a tunnel, and the silent advertised URLs of all members. @param peers to which m1 is connected */
function judgeTunnel({ failure = "", peers = ["2", "3"], isOutOfReach = true }) {
  const metrics = {
    etcd_server_id: [{ labels: { server_id: "1" }, value: 1 }],
    etcd_server_has_leader: [{ labels: {}, value: Number(peers.length > 0) }],
    etcd_network_active_peers: peers.map((Remote) => ({ labels: { Remote }, value: 1 })),
  };
  const members = [
    { ...noResponse("tunnel:2379", failure), metrics, readFailure: failure, samples: [] },
    ...LISTED.map(({ clientUrls }) => ({
      ...noResponse(clientUrls[0], "connection refused"),
      isOutOfReach,
      samples: [],
    })),
  ];
  const { confirmed, facts } = judge(
    { members, listed: LISTED, isAdmitted: true },
    new Patience(0),
    Date.now(),
  );
  return {
    alerts: [...new Set(confirmed.map(({ alert }) => alert))],
    unasked: facts.members.filter(({ endpoint }) => endpoint === "").map(({ name }) => name),
  };
}

test.each([
  ["members that are out of reach are not asked", {}, [], ["m2", "m3"]],
  ["a tunnel that drops is no lost quorum", { failure: "connection refused" }, [], ["m2", "m3"]],
  ["the silence of all members is no lost quorum", { failure: "timeout", isOutOfReach: false }, [], []],
  ["a member that the others have lost too is down", { peers: ["2"] }, ["EtcdMemberDown"], ["m2"]],
  [
    "a member that has lost both peers may be partitioned itself",
    { peers: [] },
    ["EtcdNoLeader"],
    ["m2", "m3"],
  ],
  [
    "the quorum is lost if those peers used to respond",
    { peers: [], isOutOfReach: false },
    ["EtcdNoQuorum"],
    [],
  ],
  ["URLs that used to respond are a finding", { isOutOfReach: false }, ["EtcdMemberUnreachable"], []],
])("%s", (_, situation, alerts, unasked) => {
  expect(judgeTunnel(situation)).toEqual({ alerts, unasked });
});

/** Judges a round in which only m1 responds, and only over gRPC. */
function judgeWithoutMetrics(hasLeader: boolean, isOutOfReach: boolean) {
  const metrics = {
    etcd_server_id: [{ labels: { server_id: "1" }, value: 1 }],
    etcd_server_has_leader: [{ labels: {}, value: Number(hasLeader) }],
  };
  const readFailure = hasLeader ? "" : "context deadline exceeded";
  const members = [
    { ...noResponse("proxy:2379", ""), metrics, metricsFailure: "HTTP status 415", readFailure, samples: [] },
    ...LISTED.map(({ clientUrls }) => ({
      ...noResponse(clientUrls[0], "timeout"),
      isOutOfReach,
      samples: [],
    })),
  ];
  return judge({ members, listed: LISTED, isAdmitted: true }, new Patience(0), Date.now());
}

test("behind a gRPC proxy, the other members are not called down, with or without a leader", () => {
  expect(judgeWithoutMetrics(true, true)).toMatchObject({ confirmed: [], health: "incomplete" });
  expect(judgeWithoutMetrics(false, true).confirmed).toMatchObject([
    {
      cause: "the members that respond have no leader, and these could not be asked: m2, m3",
      remedy: expect.stringMatching(/^before you change anything, run etcdctl doctor/),
    },
  ]);
});

test("a lost quorum is reported without metrics, and names its only survivor without inventing an index", () => {
  expect(judgeWithoutMetrics(false, false).confirmed).toMatchObject([
    { alert: "EtcdNoQuorum", remedy: expect.stringMatching(/recover from m1.*\(unknown\)/) },
  ]);
});

test("a visitor who sees only a member without a leader is not told that the quorum is lost", () => {
  const metrics = {
    etcd_server_id: [{ labels: { server_id: "1" }, value: 1 }],
    etcd_server_has_leader: [{ labels: {}, value: 0 }],
    etcd_network_known_peers: LISTED.map(({ id }) => ({ labels: { Remote: id }, value: 1 })),
  };
  const members = [{ ...noResponse("", ""), metrics, samples: [] }];
  expect(judge({ members, isAdmitted: false }, new Patience(0), Date.now()).confirmed).toMatchObject([
    { cause: "the members that respond have no leader, and these could not be asked: 2, 3" },
  ]);
});
