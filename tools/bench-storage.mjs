#!/usr/bin/env node
// Benchmarks the storage backend without a server: loading, reading, a restart and a compaction. The figures
// are the CPU time of all threads, so other work on the machine has little effect on them. Each is the
// minimum of three rounds.
//
//   node tools/bench-storage.mjs [records] [directory on the disk to measure]

import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BboltBackend, NodeDisk } from "../dist/storage/index.js";

const RECORDS = Number(process.argv[2] ?? 200_000);
const BATCH = 10_000;
const LARGE = 50_000;
const rows = new Map();

for (let round = 0; round < 3; round++) await bench();
for (const [row, figures] of rows)
  console.log(
    `${row.padEnd(34)} ${Math.min(...figures)
      .toFixed(2)
      .padStart(9)}`,
  );

async function bench() {
  const directory = mkdtempSync(join(process.argv[3] ?? tmpdir(), "bench-storage-"));
  const path = join(directory, "db");
  const note = (row, value) => {
    rows.set(row, [...(rows.get(row) ?? []), value]);
  };
  const time = async (row, per, work) => {
    const start = process.cpuUsage();
    await work();
    const { user, system } = process.cpuUsage(start);
    note(row, (user + system) / per);
  };
  const open = () => BboltBackend.open({ disk: new NodeDisk(), path });
  let backend = await open();
  try {
    const value = Uint8Array.from({ length: 120 }, (_, i) => i * 7);
    await time("load, us a record", RECORDS, async () => {
      for (let main = 1; main <= RECORDS; main++) {
        backend.appendRevision(main, 0, false, value);
        if (main % BATCH === 0) await backend.commit();
      }
      await backend.commit();
    });
    await time("small commit, us", 200, async () => {
      for (let i = 1; i <= 200; i++) {
        backend.appendRevision(RECORDS + i, 0, false, value);
        await backend.commit();
      }
    });
    await backend.close();
    await time("open and walk, us a record", RECORDS, async () => {
      backend = await open();
      let count = 0;
      backend.walkRevisions(() => void count++);
      if (count !== RECORDS + 200) throw new Error(`${count} records`);
    });
    const read = (main) => {
      if (backend.readRevision(main, 0).length !== value.length) throw new Error("another record");
    };
    await time("cold range, us a record", 10_000, () => {
      for (let i = 1; i <= 10_000; i++) read(i);
    });
    await time("the same again, us a record", 10_000, () => {
      for (let i = 1; i <= 10_000; i++) read(i);
    });
    await time("random, us a record", 20_000, () => {
      for (let i = 1; i <= 20_000; i++) read(1 + ((i * 7919 * 31) % RECORDS));
    });
    const large = new Uint8Array(LARGE).fill(3);
    const first = RECORDS + 1000;
    await time("store 100 of 50 KB, us each", 100, async () => {
      for (let i = 0; i < 100; i++) backend.appendRevision(first + i, 0, false, large);
      await backend.commit();
    });
    for (const again of ["", " again"])
      await time(`read 100 of 50 KB${again}, us each`, 100, () => {
        for (let i = 0; i < 100; i++)
          if (backend.readRevision(first + i, 0).length !== LARGE) throw new Error("size");
      });
    await time("compact half, us a record", RECORDS / 2, async () => {
      for (let main = 1; main <= RECORDS; main += 2) {
        backend.deleteRevision(main, 0);
        if (main % BATCH === 1) await backend.commit();
      }
      await backend.commit();
    });
    note("file after that, MB", statSync(path).size / 1e6);
    await time("defragment, ms", 1000, () => backend.defragment());
    note("file in the end, MB", statSync(path).size / 1e6);
    const view = await backend.openView();
    await time("hash of all, us a record", RECORDS / 2, () => view.hash());
    await time("image, ms", 1000, async () => {
      for await (const _ of (await view.exportSnapshot()).chunks);
    });
    await view.close();
  } finally {
    await backend.close();
    rmSync(directory, { recursive: true });
  }
}
