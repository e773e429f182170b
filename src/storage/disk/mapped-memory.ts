// Memory that V8 maps itself, which it does for a growable buffer. Any other buffer comes from malloc.

/**
 * The bytes begin at a page, as O_DIRECT needs it, and go back to the system when they are freed. With glibc large buffers of malloc leave holes
 * between long-lived small ones: a member under load that also rewrote its database grew by 90 MB in three minutes instead of 35 MB.
 */
export function mappedMemory(bytes: number): Uint8Array {
  return new Uint8Array(new SharedArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes);
}
