// IO_THREADS=on or IO_THREADS=off sets the feature gate IOThreads of every etcd-ts member that `EtcdProcess` starts.
// Without it, the machine decides, so two cores would never test the threads and eight would test nothing else.

import { join, resolve } from "node:path";
import { ownBin } from "./programs.js";

const STARTED = "starting I/O threads for the client ports";
const CHECKOUT_LAUNCHER = resolve(import.meta.dirname, "../../bin/etcd");

/** Returns what IO_THREADS asks for, or undefined if it is not set. */
export function ioThreadsSwitch(value = process.env.IO_THREADS): boolean | undefined {
  if (value === undefined || value === "") return undefined;
  if (value !== "on" && value !== "off") throw new Error(`IO_THREADS is "${value}"; set it to on or off`);
  return value === "on";
}

/** Whether a command runs our launcher, possibly under a wrapper. The Go etcd and earlier releases lack the gate. */
export function runsOwnLauncher(command: readonly string[]): boolean {
  const launchers = [CHECKOUT_LAUNCHER, resolve(join(ownBin(), "etcd"))];
  return command.some((word) => launchers.includes(resolve(word)));
}

/** The arguments and variables of an etcd-ts process. */
export interface Invocation {
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Adds the gate to those that the test sets itself.
 * @returns undefined for a proxy, for a member that reads only a file, and if the test sets this gate
 */
export function withIoThreadsGate({ args, env }: Invocation, isOn: boolean): Invocation | undefined {
  const variable = env.ETCD_FEATURE_GATES;
  const isMember = args.length === 0 || args[0].startsWith("-");
  const hasFile = Boolean(env.ETCD_CONFIG_FILE) || args.some((arg) => /^--?config-file/.test(arg));
  if (!isMember || hasFile || [...args, variable].some((word) => word?.includes("IOThreads=")))
    return undefined;
  const gate = `IOThreads=${isOn}`;
  // A flag beside its variable is an error. Repeated flags add up.
  if (variable) return { args, env: { ...env, ETCD_FEATURE_GATES: `${variable},${gate}` } };
  return { args: [`--feature-gates=${gate}`, ...args], env };
}

/**
 * Returns why a member that got the gate does not run as it asks, or undefined if it does.
 * @param log at level info, from the start until the member is ready
 */
export function ioThreadsFault(log: string, isOn: boolean): string | undefined {
  // The threads do not serve Unix sockets.
  const hasTcpPort =
    /"listen-client-urls": ?\[[^\]]*"https?:/.test(log) || !log.includes('"listen-client-urls"');
  if (log.includes(STARTED) === (isOn && hasTcpPort)) return undefined;
  return isOn ? "has no I/O threads, despite IO_THREADS=on" : "has I/O threads, despite IO_THREADS=off";
}
