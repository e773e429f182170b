// Loads programs one after the other, and prints what became of each. One that goes on for ever gets as long
// as the next one takes to load, and a second.

import { resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";

for (const name of process.argv.slice(2)) {
  const running = import(pathToFileURL(resolve(name)).href).then(
    () => "ended",
    (error) => {
      console.error(name, error);
      process.exit(1);
    },
  );
  console.log(name, await Promise.race([running, pause(1000, "goes on")]));
}
process.exit(0);
