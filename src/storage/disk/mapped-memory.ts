// Page-aligned memory, which O_DIRECT requires and Node has no API for. V8 allocates a growable buffer with
// mmap, and any other buffer with malloc. This is the only undocumented behavior that `storage` relies on. If
// it changes, the kernel rejects direct I/O with EINVAL, the files fall back to the page cache, and the WAL
// logs that at its first write.

/**
 * Allocates memory that starts at a page boundary, and returns to the system when it is freed. Large buffers
 * from glibc's malloc would leave holes between long-lived small ones.
 */
export function mappedMemory(bytes: number): Uint8Array {
  return new Uint8Array(new SharedArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes);
}
