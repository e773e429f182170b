// The pod network: a network namespace for each pod, on one bridge. As in a real cluster, a pod that is recreated
// gets another address, and its old address stops responding. NetworkPolicies are not enforced.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createBridge, GATEWAY, ip, SUBNET } from "../kubernetes/machine.js";

export interface PodNetwork {
  readonly ip: string;
  /** A command prefix that enters the namespace. */
  readonly enter: readonly string[];
  remove(): void;
}

let podCount = 0;

/** Also points this process, which has its own mount namespace, at the cluster's DNS. */
export function createNetwork(directory: string): void {
  createBridge();
  // Otherwise the bridge takes the lowest MAC address of its ports, which changes as pods come and go.
  ip("link set bridge0 address 02:00:00:00:00:01");
  const file = join(directory, "resolv.conf");
  writeFileSync(file, resolvConf("default"));
  execFileSync("mount", ["--bind", file, "/etc/resolv.conf"]);
}

export function resolvConf(namespace: string): string {
  const search = `${namespace}.svc.cluster.local svc.cluster.local cluster.local`;
  return `nameserver ${GATEWAY}\nsearch ${search}\noptions ndots:5\n`;
}

export function connectPod(): PodNetwork {
  const name = `pod${++podCount}`;
  const address = `${SUBNET}.${podCount}`;
  assert.notEqual(address, GATEWAY, "the pod network has no addresses left");
  ip(`netns add ${name}`);
  ip(`link add ${name} master bridge0 up type veth peer name eth0 netns ${name}`);
  const input = `link set lo up\nlink set eth0 up\naddress add ${address}/24 dev eth0\n`;
  execFileSync("ip", ["-netns", name, "-batch", "-"], { input });
  const remove = (): void => {
    ip(`link delete ${name}`);
    ip(`netns delete ${name}`);
  };
  return { ip: address, enter: ["nsenter", `--net=/run/netns/${name}`], remove };
}
