// Checks the code signature of a macOS executable or library, which Apple silicon requires. It contains a
// hash of each page of the file.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";

const MACH_O = 0xfeedfacf;
const LC_CODE_SIGNATURE = 0x1d;
const CODE_DIRECTORY = 0xfade0c02;

/** Whether a file for macOS has the signature of its content. */
export function isSigned(path) {
  const file = readFileSync(path);
  if (file.readUInt32LE(0) !== MACH_O) throw new Error(`${path} is not for macOS`);
  let command = 32;
  for (let left = file.readUInt32LE(16); left > 0; left--) {
    if (file.readUInt32LE(command) === LC_CODE_SIGNATURE)
      return hasRightSums(file, file.readUInt32LE(command + 8));
    command += file.readUInt32LE(command + 4);
  }
  return false;
}

/** @param signature where it begins: magic, length, count, and for each part its type and place */
function hasRightSums(file, signature) {
  const count = file.readUInt32BE(signature + 8);
  const parts = Array.from(
    { length: count },
    (_, i) => signature + file.readUInt32BE(signature + 16 + 8 * i),
  );
  const directories = parts.filter((part) => file.readUInt32BE(part) === CODE_DIRECTORY);
  return directories.length > 0 && directories.every((directory) => hasSumsOf(file, directory));
}

function hasSumsOf(file, directory) {
  const sums = directory + file.readUInt32BE(directory + 16);
  const pages = file.readUInt32BE(directory + 28);
  const end = file.readUInt32BE(directory + 32);
  const size = file[directory + 36];
  const name = file[directory + 37] === 1 ? "sha1" : "sha256";
  const page = 2 ** file[directory + 39];
  for (let i = 0; i < pages; i++) {
    const bytes = file.subarray(i * page, Math.min((i + 1) * page, end));
    const sum = createHash(name).update(bytes).digest().subarray(0, size);
    if (!sum.equals(file.subarray(sums + i * size, sums + (i + 1) * size))) return false;
  }
  return pages === Math.ceil(end / page);
}
