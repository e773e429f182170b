// Drives the program in api-server/, which sends a Kubernetes API server's calls through etcd's own
// Go client. Each step reports its duration and the members' CPU time.

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { cpuSeconds, memory, timeThreads } from "./endpoints.mjs";
import { MEBIBYTE } from "./report.mjs";

/** The size of a pod. */
export const POD_BYTES = 15_000;

export class ApiServer {
  /**
   * @param {string} program the executable
   * @param {import("./members.mjs").Members} members running, with TLS
   * @param {number} pods
   */
  constructor(program, members, pods) {
    this.members = members;
    this.pods = pods;
    const endpoints = members.all.map(({ origin }) => origin).join(",");
    const flags = ["-endpoints", endpoints, "-ca", members.certificate.cert, "-pods", String(pods)];
    flags.push("-size", String(POD_BYTES));
    this.child = spawn(program, flags, { stdio: ["pipe", "pipe", "inherit"] });
    this.results = createInterface({ input: this.child.stdout })[Symbol.asyncIterator]();
  }

  /**
   * Runs a step of api-server/main.go. `cpu` is the sum over the members in seconds, `threadCpu` that of their busiest
   * thread, `ownCpu` that of the API server, and `mebibytes` the anonymous memory of the largest member afterwards.
   * @param {object} step
   * @returns {Promise<{seconds: number, cpu: number, threadCpu: number, ownCpu: number, mebibytes: number}>} with the step's own result
   */
  async run(step) {
    const pids = this.members.all.map(({ pid }) => pid);
    const cpu = () => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
    const busiest = pids.map(timeThreads);
    const began = performance.now();
    const [before, ownBefore] = [cpu(), cpuSeconds(this.child.pid)];
    this.child.stdin.write(`${JSON.stringify(step)}\n`);
    const { value, done } = await this.results.next();
    if (done) throw new Error(`${this.members.name}: the API server failed in ${JSON.stringify(step)}`);
    return {
      ...JSON.parse(value),
      seconds: (performance.now() - began) / 1000,
      cpu: cpu() - before,
      threadCpu: Math.max(...busiest.map((since) => since())),
      ownCpu: cpuSeconds(this.child.pid) - ownBefore,
      mebibytes: Math.max(...pids.map((pid) => memory(pid).anonymous)) / MEBIBYTE,
    };
  }

  /** Calls `work` while the members run. They are suspended afterwards, so that they disturb no other figures. */
  async thawed(work) {
    this.members.thaw();
    await this.members.ready();
    const result = await work(this);
    this.members.freeze();
    return result;
  }

  kill() {
    this.child.kill();
  }
}
