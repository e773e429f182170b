// disk: the Disk port, over real files and over memory.

export { allOrNothing } from "./all-or-nothing.js";
export { DirectFile } from "./direct-file.js";
export { writeLong } from "./long-write.js";
export { MemoryDisk } from "./memory-disk.js";
export { useNativeCrc32c } from "./native-crc.js";
export { makeDirectorySync, NodeDisk } from "./node-disk.js";
