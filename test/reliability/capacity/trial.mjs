// One trial: a new member in a memory cgroup gets one load at one size, beside a light client.

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { newMember } from "../../support/harness.mjs";
import { MemoryCgroup } from "../memory/cgroup.mjs";
import { LOADS } from "./loads.mjs";

/**
 * @typedef {object} Trial
 * @property {string} server the executable of the member
 * @property {string} program the executable that main.go was built into
 * @property {string} name the load
 * @property {number} limitMib
 * @property {number} size
 * @property {boolean} isOverload whether the member may reject the load, and is restarted afterwards
 * @property {AbortSignal} signal
 *
 * @typedef {object} Report what the Go program prints
 * @property {string} Fault why the trial has failed, or ""
 * @property {number} Errors how many calls of an overload have failed
 * @property {string} FirstError
 * @property {number} Reached how many leases, watchers, connections or puts the member has accepted
 * @property {string} Note what has reduced the load: a limit of the machine, or the alert about the keys
 * @property {string} State a summary of the member's data
 *
 * @typedef {{ faults: string[], hasDied: boolean, load: Report, peakBytes: number, log: string }} Outcome
 * @typedef {import("../../support/member.js").ProcessMember} Member
 */

const ROLE_TIMEOUT_MS = 30 * 60_000;
const SAMPLE_INTERVAL_MS = 20;

/** @param {Trial} trial @returns {Promise<Outcome>} */
export async function runTrial(trial) {
  const { descriptors, fillsWithKeys = false } = LOADS[trial.name];
  const cgroup = new MemoryCgroup(trial.limitMib * 2 ** 20, "capacity");
  const ulimit = descriptors === undefined ? [] : ["prlimit", `--nofile=${descriptors}`];
  const member = newMember({ command: [...cgroup.enter, ...ulimit, trial.server] });
  let peakBytes = 0;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, cgroup.anonymousBytes);
  }, SAMPLE_INTERVAL_MS);
  try {
    await member.start();
    const { load, faults } = await applyLoad(trial, member);
    if (trial.isOverload && !member.hasEnded && cgroup.oomKills === 0)
      faults.push(...(await restart(trial, member)));
    if (trial.isOverload && fillsWithKeys && faults.length === 0) {
      if (load.Note !== "" && !member.log.includes("keys are filling the memory"))
        faults.push("the log has no warning");
      faults.push(...faultsOf("cleanup", await play(trial, member, ["cleanUp"]).report));
    }
    trial.signal.throwIfAborted();
    // What the clients saw of a member that died is only a consequence.
    const death = cgroup.oomKills > 0 ? "was killed for lack of memory" : member.hasEnded && "has exited";
    const when = member.runs.length > 1 ? " at its restart" : "";
    const hasDied = death !== false;
    return {
      faults: hasDied ? [`the member ${death}${when}`] : faults,
      hasDied,
      load,
      peakBytes,
      log: member.log,
    };
  } finally {
    clearInterval(sampler);
    await member.destroy();
    await cgroup.remove();
  }
}

/** @param {Trial} trial @param {Member} member @returns {Promise<{ load: Report, faults: string[] }>} */
async function applyLoad(trial, member) {
  const { role = trial.name } = LOADS[trial.name];
  const light = play(trial, member, ["light"]);
  await light.begun;
  const load = await play(trial, member, [`-size=${trial.size}`, `-overload=${trial.isOverload}`, role])
    .report;
  light.stop();
  return { load, faults: [...faultsOf("load", load), ...faultsOf("light client", await light.report)] };
}

/** Kills the member, so that it has to replay its WAL. @param {Trial} trial @param {Member} member @returns {Promise<string[]>} */
async function restart(trial, member) {
  const before = await play(trial, member, ["state"]).report;
  if (before.Fault !== "") return faultsOf("after the load", before);
  await member.kill();
  try {
    await member.start();
  } catch (error) {
    return [`restart: ${error.message.split("\n")[0]}`];
  }
  const after = await play(trial, member, ["state"]).report;
  if (after.Fault !== "" || after.State === before.State) return faultsOf("after the restart", after);
  return [`the restart has changed "${before.State}" to "${after.State}"`];
}

/** @param {string} who @param {Report} report @returns {string[]} */
function faultsOf(who, { Fault }) {
  return Fault === "" ? [] : [`${who}: ${Fault}`];
}

/**
 * Runs the Go program until it ends, or until the member does.
 * @param {Trial} trial @param {Member} member @param {string[]} args
 * @returns {{ begun: Promise<unknown>, report: Promise<Report>, stop: () => void }}
 */
function play({ program, signal }, member, args) {
  const child = spawn(program, [`-endpoint=${member.endpoint}`, ...args], {
    stdio: ["pipe", "pipe", "inherit"],
    timeout: ROLE_TIMEOUT_MS,
  });
  const stop = () => void child.stdin.destroy();
  const kill = () => void child.kill();
  signal.addEventListener("abort", kill);
  void member.runs.at(-1).ended.then(args.includes("light") ? kill : stop);
  const lines = createInterface(child.stdout);
  let last = "";
  lines.on("line", (line) => {
    last = line;
  });
  const report = new Promise((resolve) => {
    child.on("close", (code, killedBy) => {
      signal.removeEventListener("abort", kill);
      const empty = { Errors: 0, FirstError: "", Reached: 0, Note: "", State: "" };
      resolve(code === 0 ? JSON.parse(last) : { ...empty, Fault: `it ended with ${killedBy ?? code}` });
    });
  });
  return {
    begun: Promise.race([report, new Promise((resolve) => lines.once("line", resolve))]),
    report,
    stop,
  };
}
