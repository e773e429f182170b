// The steps of CI. They start in this order, each as soon as what it needs has passed and its cores are free.

import { commandOf } from "../suites.mjs";
import { API, CLIENT, FORMATS, LIFECYCLE, PACKAGING, SETUP, SHARES, THREADS, TOOLS } from "./paths.mjs";

/**
 * @typedef {object} Step
 * @property {string} name
 * @property {string} command for bash
 * @property {number} cores its CPU time divided by its wall time, on a machine that runs nothing else
 * @property {readonly string[]} needs the earlier steps that must have passed
 * @property {"always" | "if changed" | "release" | "if needed"} when `release` needs `--all`
 * @property {readonly string[]} [paths] of a step that runs `if changed`: the beginnings of the paths that it tests
 * @property {number} [minutes] what such a step adds to a run on two cores of 2 GHz. A `release` step that has it is the
 *   whole form of the step that it includes, and replaces that step if there is time.
 * @property {boolean} [isLong] whether a regular step needs the time limit of the longest suites
 * @property {string} [lock] steps with the same lock never run at the same time
 * @property {readonly string[]} [includes] the steps whose tests this one runs too, so that `--all` leaves them out
 */

/** For suites that judge whether a member keeps up, and so must have the machine to themselves. */
const ALONE = Number.POSITIVE_INFINITY;
/** For work that only computes. It runs at the lowest priority, in the time that other steps leave idle. */
const SPARE = 0;

const VITEST = "node node_modules/vitest/vitest.mjs run";
const MAIN = `${VITEST} --project main --project main-replacing`;
const MIXED = "test/compatibility/mixed";
const UPGRADES = `${MIXED}/upgrade.test.ts`;
const LONGEST_MIXED = [`${MIXED}/contract.test.ts`, `${MIXED}/install-crash.test.ts`];
const APPLICATIONS = `TARGETS=process ${VITEST} --no-file-parallelism --project applications`;
const ON_OLDEST_NODE = { onOldestNode: true };
/** The modules that depend on Node's I/O. */
const USING_NODE = ["auth", "certificates", "client", "embed", "observability", "peer", "rpc", "storage"];
const TESTS_OF_IO = `TARGETS=process ${MAIN} src/{${USING_NODE}} test/compatibility/{contract,http2}`;
const PACKAGE_TESTS = "test/packaging/package/";
/** What the suites on Kubernetes nodes run. */
const ON_NODES = [...PACKAGING, ...LIFECYCLE, ...TOOLS, "test/ecosystem/kubernetes/"];
const DIAGNOSIS = [
  "src/console/",
  "src/diagnosis/",
  "src/server/metrics/",
  "src/cli/etcdctl/doctor/",
  "tools/alert-rules.ts",
  "test/e2e/diagnosis/",
];
/** The quick tests of what I/O threads take over: gRPC, JSON, WebSockets, TLS, reloads, CRLs and the shutdown. */
const TESTS_OF_THREADS = [
  "test/compatibility/contract",
  "test/e2e/server/{flags-tls,ended-credentials,process}",
  "test/e2e/proxy/with-tls",
  "src/embed/gateway.test.ts",
];
/** The floods that fill the memory with input. */
const INPUT_FLOODS = "largePuts,jsonPuts,manyConnections,largeCampaigns";
const BUILT = ["build", "etcd-3.5", "conda-packages"];

/**
 * A step that installs or builds something for other steps.
 * @returns {Step}
 */
function provide(name, cores, command, needs = []) {
  return { name, cores, command, needs, when: "if needed" };
}

/**
 * A step that tests the build, on the Node that releases contain unless it asks for the oldest supported one.
 * @returns {Step}
 */
function check(name, cores, command, { needs = [], onOldestNode = false, ...options } = {}) {
  const prefix = `PATH="$(scripts/current-node ${onOldestNode ? "--oldest " : ""}printenv PATH)"; `;
  const defaults = { when: "always", lock: cores === SPARE ? "spare" : undefined };
  return { name, cores, command: prefix + command, needs: [...BUILT, ...needs], ...defaults, ...options };
}

const whole = (name, cores, options) => check(name, cores, commandOf(name, []), options);
const short = (name, cores, options) => check(name, cores, commandOf(name, ["--short"]), options);
/** The options of a long suite, which runs when one of its paths has changed, and otherwise takes turns. */
const ifChanged = (minutes, paths, options) => ({ when: "if changed", minutes, paths, ...options });
/** Go does not retry a download that has timed out. A second attempt fetches only the missing modules. */
const retried = (command) => `${command} || ${command}`;
const against = (version) =>
  `REFERENCE_ETCD_BIN="$(scripts/reference-etcd-${version})"; export REFERENCE_ETCD_BIN`;

/** On two cores, the members of all other steps have no I/O threads. */
const withThreads = (...commands) => ["export IO_THREADS=on TARGETS=process", ...commands].join("; ");
const shortForms = (...names) => names.map((name) => commandOf(name, ["--short"]));

