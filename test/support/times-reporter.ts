// Prints the wall and CPU time of each test file when it ends. The lists in vitest.config.ts come from these.

import type { Reporter, TestModule } from "vitest/node";

export class TimesReporter implements Reporter {
  onTestModuleEnd(file: TestModule): void {
    const { cpuSeconds } = file.meta();
    // No hook runs in a file whose tests are all skipped.
    if (cpuSeconds === undefined) return;
    const { collectDuration, duration } = file.diagnostic();
    const [wall, cpu] = [(collectDuration + duration) / 1000, cpuSeconds].map((seconds) =>
      seconds.toFixed(1).padStart(6),
    );
    console.log(`time: ${wall} s wall ${cpu} s CPU  ${file.relativeModuleId}`);
  }
}
