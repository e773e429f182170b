// The benchmark's bad-day section measures what a well-behaved application (bystander.mjs) sees while a disk
// is slow or hung, or while another client is greedy. Every scenario gets new clusters of three members, each
// member on its own file system. floods.mjs has further scenarios, with a client that sends bursts.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { BYSTANDER_KEY, Bystander } from "./bystander.mjs";
import { FLOODS, fill, LIST, measureFloods, putOf, script } from "./floods.mjs";
import { bodyFile } from "./load.mjs";
import { Members } from "./members.mjs";
import { numberField, PUT, RANGE } from "./messages.mjs";
import { StallingDisk } from "./stalling-disk.mjs";
import { atMost, NONE } from "./targets.mjs";

const run = promisify(execFile);

const SECONDS = 15;
/** A greedy client finally runs alone for this long, which gives the throughput that it should keep. */
const ALONE_SECONDS = 5;
/** The limits on the application's latency, as multiples of its write latency on a calm cluster. */
const P50_FACTOR_MAX = 6;
const P99_FACTOR_MAX = 12;
const KEPT_PERCENT = { text: ">= 80 %", met: ({ ours }) => ours >= 80 };
const NO_MORE = { text: "no more", relative: true, met: ({ ours, other }) => ours <= other };

/** The key that was changed last: limit 1, in descending order of modification revision. */
const SORTED_LIST = Buffer.concat([LIST, numberField(3, 1), numberField(5, 2), numberField(6, 3)]);

export const SCENARIOS = {
  calm: { fault: () => sleep(SECONDS * 1000) },
  "slow-leader": { fault: ({ leader }) => stallRepeatedly(leader) },
  "slow-follower": { fault: ({ follower }) => stallRepeatedly(follower) },
  "slow-device": { isLayered: true, fault: ({ leader }) => stallRepeatedly(leader) },
  "hung-leader": { fault: ({ leader }) => hang([leader], 12) },
  "hung-follower": { fault: ({ follower }) => hang([follower], 12) },
  "hung-all": { isOutage: true, fault: ({ all }) => hang(all, 8) },
  "greedy-lists": { keys: [4000, 15_000], greedy: flooding(RANGE, LIST, 20, 5) },
  "greedy-sorts": { keys: [200_000, 100], greedy: flooding(RANGE, SORTED_LIST, 20, 5) },
  "greedy-writes": { greedy: flooding(PUT, putOf(100_000), 50, 10) },
  "greedy-small-writes": { greedy: flooding(PUT, putOf(256), 200, 100) },
  "greedy-watchers": { greedy: script("watcher-flood.mjs", BYSTANDER_KEY) },
  ...FLOODS,
};

/** @param {import("./endpoints.mjs").Pair} pair the two servers, each of which gets its own clusters */
export async function measureBadDay(pair, report, sizes, directory, ports) {
  const floods = sizes.scenarios.filter((name) => name in FLOODS);
  const others = sizes.scenarios.filter((name) => !(name in FLOODS));
  if (others.length > 0) await compare(pair, report, others, directory, ports);
  if (floods.length > 0) await measureFloods(pair.ours, report, floods, sizes, directory, ports);
}

async function compare(pair, report, scenarios, directory, ports) {
  report.begin("Bad day: an application's writes and reads beside a slow disk or a greedy client");
  let calm;
  for (const name of new Set(["calm", ...scenarios])) {
    const results = await pair.each((program) =>
      measure(SCENARIOS[name], program, join(directory, name), ports),
    );
    calm ??= results[0].calls.writes;
    addRows(report, name, results, calm);
  }
}

