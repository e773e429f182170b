import { closeSync, ftruncateSync, mkdtempSync, openSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { PageLock } from "./lock-pages.js";

const PAGE = 4096;
const LARGEST_PAGE = 65_536;

// Other users may lock 8 MB.
test.runIf(process.platform === "linux" && process.getuid?.() === 0)(
  "mappings are aligned to the largest page size of any kernel",
  () => {
    const folder = mkdtempSync(join(realpathSync(tmpdir()), "etcd-lock-pages-"));
    const path = join(folder, "db");
    const file = openSync(path, "w+");
    const lock = new PageLock(path);
    try {
      const sizes = [5 * PAGE, 6 * PAGE, (16 << 20) + 7 * PAGE, (32 << 20) + 9 * PAGE];
      for (const size of sizes) {
        ftruncateSync(file, size);
        lock.extend(file, size);
      }
      const lines = readFileSync("/proc/self/maps", "latin1").split("\n");
      const ends = lines
        .filter((line) => line.endsWith(path))
        .map((line) => {
          const [start, end, offset] = /^(\w+)-(\w+) \S+ (\w+)/
            .exec(line)!
            .slice(1)
            .map((text) => parseInt(text, 16));
          expect(offset % LARGEST_PAGE).toBe(0);
          return offset + end - start;
        });
      expect(Math.max(...ends)).toBe(sizes.at(-1));
    } finally {
      lock.release();
      closeSync(file);
      rmSync(folder, { recursive: true });
    }
  },
);
