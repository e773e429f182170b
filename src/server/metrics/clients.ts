// The metrics of fair scheduling and throttling. None of them names a client: /metrics needs no login, and
// the number of series must not depend on the number of clients. `etcdctl top --clients` has the names.

import { levelNumber, type PipelineGate } from "#fairness";
import type { Services } from "../api/services.js";
import type { MetricRows, Sample } from "./registry.js";

const WRITE = { type: "write" };
const READ = { type: "read" };

export function clientMetrics({ clients, memory, scheduler, throttling }: Services): MetricRows {
  const { usage } = clients;
  const byType = (read: (gate: PipelineGate) => number) => (): Sample[] => [
    { labels: READ, value: read(scheduler.reads) },
    { labels: WRITE, value: read(scheduler.writes) },
  ];
  // biome-ignore format: a table, one metric a line
  return {
    gauges: [
      ["etcd_server_clients", "Clients (a user at an address) with a connection, a lease or recent calls.", () => usage.clients.size],
      ["etcd_server_busiest_client_load_ratio", "The heaviest client's part of the load of the last seconds.", () => usage.busiest.share],
      ["etcd_server_busiest_client_cpu_ratio", "The part of the main thread's time that the heaviest client took.", () => usage.busiest.cpuMs / 1000],
      ["etcd_server_fair_queue_requests", "Requests that wait for their client's turn.", byType((gate) => gate.backlog.length)],
      ["etcd_server_fair_window_bytes", "The limit on the cost of the requests in flight.", byType((gate) => Math.round(gate.window.size))],
      ["etcd_server_client_limits", "Throttles and permanent limits in force.", () => throttling.limits.length],
      ["etcd_server_memory_keys_ratio", "The memory of the keys, as a part of what the memory limit leaves for them.", () => memory.keysRatio],
      ["etcd_server_memory_pressure_level", "How full the memory is: 0 (free), 1 (tight), 2 (full) or 3 (critical).", () => levelNumber(memory.pressure)],
    ],
    counters: [
      ["etcd_server_fair_delayed_requests_total", "Requests that had to wait for their client's turn.", byType((gate) => gate.delayed)],
      ["etcd_server_throttled_requests_total", "Requests that had to wait for their client's rate limit.", () => throttling.delayed],
      ["etcd_server_throttled_requests_rejected_total", "Requests rejected because the queue of a rate limit was full.", () => throttling.rejected],
    ],
  };
}
