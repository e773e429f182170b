// The two implementations of the Disk port, on real files and in memory, and the file helpers that other
// modules use.

export { allOrNothing, temporaryName } from "./all-or-nothing.js";
export {
  anonymousMemory,
  cgroupMemoryLimit,
  cgroupV1Cores,
  socketMemory,
  socketQueues,
} from "./cgroup-limit.js";
export { DirectFile } from "./direct-file.js";
export { parentOf, syncAncestors, syncName } from "./directories.js";
export { diskSpace } from "./free-space.js";
export { callLibc, hasLibc } from "./libc.js";
export { writeInChunks, writeLong } from "./long-write.js";
export { MemoryDisk } from "./memory-disk.js";
export { useNativeCrc32c } from "./native-crc.js";
export { NodeDisk } from "./node-disk.js";
export { openUncached } from "./uncached-file.js";
export { copyFile, readText, replaceFile, withFile } from "./whole-file.js";
