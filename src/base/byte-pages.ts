// A bump allocator for many small byte strings with similar lifetimes. It carves them out of large pages,
// because allocating a separate buffer costs more than writing a small string. A page is garbage collected
// once none of its strings is referenced.

const PAGE_BYTES = 64 * 1024;
/** Larger allocations get a buffer of their own. */
const ALLOCATION_BYTES_MAX = 8 * 1024;

export class BytePages {
  /** The buffer that contains the latest reservation. It starts at offset 0 of its ArrayBuffer. */
  buf: Uint8Array = new Uint8Array(0);
  private page: Uint8Array = this.buf;
  private used = 0;

  /** Reserves `size` uninitialized bytes, and returns their offset in `buf`. */
  reserve(size: number): number {
    if (size > ALLOCATION_BYTES_MAX) {
      this.buf = fresh(size);
      return 0;
    }
    if (this.used + size > this.page.length) {
      this.page = fresh(PAGE_BYTES);
      this.used = 0;
    }
    this.buf = this.page;
    const start = this.used;
    this.used += size;
    return start;
  }

  /** Returns a view of `buf[start, end)`. */
  cut(start: number, end: number): Uint8Array {
    return new Uint8Array(this.buf.buffer, start, end - start);
  }
}

function fresh(size: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(size).buffer);
}
