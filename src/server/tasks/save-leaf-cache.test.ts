// Tests when a member rewrites the cache file `keys.heads`.

import { expect, test } from "vitest";
import { turns } from "#testing";
import { SaveLeafCache } from "./save-leaf-cache.js";

const MEBIBYTE = 1024 * 1024;

test("a large database is saved once after the start, and then after each gigabyte or four times the file's size", async () => {
  let [size, written, fileBytes] = [1000 * MEBIBYTE, 0, 10 * MEBIBYTE];
  const savedAt: number[] = [];
  const save = async (): Promise<number> => {
    savedAt.push(written / MEBIBYTE);
    return fileBytes;
  };
  const backend = { sizeInUse: () => size, bytesWritten: () => written, openView: () => Promise.reject() };
  const task = new SaveLeafCache({ save, remove: async () => {}, bytesMin: 1024 * MEBIBYTE }, backend);
  const write = async (mebibytes: number): Promise<void> => {
    for (const end = written + mebibytes * MEBIBYTE; written < end; written += 50 * MEBIBYTE) {
      task.onTick();
      await turns(1);
    }
  };
  await write(5000);
  expect(savedAt).toEqual([]);
  size = 2000 * MEBIBYTE;
  await write(3000);
  expect(savedAt).toEqual([5000, 6050, 7100]);
  fileBytes = 500 * MEBIBYTE;
  await write(5000);
  expect(savedAt.slice(3)).toEqual([8150, 10150, 12150]);
});
