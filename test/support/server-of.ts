// Lets a test inject a fault into an embedded member, or observe what no API shows.

import type { Etcd } from "#embed";
import type { Server } from "#server";

export function serverOf(etcd: Etcd): Server {
  // Only this notation reaches a private field.
  return etcd["server"];
}
