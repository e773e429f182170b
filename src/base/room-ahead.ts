// Buffers with headroom, that is, spare bytes in front of the data. A large request is received into such a
// buffer, and the header of its log entry is then written into the headroom, which avoids copying the
// request. Copying into new memory is slow, mostly because of page faults.

/** Enough for the header of an entry whose user name has a typical length. */
const HEADROOM_BYTES = 128;

/** The buffers whose headroom is still unused. */
const roomy = new WeakSet<ArrayBufferLike>();

/** Allocates an uninitialized buffer with headroom. */
export function allocateWithHeadroom(bytes: number): Buffer<ArrayBuffer> {
  const memory = Buffer.allocUnsafeSlow(HEADROOM_BYTES + bytes);
  roomy.add(memory.buffer);
  return memory.subarray(HEADROOM_BYTES);
}

/** Returns true if the bytes are in a buffer with unused headroom, and fill nearly all of it. */
export function isAlone({ buffer, length }: Uint8Array): boolean {
  return buffer.byteLength - length <= 2 * HEADROOM_BYTES && roomy.has(buffer);
}

/**
 * Claims the headroom in front of bytes for which `isAlone` is true. This can be done only once per buffer.
 * @returns a view that starts `count` bytes earlier, or undefined if the headroom is too small
 */
export function takeHeadroom(
  { buffer, byteOffset, length }: Uint8Array,
  count: number,
): Uint8Array | undefined {
  if (count > HEADROOM_BYTES) return undefined;
  roomy.delete(buffer);
  return new Uint8Array(buffer, byteOffset - count, count + length);
}
