// Runs a program from dist/bundle with the code that V8 has compiled before: parsing and compiling are most of a cold start.
//
// Compiled code belongs to one version of Node, one processor and one set of V8's flags. The build rehearses the programs, which
// leaves the code for its own Node in dist/bundle/compiled. Elsewhere the first run keeps what it has compiled when it ends: there,
// or, if the package cannot be written to, in the user's cache folder. Without either the programs only start more slowly.

const fs = require("node:fs");
const { basename, dirname, join, resolve } = require("node:path");
const { pathToFileURL } = require("node:url");
const { Script } = require("node:vm");

const BUNDLE = join(__dirname, "../dist/bundle");
/** Each file of the bundle begins with a comment of this length, which names its content. */
const NAME_CHARS = 19;

/** Modules, and files of the bundle, that most runs never need, or not at once. They are loaded when something in them is. */
const SELDOM =
  /^(?:node:(?:child_process|crypto|dns|\w+\/promises|https|module|tls|worker_threads|zlib)|ws|\.\/etcd-later-.*)$/;
/** A thread is ended without notice, so it keeps its code after this time, when it has done everything once. */
const THREAD_KEEPS_AFTER_MS = 2000;

/** Files that are loaded, by name. */
const modules = new Map();
/** Scripts without compiled code from an earlier run, by the name under which their code is kept. */
const uncompiled = new Map();
/** The build runs several commands, each of which adds to the code of those before. */
const isRehearsal = process.env.ETCD_TS_REHEARSAL !== undefined;

/** Signals that a program in Go ignores. Node opens its debugger at the first, to every local user, and the others end it. SIGPROF is left
 *  to V8's profiler. */
const IGNORED = ["SIGUSR1", "SIGUSR2", "SIGALRM", "SIGVTALRM", "SIGXCPU", "SIGXFSZ", "SIGIO", "SIGPWR"];

/** The V8 flags of `etcd`. They are set once, before any of its code is loaded or a thread exists. */
const MEMBER_FLAGS = {
  // Lets an idle member return memory to the system (src/cli/etcd/memory.ts).
  "expose-gc": "",
  // V8 counts request buffers as heap growth. At its own pace, large writes cause a full collection every 12 MB.
  "heap-growing-percent": "=300",
  // By default V8 drops the shapes of short-lived objects after two full collections, and with them the
  // optimized code that handles requests.
  "retain-maps-for-n-gc": "=1000000",
};
let isThread = false;

/** Of the process. */
let flags = process.execArgv;

/** @param flagsOfProcess given in a worker thread, which does not know them */
module.exports = function launch(program, flagsOfProcess) {
  flags = flagsOfProcess ?? flags;
  isThread = flagsOfProcess !== undefined;
  if (!isThread) becomeProgram(program);
  if (program === "etcd") setMemberFlags();
  // A run that prints its version or help compiles too little to be remembered.
  if (isThread) setTimeout(keepCompiled, THREAD_KEEPS_AFTER_MS).unref();
  else if (!process.argv.some((arg) => /^--?(?:version|help|h)$/.test(arg)))
    process.once("exit", keepCompiled);
  load(`./${program}.js`);
};

/** Lets scripts and tools that know etcd find the process, and send it signals. */
function becomeProgram(program) {
  for (const signal of IGNORED) process.on(signal, () => {});
  // A SIGUSR1 that arrived while Node was starting has opened the debugger, and its pending event opens it again.
  const isDebugged = /--inspect(?!-p)/.test([...flags, process.env.NODE_OPTIONS].join(" "));
  if (process.features.inspector && !isDebugged) setImmediate(require("node:inspector").close);
  if (process.platform !== "linux") return;
  // An executable that contains the package has the right arguments. Others with bytes that are no UTF-8 would be changed.
  const args = process.argv.slice(2).join(" ");
  if (basename(process.argv0) !== program && !args.includes("\ufffd")) process.title = `${program} ${args}`;
  try {
    fs.writeFileSync("/proc/self/comm", program);
  } catch {
    // Some containers have no /proc that can be written to.
  }
}

function load(name) {
  const known = modules.get(name);
  if (known !== undefined) return known.exports;
  const path = join(BUNDLE, name);
  const source = fs.readFileSync(path, "latin1"); // the bundle is ASCII
  const { href } = pathToFileURL(path);
  const script = compile(source, href, source.slice(3, NAME_CHARS));
  const module = { exports: {} };
  modules.set(name, module);
  script.runInThisContext()(module.exports, requireFrom, module, path, BUNDLE, href);
  return module.exports;
}

function requireFrom(id) {
  const requireNow = id.startsWith("./") ? load : require;
  if (!SELDOM.test(id)) return requireNow(id);
  let module;
  const get = (_, name) => {
    // A certificate that is taken apart before node:tls has loaded leaves that without `createSecureContext`, in all versions of Node.
    if (name === "X509Certificate") require("node:tls");
    module ??= requireNow(id);
    return module[name];
  };
  return new Proxy({}, { get });
}