function addRows(report, name, results, calm) {
  const { isOutage, greedy } = SCENARIOS[name];
  const row = (label, unit, of, target, more = {}) => {
    const [ours, other] = results.map(of);
    report.add({ name: `${name}: ${label}`, unit, better: "lower", ours, other, target, ...more });
  };
  const shown = { isShown: true };
  for (const calls of ["writes", "reads"]) {
    const hasTarget = name !== "calm" && !isOutage;
    const target = (ms) => (hasTarget ? atMost(ms, "ms") : undefined);
    const more = { isShown: calls === "writes" && !isOutage };
    row(`${calls}, p50`, "ms", (result) => result.calls[calls].p50, target(P50_FACTOR_MAX * calm.p50), more);
    row(`${calls}, p99`, "ms", (result) => result.calls[calls].p99, target(P99_FACTOR_MAX * calm.p99), more);
  }
  const showsLosses = {
    isShown: results.some(({ calls, leasesLost }) => calls.writes.failed + leasesLost > 0),
  };
  row("failed", "writes", ({ calls }) => calls.writes.failed, isOutage ? NO_MORE : NONE, showsLosses);
  row(
    "failed",
    "reads and renewals",
    ({ calls }) => calls.reads.failed + calls.renewals.failed,
    NONE,
    showsLosses,
  );
  row("lost", "leases", ({ leasesLost }) => leasesLost, NONE, showsLosses);
  row("held", "elections", ({ elections }) => elections, isOutage ? NONE : undefined, isOutage ? shown : {});
  if (greedy === undefined) return;
  row("greedy client", "per second", ({ rate }) => rate, undefined, { better: "higher" });
  const kept = ({ rate, rateAlone }) => (rateAlone > 0 ? (100 * rate) / rateAlone : Number.NaN);
  row("greedy client keeps", "%", kept, KEPT_PERCENT, { better: "higher" });
}

async function measure({ fault, greedy, keys, isLayered = false }, { name, command }, directory, ports) {
  const members = new Members(name, command);
  const disks = new Map();
  const cleanUp = () => {
    members.kill();
    for (const disk of disks.values()) disk.remove();
  };
  // This must run before the benchmark's own exit handler, which deletes the directories.
  process.prependListener("exit", cleanUp);
  let bystander;
  try {
    await members.start(3, directory, ports, (member) => {
      disks.set(member, new StallingDisk(join(directory, member.name), isLayered));
      return disks.get(member).path;
    });
    bystander = new Bystander(members.endpoints);
    await bystander.warmUp();
    const leader = await members.leader();
    if (keys !== undefined) await fill(leader, ...keys);
    if (greedy === undefined) {
      const follower = disks.get(members.all.find((member) => member !== leader));
      return await bystander.during(() =>
        fault({ leader: disks.get(leader), follower, all: [...disks.values()] }),
      );
    }
    // The application meets the flood first, because its start is hardest: the members' code is not optimized yet.
    let rate;
    const seen = await bystander.during(async () => {
      rate = await greedy(leader, SECONDS, directory);
    });
    // Lets the cluster work off the greedy client's backlog.
    await bystander.warmUp();
    return { ...seen, rate, rateAlone: await greedy(leader, ALONE_SECONDS, directory) };
  } finally {
    bystander?.close();
    await members.stop("SIGKILL");
    process.removeListener("exit", cleanUp);
    cleanUp();
  }
}

async function stallRepeatedly(disk) {
  for (const end = performance.now() + SECONDS * 1000; performance.now() < end; await sleep(30))
    await disk.stall(400);
}

async function hang(disks, seconds) {
  await Promise.all(disks.map((disk) => disk.stall(seconds * 1000)));
  await sleep((SECONDS - seconds) * 1000);
}

/** Returns a greedy client, which resolves to its successful requests per second. */
function flooding(method, message, connections, streams) {
  return async (member, seconds, directory) => {
    const { stdout } = await run("h2load", [
      ...`-D ${seconds} -c ${connections} -m ${streams} -H content-type:application/grpc -H te:trailers`.split(
        " ",
      ),
      `--data=${bodyFile(join(directory, "body"), message)}`,
      `${member.origin}${method}`,
    ]);
    // h2load counts a gRPC error as a success, but an error has no data.
    const dataBytes = Number(stdout.match(/\((\d+)\) data/)[1]);
    return dataBytes / (await responseBytes(member, method, message)) / seconds;
  };
}

/** Returns the size of a response with its gRPC header. Retries while the member is still overloaded. */
async function responseBytes(member, method, message, attempts = 10) {
  const client = await member.dial();
  try {
    return 5 + (await client.unary(method, message)).length;
  } catch (error) {
    if (attempts === 1) throw error;
    await sleep(500);
    return await responseBytes(member, method, message, attempts - 1);
  } finally {
    client.close();
  }
}
