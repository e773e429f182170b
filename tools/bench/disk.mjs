// Helpers that keep the disk from distorting a benchmark. After gigabytes have been written or freed, a
// virtual disk may stall every process's fsyncs for a minute, so the benchmark waits until it is calm. This
// file also reads how many bytes the device has written.

import {
  closeSync,
  existsSync,
  fdatasyncSync,
  fsyncSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const FILE_BYTES = 4 * 1024 * 1024;
const WRITE_BYTES = 350;
const PAUSE_MS = 10;
/** An fsync that takes longer than this counts as a stall. */
const STALL_MS = 12;
const CALM_MS = 8_000;
const TIMEOUT_MS = 90_000;

/**
 * Resolves once no fsync in the directory has stalled for several seconds, or after a timeout.
 * @returns {Promise<string>} a description of the outcome
 */
export async function calmDisk(directory) {
  const path = join(directory, "calm-disk");
  const file = openSync(path, "w");
  try {
    writeSync(file, Buffer.alloc(FILE_BYTES, 1));
    fsyncSync(file);
    const bytes = Buffer.alloc(WRITE_BYTES, 2);
    const began = performance.now();
    let calmSince = began;
    for (let n = 0; ; n++) {
      const start = performance.now();
      writeSync(file, bytes, 0, WRITE_BYTES, (n * WRITE_BYTES) % (FILE_BYTES - WRITE_BYTES));
      fdatasyncSync(file);
      const now = performance.now();
      if (now - start > STALL_MS) calmSince = now;
      const waited = `${((now - began) / 1000).toFixed(0)} s`;
      if (now - calmSince > CALM_MS) return `the disk was calm after ${waited}`;
      if (now - began > TIMEOUT_MS) return `the disk was not calm within ${waited}`;
      await sleep(PAUSE_MS);
    }
  } finally {
    closeSync(file);
    rmSync(path, { force: true });
  }
}

const SECTOR_BYTES = 512;

/**
 * Returns the bytes that all processes have written to the directory's block device, or NaN if the file
 * system has no single device.
 */
export function bytesWritten(directory) {
  const { dev } = statSync(directory);
  const path = `/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}/stat`;
  if (!existsSync(path)) return Number.NaN;
  return Number(readFileSync(path, "utf8").trim().split(/\s+/)[6]) * SECTOR_BYTES;
}
