// The entry point of the single executable for Linux. It starts etcd, etcdctl or etcdutl from the embedded
// archive, depending on the name under which it was called.

const { readFileSync } = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { basename, join } = require("node:path");
const { pathToFileURL } = require("node:url");
const threads = require("node:worker_threads");

const root = join(__dirname, "node_modules/etcd-ts");

/**
 * Threads cannot see the archive, so those that would run bin/worker.js are given their source code instead.
 */
threads.Worker = class extends threads.Worker {
  constructor(file, options) {
    const isOurs = String(file) === pathToFileURL(join(root, "bin/worker.js")).href;
    const code = () => readFileSync(join(root, "dist/bundle", `${options.argv[0]}.js`), "utf8");
    super(isOurs ? code() : file, isOurs ? { ...options, eval: true } : options);
  }
};
syncBuiltinESMExports();

const called = basename(process.argv[1]);
const program = ["etcdctl", "etcdutl"].includes(called) ? called : "etcd";
import(pathToFileURL(join(root, "bin", program)).href);