/** Leaves alone every flag that the operator gave, in any of the spellings that V8 accepts. */
function setMemberFlags() {
  const given = [...flags, ...(process.env.NODE_OPTIONS ?? "").split(/[\s"]+/)].map((flag) =>
    flag.replaceAll("_", "-").replace(/^--?(?:no-?)?|=.*$/g, ""),
  );
  // Node's own modules come with a code cache that is valid only for the flags that Node started with.
  for (const name of ["http", "os", "timers/promises", "tty", "worker_threads"]) require(`node:${name}`);
  for (const [name, value] of Object.entries(MEMBER_FLAGS))
    if (!given.includes(name)) setFlag(`--${name}${value}`);
}

/** V8's flags are not a stable interface. A member runs without one that V8 does not accept, and logs a warning. */
function setFlag(flag) {
  const { cachedDataVersionTag, setFlagsFromString } = require("node:v8");
  // The tag is a hash of V8's version and flags.
  const before = cachedDataVersionTag();
  setFlagsFromString(flag);
  if (cachedDataVersionTag() === before)
    process.emitWarning(
      `Node ${process.version} ignores the V8 flag ${flag}; the member may use more CPU time or memory`,
    );
}

function compile(source, filename, content) {
  // Members and tools have the same threads but different flags. A member's threads see the function `gc`.
  const name = isThread && globalThis.gc !== undefined ? `${content}-member` : content;
  const cachedData = compiledBefore(name);
  const script = withSparkplug(() => new Script(source, { filename, cachedData }));
  if (cachedData === undefined || script.cachedDataRejected || isRehearsal) uncompiled.set(name, script);
  return script;
}

/**
 * A rehearsal runs without Sparkplug, V8's first compiler for machine code, except where the flags have to be those of a start. V8 would note the
 * functions that it has compiled, and compile all of them at each start, which then costs a twelfth more.
 */
function withSparkplug(work) {
  if (!isRehearsal) return work();
  const { setFlagsFromString } = require("node:v8");
  setFlagsFromString("--sparkplug");
  const result = work();
  setFlagsFromString("--no-sparkplug");
  return result;
}

/** Where compiled code may be, the best place first. */
function folders() {
  // A flag of V8 makes other code. Most flags of Node do not, but to tell them apart costs more than a second copy.
  const suffix = [...flags, process.env.NODE_OPTIONS ?? ""].join("").replace(/[^\w]+/g, "_");
  const name = `${process.version}-${process.arch}${suffix.slice(0, 100)}`;
  const { HOME, XDG_CACHE_HOME = HOME && join(HOME, ".cache") } = process.env;
  const own = join(BUNDLE, "compiled", name);
  return XDG_CACHE_HOME ? [own, resolve(XDG_CACHE_HOME, "etcd-ts", name)] : [own];
}

function compiledBefore(name) {
  for (const [i, folder] of folders().entries()) {
    try {
      return i === 0 ? fs.readFileSync(join(folder, name)) : readOwn(join(folder, name));
    } catch {
      // It is not there, or not ours.
    }
  }
  return undefined;
}

/** Code from outside the package is run only if no other user can have written it. */
function readOwn(path) {
  if (!isProtected(path)) throw new Error(`${path} may be another user's`);
  return fs.readFileSync(path);
}

/**
 * Whether only root and the current user can change what the absolute `path` leads to. The owner of the file
 * alone does not tell: under sudo, HOME may be the directory of a user who can put links there.
 * src/cli/command/privileges.ts has the same rule, but is part of the code that this one guards.
 */
function isProtected(path) {
  const stats = fs.lstatSync(path);
  const parent = dirname(path);
  const isSticky = stats.isDirectory() && (stats.mode & 0o1000) !== 0;
  if (stats.uid !== 0 && stats.uid !== process.geteuid?.()) return false;
  if (parent !== path && !isProtected(parent)) return false;
  if (!stats.isSymbolicLink()) return (stats.mode & 0o022) === 0 || isSticky;
  return fs.existsSync(path) && isProtected(resolve(fs.realpathSync(parent), fs.readlinkSync(path)));
}

/** Creates a directory of the user's cache level by level, and never below one that another user controls. */
function makeProtected(directory) {
  if (!fs.existsSync(directory)) {
    makeProtected(dirname(directory));
    fs.mkdirSync(directory, { recursive: true, mode: 0o755 });
  }
  if (!isProtected(directory)) throw new Error(`${directory} may be another user's`);
}

function keepCompiled() {
  if (uncompiled.size === 0) return;
  // An executable that contains the package takes what is written to it, and has forgotten it the next time.
  const places = require("node:sea").isSea() ? folders().slice(1) : folders();
  for (const [name, script] of uncompiled) {
    const data = withSparkplug(() => script.createCachedData());
    places.some((folder) => write(folder, name, data));
  }
}

/** A reader sees the whole file or none, after a loss of power too: V8 does not check what it gets. Returns whether it worked. */
function write(folder, name, data) {
  const path = join(folder, `${name}.${process.pid}`);
  try {
    if (folder.startsWith(BUNDLE)) fs.mkdirSync(folder, { recursive: true, mode: 0o755 });
    else makeProtected(folder);
    const file = fs.openSync(path, "wx", 0o644);
    try {
      fs.writeFileSync(file, data);
      fs.fsyncSync(file);
    } finally {
      fs.closeSync(file);
    }
    fs.renameSync(path, join(folder, name));
    return true;
  } catch {
    return false; // a folder that is read-only, or a full disk
  }
}
