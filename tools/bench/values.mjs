// The benchmark's values section measures puts of several value sizes on one member.

import { bytesWritten } from "./disk.mjs";
import { cpuSeconds } from "./endpoints.mjs";
import { putMany } from "./keys.mjs";
import { putRequest } from "./messages.mjs";
import { atLeast, NO_WORSE } from "./targets.mjs";

const KB = 1024;
/** Size of the value in KB, and puts of a round. */
const SIZES = [
  [1, 15_000],
  [15, 5000],
  [100, 1000],
  [300, 400],
  [1000, 150],
];
const IN_FLIGHT = 16;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureValues(pair, report, { rounds, loadShare }) {
  if (!pair.other.owned) throw new Error("the values section starts both members itself: leave out --other");
  report.begin("Values");
  for (const [size, full] of SIZES) {
    const value = Buffer.alloc(size * KB, "v");
    const puts = Math.ceil(full * loadShare);
    const results = [];
    // The first round only warms up the JIT compiler.
    for (let round = 0; round <= rounds; round++) {
      const result = await pair.each(async (endpoint) => {
        const [cpu, disk, began] = [
          cpuSeconds(endpoint.pid),
          bytesWritten(endpoint.dataDir),
          performance.now(),
        ];
        await putMany(endpoint, puts, (i) => putRequest(Buffer.from(`size/${size}/${i}`), value), IN_FLIGHT);
        const seconds = (performance.now() - began) / 1000;
        return {
          rate: puts / seconds,
          cpu: ((cpuSeconds(endpoint.pid) - cpu) / puts) * 1000,
          disk: (bytesWritten(endpoint.dataDir) - disk) / puts / KB,
        };
      });
      if (round > 0) results.push(result);
    }
    const name = `put of ${size} KB`;
    const target = size < 100 ? atLeast(1.5) : NO_WORSE;
    report.addMedian({ name, unit: "req/s", better: "higher", target }, results, "rate");
    const ofProcessor = { name: `${name}: CPU time`, unit: "ms/req", better: "lower", target: NO_WORSE };
    report.addMedian(ofProcessor, results, "cpu");
    // This is a mean, because the last database commit of a round falls into the next one.
    const [ours, other] = [0, 1].map(
      (side) => results.reduce((sum, round) => sum + round[side].disk, 0) / rounds,
    );
    report.add({
      name: `${name}: written to the disk`,
      unit: "KB/req",
      better: "lower",
      ours,
      other,
      target: NO_WORSE,
    });
  }
}
