// Saves the key index to a file when a member stops cleanly, so that the next start need not rebuild it from
// the whole database. The file is valid only for exactly the database content that it was built from. It
// records the meta page, which covers every page through the checksum of the page table. The next start reads
// the file and deletes it.
//
//   offset size
//   0      8    magic "etcdkeys"
//   8      8    number of chunks
//   16     512  the current meta page, as far as it has content
//   528    4    CRC-32 of the preceding bytes
//   536         the chunks, each as length (8), CRC-32 (4), zeros (4), content
//
// The header is written last. Nothing is fsynced: the checksums detect what a power loss has destroyed, and
// the index is then rebuilt.

import { crc32 } from "node:zlib";
import type { Disk, DiskFile, Logger } from "#base";
import { contentId } from "./bbolt/database.js";
import { readUint64LE, viewOf, writeUint64LE } from "./bbolt/format.js";
import { withFile } from "./disk/whole-file.js";
import { KeptFile } from "./kept-file.js";

const MAGIC = 0x7379656b64637465n;
const SUM_AT = 528;
const HEAD_BYTES = 536;
const CHUNK_HEADER_BYTES = 16;

export class KeptIndex {
  private readonly file: KeptFile;

  constructor(
    private readonly disk: Disk,
    path: string,
    private readonly databasePath: string,
    private readonly logger: Logger,
  ) {
    this.file = new KeptFile(disk, path, logger);
  }

  /** Saves the index's chunks for the committed database. Neither may change until this resolves. */
  save(pieces: Iterable<ArrayBufferView>): Promise<void> {
    return this.file.save("cannot save the key index; the next start will rebuild it", async (file) => {
      let position = HEAD_BYTES;
      let count = 0;
      for (const { buffer, byteOffset, byteLength } of pieces) {
        const content = new Uint8Array(buffer, byteOffset, byteLength);
        await file.write(position, chunkHeader(content));
        await file.write(position + CHUNK_HEADER_BYTES, content);
        position += CHUNK_HEADER_BYTES + byteLength;
        count++;
      }
      const id = await this.databaseId();
      if (id !== undefined) await file.write(0, head(count, id));
    });
  }

  /** Returns the saved chunks if they match the database, and deletes the file. */
  consume(): Promise<readonly ArrayBuffer[] | undefined> {
    return this.file.consume(async (file) => {
      const pieces = await this.read(file);
      if (pieces === undefined)
        this.logger.info("the saved key index does not match the database; rebuilding it");
      return pieces;
    });
  }

  private async read(file: DiskFile): Promise<readonly ArrayBuffer[] | undefined> {
    const found = await file.read(0, HEAD_BYTES);
    if (found.length < HEAD_BYTES) return undefined;
    const count = readUint64LE(viewOf(found), 8);
    const id = await this.databaseId();
    if (id === undefined || Buffer.compare(found, head(count, id)) !== 0) return undefined;
    const pieces: ArrayBuffer[] = [];
    for (let position = HEAD_BYTES; pieces.length < count;) {
      const start = await file.read(position, CHUNK_HEADER_BYTES);
      if (start.length < CHUNK_HEADER_BYTES) return undefined;
      const length = readUint64LE(viewOf(start), 0);
      if (position + length > (await file.size())) return undefined;
      const memory = new ArrayBuffer(length);
      const content = new Uint8Array(memory);
      await file.read(position + CHUNK_HEADER_BYTES, length, content);
      if (Buffer.compare(start, chunkHeader(content)) !== 0) return undefined;
      pieces.push(memory);
      position += CHUNK_HEADER_BYTES + length;
    }
    return pieces;
  }

  private databaseId(): Promise<Uint8Array | undefined> {
    return withFile(this.disk, this.databasePath, "r", contentId);
  }
}

function head(count: number, databaseId: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES);
  const view = viewOf(bytes);
  view.setBigUint64(0, MAGIC, true);
  writeUint64LE(view, 8, count);
  bytes.set(databaseId, 16);
  view.setUint32(SUM_AT, crc32(bytes.subarray(0, SUM_AT)), true);
  return bytes;
}

function chunkHeader(content: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(CHUNK_HEADER_BYTES);
  const view = viewOf(bytes);
  writeUint64LE(view, 0, content.length);
  view.setUint32(8, crc32(content), true);
  return bytes;
}
