// Writes the ZIP archive that is embedded in the single executable. The files are stored uncompressed, so
// that Node can read them in place at startup.

import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";

const LOCAL_HEADER = 0x04034b50;
const CENTRAL_HEADER = 0x02014b50;
const END = 0x06054b50;
const UTF8_NAMES = 0x0800;
/** 1 January 1980, the earliest date of the format. A fixed date makes the archive reproducible. */
const DATE = 0x21;

/**
 * The fields that a file's local and central headers share: version, flags, method 0 (stored), time, date,
 * CRC, sizes and name length.
 */
function common(data, name) {
  const fields = Buffer.alloc(26);
  fields.writeUInt16LE(20, 0);
  fields.writeUInt16LE(UTF8_NAMES, 2);
  fields.writeUInt16LE(DATE, 8);
  fields.writeUInt32LE(crc32(data), 10);
  fields.writeUInt32LE(data.length, 14);
  fields.writeUInt32LE(data.length, 18);
  fields.writeUInt16LE(name.length, 22);
  return fields;
}

function uint32(value) {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

/** @param files paths relative to `root` */
export function zipFolder(root, files, path) {
  const fd = openSync(path, "w");
  const central = [];
  let offset = 0;
  for (const file of files) {
    const name = Buffer.from(file);
    const data = readFileSync(join(root, file));
    const fields = common(data, name);
    const rest = Buffer.alloc(10); // There is no comment, disk number or attribute.
    central.push(uint32(CENTRAL_HEADER), Buffer.from([20, 3]), fields, rest, uint32(offset), name);
    const parts = [uint32(LOCAL_HEADER), fields, name, data];
    for (const part of parts) offset += writeSync(fd, part);
  }
  const directory = Buffer.concat(central);
  const end = Buffer.alloc(18);
  end.writeUInt16LE(files.length, 4);
  end.writeUInt16LE(files.length, 6);
  end.writeUInt32LE(directory.length, 8);
  end.writeUInt32LE(offset, 12);
  for (const part of [directory, uint32(END), end]) writeSync(fd, part);
  closeSync(fd);
}
