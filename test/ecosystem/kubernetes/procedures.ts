// The procedures of docs/kubernetes.md: which step runs on which node and in which order, and what is checked
// after it. The commands themselves are only in the guide.

import assert from "node:assert/strict";
import { copyFileSync, readFileSync } from "node:fs";
import { eventually } from "../../support/eventually.js";
import type { Checks } from "./checks.js";
import { type Cluster, type ImageName, joinCluster } from "./cluster.js";
import { etcdContainersOf } from "./containers.js";
import type { Guide } from "./guide.js";
import type { ClusterNode, Variables } from "./node.js";
import type { Writers } from "./writers.js";

/** A restore raises the revision far above this, and the test writes far fewer, so all below it were written before. */
const REVISION_BUMP = 1_000_000_000;
const PATCHES = "--patches /etc/kubernetes/patches";

function variablesOf({ repository, tag }: ImageName): Variables {
  return { REPOSITORY: repository, TAG: tag };
}

export class Procedures {
  private readonly nodes: readonly ClusterNode[];

  constructor(
    private readonly cluster: Cluster,
    private readonly guide: Guide,
    private readonly writers: Writers,
    private readonly checks: Checks,
  ) {
    this.nodes = cluster.nodes;
  }

  /** A takeover, and likewise an upgrade. */
  async takeOver(image: ImageName, nodes = this.nodes): Promise<void> {
    const [saveSnapshot, , replace] = this.guide.steps("Take over", 3);
    await saveSnapshot(nodes[0]);
    await this.setImage(image);
    for (const node of nodes) {
      await replace(node, variablesOf(image));
      await this.runsPatched(node, image, 1);
    }
  }

  /** The version of Kubernetes stays the same, but kubeadm runs all of its phases. */
  async upgradeKubernetes(version: string, image: ImageName): Promise<void> {
    const [first, ...others] = this.nodes;
    // These checks need the real program of the pause image, and CoreDNS.
    const ignore = "--ignore-preflight-errors=CreateJob,CoreDNSUnsupportedPlugins,CoreDNSMigration";
    await first.run(`kubeadm upgrade apply ${version} --yes ${PATCHES} ${ignore}`);
    for (const node of others) await node.run(`kubeadm upgrade node ${PATCHES}`);
    for (const node of this.nodes) await this.runsPatched(node, image, 0);
  }

  /** The last node crashes, and is reset. kubeadm adds its new member as a learner, and promotes it. */
  async replaceNode(image: ImageName): Promise<void> {
    const [first, node] = [this.nodes[0], this.nodes.at(-1)!];
    await node.kill();
    // kubeadm removes the etcd member only while the Node object exists.
    await this.reset(node);
    await this.guide.run(first, `kubectl delete node ${node.name}`);
    await joinCluster(node, first, PATCHES);
    await this.runsPatched(node, image, 0);
  }

  /** All nodes but the first crash. It is recovered, and they are replaced. */
  async recoverQuorum(image: ImageName): Promise<void> {
    const [first, second, third] = this.nodes;
    await third.kill();
    // This write needs the first member, which then has all earlier ones too.
    await eventually("a write without the third member", () => this.guide.run(first, "etcdctl put mark 1"));
    await second.kill();
    for (const step of this.guide.steps("Lost quorum", 2)) await step(first);
    await eventually("the API server", () => this.guide.run(first, "kubectl get nodes"));
    await this.guide.run(first, `kubectl delete node ${second.name} ${third.name}`);
    for (const node of [second, third]) {
      await this.reset(node);
      await joinCluster(node, first, PATCHES);
    }
    for (const node of this.nodes) await this.runsPatched(node, image, node === first ? 1 : 0);
  }

  /** kubeadm skips a lower tag and reports success, which the guide's last command must not do. */
  async takeOverWithLowerTag(lower: ImageName, running: ImageName): Promise<void> {
    const [, , replace] = this.guide.steps("Take over", 3);
    await this.setImage(lower);
    await assert.rejects(replace(this.nodes[0], variablesOf(lower)), /condition met/);
    await this.checks.runs(this.nodes[0], running, 0);
    await this.setImage(running);
  }

  async goBackInTurn(image: ImageName, nodes = this.nodes): Promise<void> {
    await this.prepareToGoBack(image, nodes);
    const [replace] = this.guide.steps("One node at a time", 1);
    for (const node of nodes) {
      await replace(node, variablesOf(image));
      await this.checks.runs(node, image);
    }
  }

  async goBackTo36(image: ImageName): Promise<void> {
    const [enableDowngrade] = this.guide.steps("To etcd 3.6", 1);
    await enableDowngrade(this.nodes[0]);
    await this.goBackInTurn(image);
  }

  async goBackTo35(image: ImageName): Promise<void> {
    await this.prepareToGoBack(image, this.nodes);
    const [migrate, start] = this.guide.steps("To etcd 3.5", 2);
    // The first node's API server keeps writing while there is a quorum, so the members stop at different indexes.
    for (const node of this.nodes.toReversed()) await migrate(node);
    await Promise.all(this.nodes.map((node) => start(node)));
    for (const node of this.nodes) await this.checks.runs(node, image);
  }

  /** Exactly the writes after the snapshot have to be missing. That also shows that the checks notice a loss. */
  async restore(image: ImageName): Promise<void> {
    const [first, ...others] = this.nodes;
    const [saveSnapshot] = this.guide.steps("Take over", 3);
    await saveSnapshot(first);
    for (const node of others) copyFileSync(first.path("root/snapshot.db"), node.path("root/snapshot.db"));
    const status = JSON.parse(await first.run("etcdutl snapshot status snapshot.db -w json"));
    await this.writers.untilProgress();

    const [stop, restore, start] = this.guide.steps("Restore", 3);
    await Promise.all(this.nodes.map((node) => stop(node)));
    const variables = { PEERS: this.cluster.peers, TOKEN: "restored" };
    const printed = await restore(first, { ...variables, BUMP: "--auto-bump" });
    const [BUMP] = /--bump-revision \d+ --mark-compacted/.exec(printed) ?? assert.fail(printed);
    for (const node of others) await restore(node, { ...variables, BUMP });
    await Promise.all(this.nodes.map((node) => start(node)));
    for (const node of this.nodes) await this.checks.runs(node, image);
    const undone = await this.checks.hasAllWrites((at) => at > status.revision && at < REVISION_BUMP);
    assert(undone.length > 0, "nothing was written between the snapshot and the restore");
    for (const name of undone) this.writers.acknowledged.delete(name);
  }

  /** @param node has been killed */
  private async reset(node: ClusterNode): Promise<void> {
    this.checks.ignoreExits(node, etcdContainersOf(node).length);
    await node.boot();
    await node.run("kubeadm reset --force");
  }

  private async runsPatched(node: ClusterNode, image: ImageName, startCount: number): Promise<void> {
    await this.checks.runs(node, image, startCount);
    assert.match(readFileSync(node.path("/etc/kubernetes/manifests/etcd.yaml"), "utf8"), /memory: 256Mi/);
  }

  private async setImage(image: ImageName): Promise<void> {
    const [, setImage] = this.guide.steps("Take over", 3);
    await setImage(this.nodes[0], variablesOf(image));
  }

  private async prepareToGoBack(image: ImageName, nodes: readonly ClusterNode[]): Promise<void> {
    await this.setImage(image);
    const [saveConfig] = this.guide.steps("Go back", 1);
    for (const node of nodes) await saveConfig(node);
  }
}