/** @type {readonly Step[]} */
export const STEPS = [
  provide(
    "dependencies",
    0.5,
    "node scripts/setup.mjs; scripts/current-node node --version; scripts/current-node --oldest node --version",
  ),
  provide("debian-packages", 0.5, "scripts/test-packages"),
  // In Docker's images, its `apt-get update` would delete the packages that another apt is downloading.
  provide("etcd-3.5", 0.2, "scripts/reference-etcd", ["debian-packages"]),
  provide("conda-packages", 0.2, "scripts/helm; scripts/kubernetes; scripts/s3"),
  // This is the only build. It leaves in dist what the release contains.
  provide("build", 1.5, "node scripts/release.mjs linux-x64", ["dependencies", "debian-packages"]),
  provide("drivers", 0.5, "scripts/test-drivers", ["debian-packages"]),
  provide(
    "etcd-3.7",
    SPARE,
    `${retried("scripts/reference-etcd-3.7")}; ${retried("scripts/reference-etcd-3.6")}`,
  ),
  provide("kube-apiserver", SPARE, retried("scripts/kube-apiserver"), ["etcd-3.7"]),

  // The manual's examples and etcd's own suites listen on fixed ports.
  check("npm-test", 2, "npm test", { lock: "ports", isLong: true }),
  check(
    "mixed",
    1.2,
    commandOf(
      "mixed",
      [UPGRADES, ...LONGEST_MIXED].map((file) => `--exclude=${file}`),
    ),
  ),
  // etcd 3.7 applies fewer kinds of log entries than 3.5, and has `etcdutl hashkv`.
  check(
    "newer-etcd",
    1,
    [
      against("3.7"),
      `${VITEST} --project mixed ${MIXED}/{entries,archive,doctor,encodings,round-trips}.test.ts`,
      `${MAIN} test/compatibility/{interop/etcdutl.slow,differential/{messages.slow,metrics},differential/wire.slow}.test.ts`,
      `${APPLICATIONS} applications/surface`,
      against("3.6"),
      `${VITEST} --project mixed ${MIXED}/encodings.test.ts`,
    ].join("; "),
    { needs: ["etcd-3.7"] },
  ),
  short("etcd-common", 1, { needs: ["etcd-3.7"], lock: "ports" }),
  // It rejects a run with fewer than 100 requests a second.
  short("etcd-robustness", 2, { needs: ["etcd-3.7"], lock: "ports" }),
  check("threads", 1, withThreads(`${MAIN} ${TESTS_OF_THREADS.join(" ")}`)),
  short("faults", 1.5),
  short("crash", 1),
  whole("permissions", 0.7),
  whole("console", 2),
  short("trial", 1),
  check("s3", 0.5, `${APPLICATIONS} applications/s3`),
  short("release", 1),
  short("backups", 0.5),
  short("queue", 0.5),
  short("soak", 1.5),

  { ...provide("lint-go", SPARE, "scripts/lint-go", ["etcd-3.7"]), when: "always" },
  check("simulation", SPARE, "node tools/sim.mjs --cores 1 --seeds 1-50"),
  check("recovery-simulation", SPARE, "node tools/sim.mjs --cores 1 --seeds 5000000000-5000000019"),
  check("lost-quorum-simulation", SPARE, "node tools/sim.mjs --cores 1 --seeds 6000000000-6000000019"),
  short("recipes", SPARE),
  check("exploration", SPARE, "node tools/explore.mjs"),

  short("walkthrough", 0.8, ifChanged(3.5, [...SETUP, "test/packaging/walkthrough/"])),
  // The steps with this lock fill the same cache.
  short(
    "years",
    1.5,
    ifChanged(
      2.5,
      [
        ...SETUP,
        "test/packaging/years/",
        "test/packaging/walkthrough/",
        "test/ecosystem/applications/patroni/",
      ],
      { lock: "years" },
    ),
  ),
  short(
    "adoption",
    1,
    ifChanged(1, [...SETUP, "test/packaging/adoption/", "test/packaging/years/"], {
      needs: ["etcd-3.7"],
      lock: "years",
    }),
  ),
  check("all-walkthrough", 0.8, commandOf("walkthrough", []), {
    when: "release",
    minutes: 12,
    includes: ["walkthrough"],
  }),
  check(
    "upgrades",
    0.8,
    commandOf("mixed", [UPGRADES]),
    ifChanged(2, [...FORMATS, ...LIFECYCLE, "src/server/", "src/rpc/", "src/cli/etcdutl/", MIXED]),
  ),
  check("all-upgrades", 1.2, commandOf("mixed", [UPGRADES, ...LONGEST_MIXED]), {
    when: "release",
    minutes: 5,
    includes: ["upgrades"],
  }),
  short("helm", 1.5, ifChanged(3, [...ON_NODES, "contrib/helm/", "docs/helm", "test/ecosystem/helm/"])),
  short("kubernetes", 1, ifChanged(2, [...ON_NODES, "docs/kubernetes.md"])),
  whole("package", 1.2, ifChanged(2, [...PACKAGING, ...CLIENT, "src/embed/", PACKAGE_TESTS], ON_OLDEST_NODE)),
  whole(
    "frameworks",
    1.5,
    ifChanged(1.5, [...PACKAGING, ...CLIENT, "test/packaging/frameworks/", PACKAGE_TESTS], ON_OLDEST_NODE),
  ),
  whole("takeover", 1, ifChanged(1.5, [...PACKAGING, "src/cli/etcd/", PACKAGE_TESTS], { lock: "years" })),
  short("reproducible", 1, ifChanged(2, [...PACKAGING, PACKAGE_TESTS], ON_OLDEST_NODE)),
  check(
    "patroni",
    0.5,
    `${APPLICATIONS} patroni/patroni`,
    ifChanged(0.5, [...API, "src/lease/", "src/proxy/", "test/ecosystem/applications/patroni/"]),
  ),
  whole("languages", 1.5, ifChanged(1, [...API, "test/ecosystem/languages/"])),
  whole(
    "sharing",
    1,
    ifChanged(1, [
      ...SHARES,
      "docs/overload.md",
      "docs/sharing.md",
      "test/ecosystem/kubernetes/",
      "test/ecosystem/sharing/",
    ]),
  ),
  check(
    "oldest-node",
    1.5,
    `${TESTS_OF_IO} --exclude='src/**/*.slow.test.ts'`,
    ifChanged(
      3,
      USING_NODE.map((module) => `src/${module}/`),
      ON_OLDEST_NODE,
    ),
  ),
  check("all-oldest-node", 1.5, TESTS_OF_IO, {
    when: "release",
    minutes: 4,
    includes: ["oldest-node"],
    ...ON_OLDEST_NODE,
  }),

  short("attack", ALONE),
  short("failover", ALONE),
  short("memory", ALONE),
  check("threads-memory", ALONE, withThreads(commandOf("memory", ["--short", "--only", INPUT_FLOODS]))),
  short("capacity", ALONE, { needs: ["etcd-3.7"] }),
  short("honest", ALONE, { needs: ["etcd-3.7"] }),
  short("deployments", ALONE, { needs: ["etcd-3.7", "drivers"] }),
  // Its TestCompact gives a new member 100 ms for each compaction.
  check(
    "kubernetes-storage",
    ALONE,
    `${APPLICATIONS} kubernetes/storage`,
    ifChanged(2, ["src/mvcc/", "src/server/api/", "test/ecosystem/applications/kubernetes/"]),
  ),
  // A list of twenty pages must end between two compactions.
  check("api-server", ALONE, `${APPLICATIONS} kubernetes/kube-apiserver`, { needs: ["kube-apiserver"] }),
  short("tenants", ALONE, ifChanged(3.5, [...SHARES, "test/reliability/tenants/"], { needs: ["etcd-3.7"] })),
  check(
    "threads-load",
    ALONE,
    withThreads(...shortForms("honest", "deployments")),
    ifChanged(2, THREADS, { needs: ["etcd-3.7", "drivers"] }),
  ),
  check(
    "all-threads-load",
    ALONE,
    withThreads(
      ...shortForms("honest", "deployments", "memory", "crash", "tenants", "attack"),
      commandOf("attack", ["--short", "--port", "tls"]),
      `${MAIN} test/e2e/{server,client,proxy} test/security/advisories`,
    ),
    { when: "release", needs: ["etcd-3.7", "drivers"], includes: ["threads-load"] },
  ),
  // On a starved machine, doctor rightly reports stalled members that the test has not planted.
  short("diagnosis", ALONE, ifChanged(2, DIAGNOSIS)),
  check("all-diagnosis", ALONE, commandOf("diagnosis", []), {
    when: "release",
    minutes: 5,
    includes: ["diagnosis"],
  }),

  check("all-tenants", ALONE, commandOf("tenants", ["--targets=etcd-ts"]), {
    when: "release",
    includes: ["tenants"],
  }),
  check("all-faults", 1.5, commandOf("faults", ["--runs=10", "--seed=1", "--parallel=2"]), {
    when: "release",
    includes: ["faults"],
  }),
  whole("cgroup-v2", ALONE, { when: "release" }),
  check("all-applications", ALONE, `${against("3.7")}; TARGETS=process ${commandOf("applications", [])}`, {
    when: "release",
    needs: ["etcd-3.7", "kube-apiserver"],
    includes: ["s3", "patroni", "kubernetes-storage", "api-server"],
  }),
  check("all-adoption", ALONE, commandOf("adoption", []), {
    when: "release",
    needs: ["etcd-3.7"],
    includes: ["adoption"],
  }),
  check("all-helm", ALONE, commandOf("helm", ["--jobs=2"]), {
    when: "release",
    minutes: 25,
    includes: ["helm"],
  }),
  check("all-kubernetes", ALONE, commandOf("kubernetes", []), {
    when: "release",
    minutes: 25,
    includes: ["kubernetes"],
  }),
];

/** The suites that have no step, each with its reason. */
export const WITHOUT_STEP = {
  differential: "npm-test runs the same tests with fewer operations.",
  archive: "newer-etcd runs the same test with fewer seeds.",
  mutations: "It measures the tests with a random sample, and a mutant that survives needs a judgement.",
};
