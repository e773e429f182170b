// One release of the chart in a namespace of its own: the operator's shell, a client that keeps writing, and what
// must be true after every step. The members are read with the Go etcdctl.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Api } from "../kubernetes/api.js";
import { eventually } from "../kubernetes/eventually.js";
import { scriptsOf } from "../kubernetes/guide.js";
import type { PodEvent } from "../kubernetes/kubelet/pod-worker.js";
import type { Variables } from "../kubernetes/machine.js";
import { lostWrites } from "../kubernetes/writers.js";
import { KEY_PREFIX, Writer } from "./writer.js";

const COMMAND_TIMEOUT_MS = 400_000;

export interface Cluster {
  readonly api: Api;
  readonly kubeconfig: string;
  readonly directory: string;
  /** The repository. */
  readonly root: string;
  /** The PATH of commands. */
  readonly path: string;
  /** What the kubelet stand-in has reported. */
  readonly events: PodEvent[];
  readonly previousChart: string;
}

export interface Member {
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
}

export class Release {
  readonly writer = new Writer();
  private readonly home: string;
  private scheme = "https";
  private etcdctlFlags = "";

  /** @param name the name of the StatefulSet */
  constructor(
    private readonly cluster: Cluster,
    private readonly namespace: string,
    private readonly name: string,
  ) {
    this.home = join(cluster.directory, namespace);
  }

  /** The API server rejects every pod in the namespace that is not restricted. */
  async createNamespace(): Promise<void> {
    mkdirSync(this.home);
    symlinkSync(join(this.cluster.root, "contrib"), join(this.home, "contrib"));
    copyFileSync(this.cluster.kubeconfig, join(this.home, "kubeconfig"));
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await this.cluster.api.call("POST", "/api/v1/namespaces", { metadata: { name: this.namespace, labels } });
    await this.run(`kubectl config set-context --current --namespace ${this.namespace}`);
    await eventually("the service account", () => this.get("serviceaccounts/default"));
  }

  /** Runs a Bash script, and resolves to its standard output. Any failing command fails it. */
  async run(script: string, variables: Variables = {}): Promise<string> {
    const env = { ...variables, HOME: this.home, KUBECONFIG: "kubeconfig", PATH: this.cluster.path };
    const options = { cwd: this.home, env, timeout: COMMAND_TIMEOUT_MS, maxBuffer: 1 << 28 };
    return (await promisify(execFile)("bash", ["--norc", "-euo", "pipefail", "-c", script], options)).stdout;
  }

  /** The scripts under a heading of the guide. */
  steps(heading: string, count: number): string[] {
    return scriptsOf(join(this.cluster.root, "docs/helm.md"), heading, count);
  }

  get<T>(path: string): Promise<T> {
    return this.cluster.api.call("GET", `/api/v1/namespaces/${this.namespace}/${path}`);
  }

  logOf(pod: string): string {
    return readFileSync(join(this.cluster.directory, "logs", this.namespace, `${pod}.log`), "utf8");
  }

  hostOf(member: string): string {
    return `${member}.${this.name}-headless.${this.namespace}.svc.cluster.local`;
  }

  /** Starts writing with the certificate that the guide has saved. */
  connectWithCertificate(): void {
    const [ca, cert, key] = ["ca.crt", "tls.crt", "tls.key"].map((file) =>
      readFileSync(join(this.home, file)),
    );
    this.etcdctlFlags = "--cacert ca.crt --cert tls.crt --key tls.key";
    this.writer.start({ endpoints: [this.urlOfService()], tls: { ca, cert, key } });
  }

  /** Starts writing as root, without TLS. */
  connectWithPassword(password: string): void {
    this.scheme = "http";
    this.etcdctlFlags = `--user root:${password}`;
    this.writer.start({ endpoints: [this.urlOfService()], username: "root", password });
  }

  urlOfService(): string {
    return `${this.scheme}://${this.name}.${this.namespace}.svc.cluster.local:2379`;
  }

  async members(asked = `${this.name}-0`): Promise<Member[]> {
    // IDs are too large for JSON.parse.
    const lines = (await this.etcdctl(asked, "member list")).trim().split("\n");
    return lines
      .map((line) => line.split(", "))
      .map((fields) => ({ id: fields[0], name: fields[2], isLearner: fields.at(-1) === "true" }))
      .sort((a, b) => a.name.localeCompare(b.name));
  }

  /**
   * Runs one step, and then checks that the cluster has exactly `size` voters, which have every acknowledged write.
   * @param mayFail the pods whose containers are expected to exit by themselves
   */
  async stage(
    what: string,
    size: number,
    work: () => Promise<unknown>,
    mayFail: readonly string[] = [],
  ): Promise<void> {
    const startMs = performance.now();
    await work();
    const names = Array.from({ length: size }, (_, i) => `${this.name}-${i}`);
    await eventually(`${size} voters`, async () => {
      const voters = (await this.members()).map(({ name, isLearner }) => (isLearner ? "a learner" : name));
      assert.deepEqual(voters, names);
    });
    await this.writer.untilProgress();
    const seconds = ((performance.now() - startMs) / 1000).toFixed(0).padStart(3);
    const count = await this.checkWrites(names);
    const faults = this.cluster.events
      .splice(0)
      .filter(
        ({ pod, reason, detail }) =>
          reason !== "Started" && !mayFail.includes(pod) && (reason === "Crashed" || detail !== "0"),
      );
    assert.deepEqual(faults, [], "a container has crashed, failed a probe, or had to be killed");
    console.log(`ok ${seconds} s  ${what}: ${count} writes kept, ${this.writer.takeSummary()}`);
  }

  /** The revision of every key of the writer on one member. */
  async read(member: string): Promise<Map<string, number>> {
    const { kvs = [] } = JSON.parse(
      await this.etcdctl(member, `get ${KEY_PREFIX} --prefix --keys-only -w json`),
    );
    return new Map(kvs.map((kv: { key: string; mod_revision: number }) => [atob(kv.key), kv.mod_revision]));
  }

  etcdctl(member: string, command: string): Promise<string> {
    const flags = `--endpoints ${this.scheme}://${this.hostOf(member)}:2379 ${this.etcdctlFlags}`;
    return this.run(`etcdctl ${flags} --dial-timeout 30s --command-timeout 30s ${command}`);
  }

  private async checkWrites(members: readonly string[]): Promise<number> {
    const acknowledged = new Map(this.writer.acknowledged);
    const revision = Math.max(...acknowledged.values());
    const hashes = new Set<number>();
    for (const member of members) {
      assert.deepEqual(lostWrites(acknowledged, await this.read(member)), [], `lost on ${member}`);
      const [{ HashKV }] = JSON.parse(
        await this.etcdctl(member, `endpoint hashkv --rev ${revision} -w json`),
      );
      hashes.add(HashKV.hash);
    }
    assert.equal(hashes.size, 1, "the members have different data");
    return acknowledged.size;
  }
}
