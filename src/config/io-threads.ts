// Decides whether the `etcd` command starts I/O threads, which take TLS and the client sockets off the main thread.

/** With the main thread, they fill four cores. Handshakes need three to keep up with it. */
export const IO_THREADS = 3;
/** What the memory plan sets aside for them. They take two thirds of it without load. */
export const IO_THREADS_BYTES = IO_THREADS * 15 * 1024 ** 2;
/** With fewer cores, the threads would only take CPU time from the main thread and its helpers. */
const CORES_MIN = 4;
/** The threads take their memory from what requests and caches may use, so they must be a small part of the memory. */
const MEMORY_BYTES_MIN = 1024 ** 3;

/** What the process may use, after the limits of its cgroup. */
export interface Resources {
  readonly cores: number;
  readonly memoryBytes: number;
}

/** @param gate the feature gate IOThreads, if it is set */
export function usesIoThreads(gate: boolean | undefined, { cores, memoryBytes }: Resources): boolean {
  return gate ?? (cores >= CORES_MIN && memoryBytes >= MEMORY_BYTES_MIN);
}
