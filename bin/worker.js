// The entry point of worker threads. It runs a thread's bundle through launch.js, because loading modules is
// most of the cost of a short-lived thread. The arguments are the thread's name in the bundle, followed by
// the Node flags of the process, which select the matching code cache.

const [name, ...flags] = process.argv.slice(2);
require("./launch.js")(name, flags);
