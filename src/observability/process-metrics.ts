// Exports metrics about this process, such as CPU time, memory and file descriptors, under the names that
// existing dashboards for Go and Node.js use. Many come from Linux's /proc, and are absent on other systems.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import type { MetricRows } from "#server";

/** The unit of /proc/self/statm. It is right for all CPUs that Node.js supports, except some ARM kernels. */
const PAGE_BYTES = 4096;
const LIMITS = "/proc/self/limits";

export function processMetrics(): MetricRows {
  const labels = { version: process.version };
  const startedAt = Date.now() / 1000 - process.uptime();
  const cpuSeconds = (): number => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  };
  const { gauges = [], counters = [] } = existsSync(LIMITS) ? linuxMetrics() : {};
  // biome-ignore format: a table, one metric a line
  return {
    gauges: [
      ["nodejs_version_info", "Node.js version info.", () => [{ labels, value: 1 }]],
      ["nodejs_heap_size_total_bytes", "Process heap size from Node.js in bytes.", () => getHeapStatistics().total_heap_size],
      ["nodejs_heap_size_used_bytes", "Process heap size used from Node.js in bytes.", () => getHeapStatistics().used_heap_size],
      ["nodejs_external_memory_bytes", "Node.js external memory size in bytes.", () => getHeapStatistics().external_memory],
      ["process_resident_memory_bytes", "Resident memory size in bytes.", () => process.memoryUsage.rss()],
      ["etcd_clock_timestamp_seconds", "This member's clock, in Unix seconds.", () => Date.now() / 1000],
      ["process_start_time_seconds", "Start time since unix epoch in seconds.", () => startedAt],
      ...gauges,
    ],
    counters: [
      ...eventLoopCounters(),
      ["process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", cpuSeconds],
      ...counters,
    ],
  };
}

/** Bun and Deno do not measure their event loops. */
function eventLoopCounters(): NonNullable<MetricRows["counters"]> {
  if (typeof performance.eventLoopUtilization !== "function") return [];
  const seconds = (): number => performance.eventLoopUtilization().active / 1000;
  return [["nodejs_eventloop_active_seconds_total", "Time in which the event loop was not idle.", seconds]];
}

function linuxMetrics(): MetricRows {
  const descriptors = (): number => readdirSync("/proc/self/fd").length;
  const limit = openFilesMax();
  const virtualMax = limitOf("Max address space");
  // biome-ignore format: a table, one metric a line
  return {
    gauges: [
      ["os_fd_used", "The number of used file descriptors.", descriptors],
      ["os_fd_limit", "The file descriptor limit.", () => limit],
      ["process_open_fds", "Number of open file descriptors.", descriptors],
      ["process_max_fds", "Maximum number of open file descriptors.", () => limit],
      ["process_virtual_memory_bytes", "Virtual memory size in bytes.", () => Number(readFileSync("/proc/self/statm", "utf8").split(" ")[0]) * PAGE_BYTES],
      ["process_virtual_memory_max_bytes", "Maximum amount of virtual memory in bytes.", () => virtualMax],
    ],
    counters: [
      ["process_network_receive_bytes_total", "Number of bytes received by the process over the network.", () => networkBytes("InOctets")],
      ["process_network_transmit_bytes_total", "Number of bytes sent by the process over the network.", () => networkBytes("OutOctets")],
    ],
  };
}

/** Returns the limit on open file descriptors, or infinity if the system does not report one. */
export function openFilesMax(): number {
  return existsSync(LIMITS) ? limitOf("Max open files") : Number.POSITIVE_INFINITY;
}

/** Returns the soft limit, or 2^64 if it is unlimited, as Go programs report it. */
function limitOf(name: string): number {
  const found = new RegExp(`^${name}\\s+(\\d+)`, "m").exec(readFileSync(LIMITS, "utf8"));
  return found === null ? 2 ** 64 : Number(found[1]);
}

/** Linux counts these bytes per network namespace, not per process. */
function networkBytes(name: "InOctets" | "OutOctets"): number {
  const [names = "", values = ""] = readFileSync("/proc/self/net/netstat", "utf8")
    .split("\n")
    .filter((line) => line.startsWith("IpExt:"));
  return Number(values.split(" ")[names.split(" ").indexOf(name)] ?? 0);
}
